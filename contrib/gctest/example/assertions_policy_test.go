package example

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"gc-daemon.invalid/gctest"
)

// These tests check that the assertions delete only what a garbage collector would delete.

func (w world) withFinalizer(name, finalizer string, owners ...metav1.OwnerReference) *corev1.ConfigMap {
	w.Helper()
	configMap := &corev1.ConfigMap{ObjectMeta: w.meta(name, owners...)}
	configMap.Finalizers = []string{finalizer}
	return add(w, configMap)
}

func (w world) expectOrphaned(objects ...client.Object) {
	w.Helper()
	for _, object := range objects {
		must(w.T, w.c.Get(w.Context(), client.ObjectKeyFromObject(object), object))
		if object.GetDeletionTimestamp() != nil || len(object.GetOwnerReferences()) > 0 {
			w.Errorf("%s is terminating or has an owner", object.GetName())
		}
	}
}

func finalizersChooseThePolicy(w world) {
	owner := w.withFinalizer("owner", metav1.FinalizerOrphanDependents)
	kept := w.configMap("kept", w.referenceTo(owner))
	w.configMap("kept-child", w.referenceTo(kept))
	root := w.configMap("root")
	middle := w.withFinalizer("middle", metav1.FinalizerOrphanDependents, w.referenceTo(root))
	leaf := w.configMap("leaf", w.referenceTo(middle))
	terminating := w.configMap("terminating")
	orphan := w.configMap("orphan", w.referenceTo(terminating))
	w.remove(terminating, client.PropagationPolicy(metav1.DeletePropagationOrphan))
	w.gc.DeleteAndWait(w, owner, root, terminating)
	w.expectAbsent(owner, middle, terminating)
	w.expectOrphaned(kept, leaf, orphan)

	waiting := w.withFinalizer("waiting", metav1.FinalizerDeleteDependents)
	w.finalized("blocker", w.referenceTo(waiting))
	w.expectMessages("foreground-finalizer", func(t tb) { w.gc.Within(brief).DeleteAndWait(t, waiting) })
}

func retainedDependentsAreNamed(w world) {
	owner := w.withFinalizer("owner", metav1.FinalizerOrphanDependents)
	kept := w.configMap("kept", w.referenceTo(owner))
	expectText(w.T, "retained", messagesOf(w.T, func(t tb) { w.gc.Within(ample).AssertCollectedWith(t, owner) }))
	w.expectOrphaned(kept)

	// The advice works.
	owner = w.withFinalizer("second-owner", metav1.FinalizerOrphanDependents)
	second := w.configMap("second", w.referenceTo(owner))
	w.gc.Except(kept, second).AssertCollectedWith(w, owner)
	w.expectOrphaned(second)
}

func TestFinalizerAddedJustBeforeTheDeletionCounts(t *testing.T) {
	var beforeDelete func()
	var once sync.Once
	cfg := unlimited(sharedServer(t).Config)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return transportFunc(func(request *http.Request) (*http.Response, error) {
			if request.Method == http.MethodDelete && strings.HasSuffix(request.URL.Path, "/owner") {
				once.Do(beforeDelete)
			}
			return next.RoundTrip(request)
		})
	})
	w := newWorld(t, gctest.Start(t, cfg), "late-finalizer")
	owner := w.configMap("owner")
	kept := w.configMap("kept", w.referenceTo(owner))
	beforeDelete = func() {
		owner.Finalizers = []string{metav1.FinalizerOrphanDependents}
		must(t, w.c.Update(t.Context(), owner))
	}
	w.gc.DeleteAndWait(t, owner)
	w.expectOrphaned(kept)
}
