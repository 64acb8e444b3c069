package example

import (
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"gc-daemon/contrib/gctest"
)

// createWorkload creates a namespace with a claim, a Pod on a Node that mounts the claim, a Service and a Job.
func createWorkload(t testing.TB, c client.Client) *corev1.Namespace {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "workload-"}}
	must(t, c.Create(t.Context(), namespace))
	meta := metav1.ObjectMeta{Namespace: namespace.Name, Name: "web"}
	pod := corev1.PodSpec{
		NodeName:      "absent",
		RestartPolicy: corev1.RestartPolicyNever,
		Containers:    []corev1.Container{{Name: "web", Image: "web"}},
		Volumes: []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: meta.Name},
		}}},
	}
	for _, object := range []client.Object{
		&corev1.PersistentVolumeClaim{ObjectMeta: meta, Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": resource.MustParse("1Gi")}},
		}},
		&corev1.Pod{ObjectMeta: meta, Spec: pod},
		&corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}},
		&batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: pod}}},
	} {
		must(t, c.Create(t.Context(), object))
	}
	return namespace
}

// BenchmarkNamespaceWithClaimAndBoundPod measures the time from the deletion until the namespace is gone.
func BenchmarkNamespaceWithClaimAndBoundPod(b *testing.B) {
	cfg := sharedServer(b).Config
	gctest.Start(b, cfg, gctest.WithNodelessPodDeletion())
	c := newClient(b, cfg)
	for b.Loop() {
		b.StopTimer()
		namespace := createWorkload(b, c)
		b.StartTimer()
		must(b, c.Delete(b.Context(), namespace))
		waitUntilNotFound(b, c, namespace)
	}
}

func BenchmarkPauseAndResume(b *testing.B) {
	collector := gctest.Start(b, sharedServer(b).Config)
	for b.Loop() {
		must(b, collector.Pause())
		must(b, collector.Resume())
	}
}
