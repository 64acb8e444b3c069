package example

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"gc-daemon.invalid/gctest"
)

// brief is the timeout of assertions that are meant to fail.
const brief = 50 * time.Millisecond

// ample is the timeout of those that cannot be repeated, and that need a step of gc-daemon before they fail.
const ample = 3 * time.Second

var withoutFinalizersAndOwners = client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null,"ownerReferences":null}}`))

// world creates the objects of one test of the assertions, in a namespace of its own.
// The snapshots contain its name, so each test can run only once against one API server.
type world struct {
	*testing.T
	gc        *gctest.Collector
	c         client.Client
	namespace *corev1.Namespace
}

func unlimited(cfg *rest.Config) *rest.Config {
	cfg = rest.CopyConfig(cfg)
	cfg.QPS = -1
	return cfg
}

func newWorld(t *testing.T, gc *gctest.Collector, namespace string) world {
	w := world{T: t, gc: gc, c: newClient(t, unlimited(sharedServer(t).Config))}
	w.namespace = add(w, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})
	// Objects that are stuck would appear in the logs of later tests.
	t.Cleanup(func() {
		var configMaps corev1.ConfigMapList
		must(t, w.c.List(context.Background(), &configMaps, client.InNamespace(namespace)))
		for _, it := range configMaps.Items {
			must(t, client.IgnoreNotFound(w.c.Patch(context.Background(), &it, withoutFinalizersAndOwners)))
		}
	})
	return w
}

func add[T client.Object](w world, object T) T {
	w.Helper()
	must(w.T, w.c.Create(w.Context(), object))
	return object
}

func (w world) remove(object client.Object, options ...client.DeleteOption) {
	w.Helper()
	must(w.T, w.c.Delete(w.Context(), object, options...))
}

func (w world) removeFinalizers(object client.Object) {
	w.Helper()
	must(w.T, w.c.Patch(w.Context(), object, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
}

func (w world) meta(name string, owners ...metav1.OwnerReference) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: w.namespace.Name, Name: name, OwnerReferences: owners}
}

func (w world) configMap(name string, owners ...metav1.OwnerReference) *corev1.ConfigMap {
	w.Helper()
	return add(w, &corev1.ConfigMap{ObjectMeta: w.meta(name, owners...)})
}

// finalized creates a ConfigMap with a finalizer that no controller removes.
func (w world) finalized(name string, owners ...metav1.OwnerReference) *corev1.ConfigMap {
	w.Helper()
	return w.withFinalizer(name, "example.com/cleanup", owners...)
}

func (w world) claim(name string) *corev1.PersistentVolumeClaim {
	w.Helper()
	return add(w, &corev1.PersistentVolumeClaim{ObjectMeta: w.meta(name), Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": resource.MustParse("1Gi")}},
	}})
}

func (w world) boundPod(name, claim string) *corev1.Pod {
	w.Helper()
	source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}
	return add(w, &corev1.Pod{ObjectMeta: w.meta(name), Spec: corev1.PodSpec{
		NodeName:   "worker-1",
		Containers: []corev1.Container{{Name: "main", Image: "busybox"}},
		Volumes:    []corev1.Volume{{Name: "data", VolumeSource: source}},
	}})
}

func (w world) referenceTo(owner client.Object) metav1.OwnerReference {
	w.Helper()
	kind, err := w.c.GroupVersionKindFor(owner)
	must(w.T, err)
	return metav1.OwnerReference{
		APIVersion: kind.GroupVersion().String(), Kind: kind.Kind, Name: owner.GetName(), UID: owner.GetUID(),
		BlockOwnerDeletion: new(true),
	}
}

// transcript is a gctest.TB that keeps the messages.
type transcript struct {
	gctest.TB
	text strings.Builder
}

func (r *transcript) Logf(format string, args ...any) {
	fmt.Fprintf(&r.text, "Log: "+format+"\n", args...)
}

func (r *transcript) Errorf(format string, args ...any) {
	fmt.Fprintf(&r.text, "Error: "+format+"\n", args...)
}

func (r *transcript) Fatalf(format string, args ...any) {
	fmt.Fprintf(&r.text, "Fatal: "+format+"\n", args...)
	runtime.Goexit()
}

// messagesOf runs each assertion, and returns all messages.
func messagesOf(t *testing.T, assertions ...func(gctest.TB)) string {
	r := &transcript{TB: t}
	for _, assertion := range assertions {
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			assertion(r)
		}()
		<-ended
	}
	return regexp.MustCompile(`failed \d+ times`).ReplaceAllString(r.text.String(), "failed N times")
}

// expectMessages compares the messages of assertions with a file. It repeats the assertions, because on a busy machine,
// gc-daemon needs longer than their timeout to get to the final state.
func (w world) expectMessages(file string, assertions ...func(gctest.TB)) {
	w.Helper()
	if os.Getenv("UPDATE_EXPECT") != "" {
		time.Sleep(3 * time.Second)
	}
	text := messagesOf(w.T, assertions...)
	expected, _ := os.ReadFile(snapshotPath(file))
	for deadline := time.Now().Add(time.Minute); text != string(expected) && time.Now().Before(deadline) && os.Getenv("UPDATE_EXPECT") == ""; {
		text = messagesOf(w.T, assertions...)
	}
	expectText(w.T, file, text)
}

func snapshotPath(file string) string {
	return filepath.Join("testdata", "assertions", file+".txt")
}

// expectText compares a text with a file. UPDATE_EXPECT=1 writes the file.
func expectText(t *testing.T, file, text string) {
	t.Helper()
	if os.Getenv("UPDATE_EXPECT") != "" {
		must(t, os.WriteFile(snapshotPath(file), []byte(text), 0o644))
	}
	expected, err := os.ReadFile(snapshotPath(file))
	must(t, err)
	if text != string(expected) {
		t.Errorf("the text differs from %s; UPDATE_EXPECT=1 updates the file:\n%s", snapshotPath(file), text)
	}
}
