package gctest

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// The example module tests the usual cases on a real API server. These are hard to produce there.

func coreResource(kind string, namespaced bool) *resource {
	name := schema.GroupVersionResource{Version: "v1", Resource: strings.ToLower(kind) + "s"}
	return &resource{GroupVersionResource: name, kind: kind, versions: []string{"v1"}, namespaced: namespaced, isStored: true}
}

var testCatalog = &catalog{resources: []*resource{
	coreResource("ConfigMap", true), coreResource("Secret", true), coreResource("Pod", true),
	coreResource("PersistentVolumeClaim", true), coreResource("PersistentVolume", false), coreResource("Node", false),
	coreResource("Namespace", false),
}}

func newObject(kind, name string) *object {
	o := &object{resource: testCatalog.find(schema.GroupKind{Kind: kind})}
	o.Name, o.UID = name, types.UID("uid-"+name)
	if o.resource.namespaced {
		o.Namespace = "shop"
	}
	return o
}

func (o *object) ownedBy(owner *object) *object {
	o.OwnerReferences = append(o.OwnerReferences,
		metav1.OwnerReference{APIVersion: "v1", Kind: owner.resource.kind, Name: owner.Name, UID: owner.UID})
	return o
}

func (o *object) deleted(finalizers ...string) *object {
	o.DeletionTimestamp, o.Finalizers = &metav1.Time{}, finalizers
	return o
}

// evidenceOf has a daemon that runs all controllers. The first object is left.
func evidenceOf(objects ...*object) evidence {
	all := func(string) bool { return true }
	return evidence{
		now:    newSnapshot(testCatalog, objects, nil),
		left:   objects[:1],
		daemon: daemonState{isRunning: true, covers: all, runs: all},
	}
}

func expectExplanation(t *testing.T, e evidence, parts ...string) {
	t.Helper()
	text := explain(e).text("", e.now.gaps())
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:%s", part, text)
		}
	}
}

func TestCycleOfOwnersIsExplained(t *testing.T) {
	a, b := newObject("ConfigMap", "a"), newObject("ConfigMap", "b")
	expectExplanation(t, evidenceOf(a.ownedBy(b), b.ownedBy(a)), "its owner configmap/a -n shop still exists")
}

func TestUnlistedOwnerDoesNotCountAsGone(t *testing.T) {
	e := evidenceOf(newObject("ConfigMap", "a").ownedBy(newObject("Secret", "owner")))
	e.now.unlisted = map[schema.GroupKind]string{{Kind: "Secret"}: "timeout"}
	expectExplanation(t, e, "its owner secret/owner -n shop cannot be listed", "cannot list the kind Secret: timeout")
}

func TestUndiscoveredKindIsNoMistake(t *testing.T) {
	dependent := newObject("ConfigMap", "a")
	dependent.OwnerReferences = []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: "Widget", Name: "blue", UID: "1"}}
	e := evidenceOf(dependent)
	expectExplanation(t, e, "install the CustomResourceDefinition")
	e.now.catalog = &catalog{resources: testCatalog.resources, gaps: map[string]string{"example.com": "unavailable"}}
	expectExplanation(t, e, "its owner widget.example.com/blue -n shop cannot be listed")
}

func TestWrongReferencesAreExplainedDuringAPause(t *testing.T) {
	for expected, change := range map[string]func(*metav1.OwnerReference){
		`has the kind Secret, but the UID of configmap/owner`: func(r *metav1.OwnerReference) { r.Kind = "Secret" },
		`has the name "ownr", but the UID of configmap/owner`: func(r *metav1.OwnerReference) { r.Name = "ownr" },
		`names configmap/owner -n shop, but with another UID`: func(r *metav1.OwnerReference) { r.UID = "1" },
	} {
		owner := newObject("ConfigMap", "owner")
		dependent := newObject("ConfigMap", "a").ownedBy(owner)
		change(&dependent.OwnerReferences[0])
		e := evidenceOf(dependent, owner)
		e.daemon.isPaused = true
		expectExplanation(t, e, expected, "the collector is paused")
	}
}

