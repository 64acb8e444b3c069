package example

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"gc-daemon.invalid/gctest"
)

func TestOnlyChosenNamespacesAreCollected(t *testing.T) {
	cfg := sharedServer(t).Config
	gctest.Start(t, cfg, gctest.WithNamespaces("chosen-*"))
	c := newClient(t, cfg)
	create(t, c, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "chosen-1"}})
	outside, inside := withMadeUpOwner("default", "outside"), withMadeUpOwner("chosen-1", "inside")
	create(t, c, outside)
	create(t, c, inside)
	waitUntilNotFound(t, c, inside)
	staysUnchanged(t, c, outside)
	must(t, c.Delete(t.Context(), outside))
}

func TestVolumeIsDeletedWithAllControllers(t *testing.T) {
	cfg := sharedServer(t).Config
	gctest.Start(t, cfg, gctest.WithFlags("--controllers", "*"))
	c := newClient(t, cfg)
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "unbound"}, Spec: corev1.PersistentVolumeSpec{
		AccessModes:            []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Capacity:               corev1.ResourceList{"storage": resource.MustParse("1Gi")},
		PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/data"}},
	}}
	create(t, c, volume)
	if len(volume.Finalizers) == 0 {
		t.Fatal("the API server has not added the protection finalizer")
	}
	must(t, c.Delete(t.Context(), volume))
	waitUntilNotFound(t, c, volume)
}
