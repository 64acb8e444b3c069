// The driver's side of snapshots. It follows the source of the sidecar csi-snapshotter 8.6.0. A snapshot is a copy of
// the disk's directory, beside the disks.

package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"time"

	snapshot "github.com/kubernetes-csi/external-snapshotter/client/v8/apis/volumesnapshot/v1"
	snapshotclient "github.com/kubernetes-csi/external-snapshotter/client/v8/clientset/versioned/typed/volumesnapshot/v1"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

const (
	snapshotDriver   = "snapshots.example"
	contentFinalizer = "snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection"
	beingDeleted     = "snapshot.storage.kubernetes.io/volumesnapshot-being-deleted"
	// While a disk has a file of this name, its snapshots have a creation time, but are not cut.
	delayFile = "delay-snapshots"
)

type snapshotter struct {
	root   string
	client snapshotclient.SnapshotV1Interface
}

// run polls, because the definitions appear late or never, and an informer would back off meanwhile.
func (s snapshotter) run(ctx context.Context) {
	for range time.Tick(500 * time.Millisecond) {
		contents, err := s.client.VolumeSnapshotContents().List(ctx, meta.ListOptions{})
		if err != nil {
			continue
		}
		for _, content := range contents.Items {
			if err := s.sync(ctx, &content); err != nil {
				log.Printf("cannot sync %s: %v", content.Name, err)
			}
		}
	}
}

func (s snapshotter) sync(ctx context.Context, content *snapshot.VolumeSnapshotContent) error {
	if content.Spec.Driver != snapshotDriver {
		return nil
	}
	if shouldDelete(content) {
		return s.delete(ctx, content)
	}
	if content.Status != nil && ptr.Deref(content.Status.ReadyToUse, false) {
		return nil
	}
	if content.Status == nil {
		content.Status = &snapshot.VolumeSnapshotContentStatus{}
	}
	status := content.Status
	handle := ptr.Deref(content.Spec.Source.SnapshotHandle, "snapshot-"+string(content.Spec.VolumeSnapshotRef.UID))
	isReady, err := s.cut(content.Spec.Source.VolumeHandle, handle)
	status.ReadyToUse = &isReady
	if err != nil {
		status.Error = &snapshot.VolumeSnapshotError{Message: ptr.To(err.Error())}
	} else {
		status.Error = nil
		status.SnapshotHandle = &handle
		status.CreationTime = ptr.To(content.CreationTimestamp.UnixNano())
	}
	_, err = s.client.VolumeSnapshotContents().UpdateStatus(ctx, content, meta.UpdateOptions{})
	return err
}

// cut copies the disk once, and says whether the snapshot is ready. A pre-provisioned content has no disk.
func (s snapshotter) cut(disk *string, handle string) (bool, error) {
	target := filepath.Join(s.root, handle)
	if _, err := os.Stat(target); err == nil || disk == nil {
		return err == nil, err
	}
	source := filepath.Join(s.root, *disk)
	if _, err := os.Stat(filepath.Join(source, delayFile)); err == nil {
		return false, nil
	}
	err := os.CopyFS(target, os.DirFS(source))
	return err == nil, err
}

func shouldDelete(content *snapshot.VolumeSnapshotContent) bool {
	isUnbound := content.Spec.Source.SnapshotHandle != nil && content.Spec.VolumeSnapshotRef.UID == ""
	return content.DeletionTimestamp != nil && (isUnbound || meta.HasAnnotation(content.ObjectMeta, beingDeleted))
}

func (s snapshotter) delete(ctx context.Context, content *snapshot.VolumeSnapshotContent) error {
	hasData := content.Status != nil && filepath.IsLocal(ptr.Deref(content.Status.SnapshotHandle, ""))
	if hasData && content.Spec.DeletionPolicy == snapshot.VolumeSnapshotContentDelete {
		if err := os.RemoveAll(filepath.Join(s.root, *content.Status.SnapshotHandle)); err != nil {
			return err
		}
	}
	content.Finalizers = slices.DeleteFunc(content.Finalizers, func(name string) bool { return name == contentFinalizer })
	_, err := s.client.VolumeSnapshotContents().Update(ctx, content, meta.UpdateOptions{})
	return err
}

// populate copies the snapshot in the claim's dataSource to a new disk.
func (s snapshotter) populate(ctx context.Context, claim *core.PersistentVolumeClaim, disk string) error {
	source, err := s.client.VolumeSnapshots(claim.Namespace).Get(ctx, claim.Spec.DataSource.Name, meta.GetOptions{})
	if err != nil {
		return err
	}
	if source.DeletionTimestamp != nil || source.Status == nil || !ptr.Deref(source.Status.ReadyToUse, false) {
		return fmt.Errorf("snapshot %s is terminating or not ready", source.Name)
	}
	content, err := s.client.VolumeSnapshotContents().Get(ctx, *source.Status.BoundVolumeSnapshotContentName, meta.GetOptions{})
	if err != nil {
		return err
	}
	target := filepath.Join(s.root, disk)
	// The library can ask twice for the same volume.
	if _, err := os.Stat(target); err == nil {
		return nil
	}
	return os.CopyFS(target, os.DirFS(filepath.Join(s.root, *content.Status.SnapshotHandle)))
}