func TestVolumeWaitsForClaimPodAndNode(t *testing.T) {
	volume := newObject("PersistentVolume", "disk").deleted(volumeFinalizer)
	volume.phase = "Bound"
	expectExplanation(t, evidenceOf(volume), "set status.phase to Released")

	volume.claimNamespace, volume.claimName = "shop", "data"
	pod, seconds := newObject("Pod", "web").deleted("batch.kubernetes.io/job-tracking"), int64(30)
	pod.nodeName, pod.claims, pod.DeletionGracePeriodSeconds = "worker", []string{"data"}, &seconds
	claim := newObject("PersistentVolumeClaim", "data").deleted(claimFinalizer)
	expectExplanation(t, evidenceOf(volume, claim, pod, newObject("Node", "worker")),
		"persistentvolumeclaim/data -n shop (a claim in use), which holds persistentvolume/disk (a bound volume)",
		"delete the Node; or", "belongs to the Job controller")
}

func TestObjectThatWentLateIsNotBlamed(t *testing.T) {
	e := evidenceOf(newObject("ConfigMap", "slow").deleted("example.com/cleanup"))
	e.now = newSnapshot(testCatalog, nil, nil)
	expectExplanation(t, e, "it went just after the timeout")
}

func TestLongExplanationsAreShortened(t *testing.T) {
	namespace := newObject("Namespace", "shop").deleted()
	namespace.specFinalizers = []string{contentsFinalizer}
	objects := []*object{namespace}
	for i := 0; i < 120; i++ {
		objects = append(objects, newObject("ConfigMap", fmt.Sprint(i)).deleted(fmt.Sprintf("example.com/%d", i%12)))
	}
	expectExplanation(t, evidenceOf(objects...), " and 5 more\n  Holds   namespace/shop\n", "2 more causes are not shown.")
}

func TestNamesCannotControlTheTerminal(t *testing.T) {
	expectExplanation(t, evidenceOf(newObject("ConfigMap", "a\x1b[2J\nb")), "configmap/a [2J b -n shop")
}

func TestWrongUIDGetsAdviceAboutTheUID(t *testing.T) {
	for _, kind := range []string{"Secret", "ConfigMap"} {
		owner, other := newObject("ConfigMap", "owner"), newObject(kind, "other")
		dependent := newObject("ConfigMap", "a").ownedBy(owner)
		dependent.OwnerReferences[0].UID = other.UID
		expectExplanation(t, evidenceOf(dependent, owner, other),
			"names configmap/owner -n shop, but has the UID of "+other.String()+"\n  Fix     write the UID ")
	}
}

func TestObjectBehindAStuckFinalizerIsNoLeak(t *testing.T) {
	owner := newObject("ConfigMap", "owner")
	secret, child := newObject("Secret", "password"), newObject("ConfigMap", "child").ownedBy(owner).deleted("example.com/cleanup")
	const hint = "a finalizer of configmap/child -n shop may still delete it\n  Fix     first correct what holds configmap/child"
	e := evidenceOf(secret, child)
	expectExplanation(t, e, hint)
	e.leaks = newLeakFilter(e.now, owner, nil, nil)
	expectExplanation(t, e, "give it an owner reference")
	e.left = append(e.left, child)
	expectExplanation(t, e, hint)
}

func TestEachObjectThatIsLeftIsNamedOrCounted(t *testing.T) {
	stuck := newObject("ConfigMap", "stuck").deleted("example.com/cleanup")
	left := []*object{stuck}
	for i := 0; i < 7; i++ {
		left = append(left, newObject("Secret", fmt.Sprint(i)).ownedBy(stuck))
	}
	e := evidenceOf(left...)
	e.left = left
	const want = "\n\nand 7 more: secret/0 -n shop, secret/1 -n shop, secret/2 -n shop, secret/3 -n shop, secret/4 -n shop and 2 more"
	if got := explain(e).text("", nil, left...); !strings.HasSuffix(got, want) {
		t.Errorf("got:%s", got)
	}
}
