// A provisioner whose disks are directories. It is built on the library of the real provisioners, which decides when a
// disk is destroyed.
//
// It serves four names. disks.example behaves like a CSI driver: its volumes have a finalizer, so that their disks are
// destroyed even if the object is deleted first. paths.example has none, like many simple provisioners.
// nfs.csi.k8s.io uses the directory in the parameter subDir, and writes handles as csi-driver-nfs does.
// snapshots.example is like disks.example, and also takes snapshots.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"path/filepath"
	"strings"

	snapshotclient "github.com/kubernetes-csi/external-snapshotter/client/v8/clientset/versioned/typed/volumesnapshot/v1"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"
)

type directories struct {
	root      string
	driver    string
	snapshots snapshotter
}

func (d directories) Provision(ctx context.Context, options controller.ProvisionOptions) (*core.PersistentVolume, controller.ProvisioningState, error) {
	directory := options.PVName
	handle := options.PVName
	if subDir := options.StorageClass.Parameters["subDir"]; subDir != "" {
		directory = subDir
		handle = "nas#export#" + subDir + "#" + options.PVName + "#"
	}
	if d.driver == snapshotDriver && options.PVC.Spec.DataSource != nil {
		if err := d.snapshots.populate(ctx, options.PVC, directory); err != nil {
			return nil, controller.ProvisioningFinished, err
		}
	}
	if err := os.MkdirAll(filepath.Join(d.root, directory), 0o700); err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	spec := core.PersistentVolumeSpec{
		AccessModes:                   options.PVC.Spec.AccessModes,
		Capacity:                      options.PVC.Spec.Resources.Requests,
		PersistentVolumeReclaimPolicy: *options.StorageClass.ReclaimPolicy,
	}
	spec.CSI = &core.CSIPersistentVolumeSource{Driver: d.driver, VolumeHandle: handle}
	spec.CSI.VolumeAttributes = map[string]string{"csi.storage.k8s.io/pv/name": options.PVName}
	return &core.PersistentVolume{ObjectMeta: meta.ObjectMeta{Name: options.PVName}, Spec: spec}, controller.ProvisioningFinished, nil
}

func (d directories) Delete(_ context.Context, volume *core.PersistentVolume) error {
	if volume.Spec.CSI == nil || !filepath.IsLocal(directoryOf(volume.Spec.CSI.VolumeHandle)) {
		return &controller.IgnoredError{Reason: "not a disk of this provisioner"}
	}
	return os.RemoveAll(filepath.Join(d.root, directoryOf(volume.Spec.CSI.VolumeHandle)))
}

func directoryOf(handle string) string {
	if fields := strings.Split(handle, "#"); len(fields) > 2 {
		return fields[2]
	}
	return handle
}

func main() {
	kubeconfig := flag.String("kubeconfig", "", "the kubeconfig file")
	root := flag.String("disks", "", "the directory for the disks")
	flag.Parse()
	if *kubeconfig == "" || *root == "" {
		log.Fatal("--kubeconfig and --disks are required")
	}
	config, err := clientcmd.BuildConfigFromFlags("", *kubeconfig)
	if err != nil {
		log.Fatal(err)
	}
	config.QPS = 500
	config.Burst = 1000
	client := kubernetes.NewForConfigOrDie(config)
	ctx := context.Background()
	snapshots := snapshotter{root: *root, client: snapshotclient.NewForConfigOrDie(config)}
	for driver, hasFinalizer := range map[string]bool{"disks.example": true, "paths.example": false, "nfs.csi.k8s.io": true, snapshotDriver: true} {
		provisioner := directories{root: *root, driver: driver, snapshots: snapshots}
		go controller.NewProvisionController(ctx, client, driver, provisioner,
			controller.AddFinalizer(hasFinalizer), controller.LeaderElection(false)).Run(ctx)
	}
	snapshots.run(ctx)
}
