package example

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"gc-daemon.invalid/gctest"
)

type tb = gctest.TB

var foreground = client.PropagationPolicy(metav1.DeletePropagationForeground)

func TestAssertions(t *testing.T) {
	gc := gctest.Start(t, sharedServer(t).Config)
	// The name is also that of the namespace.
	for _, it := range []struct {
		name string
		test func(world)
	}{
		{"dependents", deleteAndWaitIncludesIndirectDependents},
		{"late-clean-up", cleanUpAfterTheDeletionWaitsForIndirectDependents},
		{"foreground", foregroundDeletionWaitsForAFinalizer},
		{"undeleted", undeletedObjectsAreExplained},
		{"orphans", podsOfAJobAreOrphaned},
		{"recreated", recreatedObjectIsNotGone},
		{"claims", boundPodHoldsItsClaimAndNamespace},
		{"mistakes", mistakesInTheTestFail},
		{"definitions", customKindsAndTheirDefinition},
		{"refused", refusedDeletionIsQuoted},
		{"no-leaks", correctOperatorPasses},
		{"leaks", leaksAreNamed},
		{"references", wrongReferencesAreNamed},
		{"second-reference", wrongReferenceBesideARightOneIsNamed},
		{"operator-child", referenceToAnObjectOfTheOperatorIsNamed},
		{"made-up", madeUpOwnerSinceTheMarkIsNamed},
		{"deleted-child", unservedReferenceToADeletedChildIsNamed},
		{"swapped", swappedOwnerIsALeak},
		{"leftover", leftoverOfAnEarlierTestPasses},
		{"policies", finalizersChooseThePolicy},
		{"retained", retainedDependentsAreNamed},
		{"pending", pendingFinalizerIsNotALeak},
		{"stuck-dependent", stuckDependentExplainsWhatIsLeft},
		{"exceptions", exceptedNamespaceCoversItsContents},
		{"refused-patch", refusedPatchIsQuoted},
		{"long-journal", wrongReferenceInALongJournalIsNamed},
		// This one is the last, because a pause loses the journal.
		{"paused", pausedCollectorIsNamed},
	} {
		t.Run(it.name, func(t *testing.T) { it.test(newWorld(t, gc, it.name)) })
	}
}

func (w world) expectAbsent(objects ...client.Object) {
	w.Helper()
	for _, object := range objects {
		if err := w.c.Get(w.Context(), client.ObjectKeyFromObject(object), object); !apierrors.IsNotFound(err) {
			w.Errorf("%s is not gone: %v", object.GetName(), err)
		}
	}
}

func (w world) job(name string) *batchv1.Job {
	pod := corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{Name: "main", Image: "busybox"}}}
	return add(w, &batchv1.Job{ObjectMeta: w.meta(name), Spec: batchv1.JobSpec{Template: corev1.PodTemplateSpec{Spec: pod}}})
}

func (w world) podOf(job *batchv1.Job) *corev1.Pod {
	return add(w, &corev1.Pod{ObjectMeta: w.meta(job.Name+"-1", w.referenceTo(job)), Spec: job.Spec.Template.Spec})
}

func (w world) service(name string, owners ...metav1.OwnerReference) *corev1.Service {
	return add(w, &corev1.Service{ObjectMeta: w.meta(name, owners...), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}})
}

func (w world) fromYAML(text string) *unstructured.Unstructured {
	w.Helper()
	object := &unstructured.Unstructured{}
	must(w.T, yaml.Unmarshal([]byte(strings.ReplaceAll(text, "\t", " ")), &object.Object))
	return object
}

func deleteAndWaitIncludesIndirectDependents(w world) {
	owner, other := w.configMap("owner"), w.configMap("other")
	child := w.configMap("child", w.referenceTo(owner))
	grandchild := w.finalized("grandchild", w.referenceTo(child))
	shared := w.configMap("shared", w.referenceTo(owner), w.referenceTo(other))
	job := w.job("backup")
	pod := w.podOf(job)

	text := messagesOf(w.T, func(t tb) { w.gc.Within(brief).DeleteAndWait(t, owner) })
	if !strings.Contains(text, "configmap/grandchild -n dependents still exist") {
		w.Errorf("DeleteAndWait has not waited for the grandchild:\n%s", text)
	}
	w.removeFinalizers(grandchild)
	w.gc.DeleteAndWait(w, owner, job, &corev1.Secret{ObjectMeta: w.meta("never-created")})
	w.expectAbsent(owner, job, pod)
	// gc-daemon has seen the deletion, so the name is enough.
	w.gc.WaitGone(w, grandchild, &corev1.ConfigMap{ObjectMeta: w.meta("child")})
	must(w.T, w.c.Get(w.Context(), client.ObjectKeyFromObject(shared), shared))
	w.gc.Except(other).AssertNothingLeft(w, w.namespace.Name)
}

func cleanUpAfterTheDeletionWaitsForIndirectDependents(w world) {
	owner := w.configMap("owner")
	child := w.configMap("child", w.referenceTo(owner))
	grandchild := w.finalized("grandchild", w.referenceTo(child))
	w.remove(owner)
	w.gc.WaitGone(w, child)
	text := messagesOf(w.T, func(t tb) { w.gc.Within(time.Second).DeleteAndWait(t, owner) })
	if !strings.Contains(text, "configmap/grandchild") {
		w.Errorf("got:\n%s", text)
	}
	w.removeFinalizers(grandchild)
	w.gc.DeleteAndWait(w, owner)
}

func foregroundDeletionWaitsForAFinalizer(w world) {
	owner := w.configMap("owner")
	child := w.configMap("child", w.referenceTo(owner))
	w.finalized("part-1", w.referenceTo(child))
	w.finalized("part-2", w.referenceTo(child))
	w.remove(owner, foreground)
	w.expectMessages("foreground", func(t tb) { w.gc.Within(brief).WaitGone(t, owner) })
}

func undeletedObjectsAreExplained(w world) {
	owner, second, deleted := w.configMap("owner"), w.configMap("second"), w.finalized("deleted")
	dependent := w.configMap("dependent", w.referenceTo(second))
	waiting := w.configMap("waiting", w.referenceTo(deleted))
	misspelled := w.referenceTo(owner)
	misspelled.Kind = "Configmap"
	typo := w.configMap("typo", misspelled)
	w.remove(owner)
	w.remove(deleted)
	add(w, &corev1.Event{ObjectMeta: w.meta("event"), InvolvedObject: corev1.ObjectReference{Namespace: w.namespace.Name}})
	w.expectMessages("undeleted",
		func(t tb) { w.gc.Within(brief).WaitGone(t, dependent, waiting, typo) },
		func(t tb) { w.gc.Within(brief).AssertNothingLeft(t, w.namespace.Name) })
}

func podsOfAJobAreOrphaned(w world) {
	job := w.job("backup")
	pod := w.podOf(job)
	w.remove(job)
	w.gc.WaitGone(w, job)
	w.expectMessages("orphans", func(t tb) { w.gc.Within(brief).WaitGone(t, pod) })
}

func recreatedObjectIsNotGone(w world) {
	old := w.configMap("settings")
	w.remove(old)
	successor := w.configMap("settings")
	w.expectMessages("recreated",
		func(t tb) { w.gc.Within(brief).WaitGone(t, old) },
		func(t tb) { w.gc.Within(brief).DeleteAndWait(t, old) },
		func(t tb) { w.gc.Within(brief).AssertCollectedWith(t, old) })
	must(w.T, w.c.Get(w.Context(), client.ObjectKeyFromObject(successor), successor))
}

func boundPodHoldsItsClaimAndNamespace(w world) {
	claim := w.claim("data")
	pod := w.boundPod("web", "data")
	w.configMap("settings")
	w.remove(claim)
	w.expectMessages("claim", func(t tb) { w.gc.Within(brief).WaitGone(t, claim) })
	w.expectMessages("bound-pod", func(t tb) { w.gc.Within(brief).DeleteAndWait(t, w.namespace) })
	// The advice works.
	w.remove(pod, client.GracePeriodSeconds(0))
	w.gc.WaitGone(w, w.namespace)
}

func mistakesInTheTestFail(w world) {
	early := w.gc.Mark(w, "mistaks")
	existing := w.configMap("settings")
	w.expectMessages("mistakes",
		func(t tb) { w.gc.WaitGone(t, (*corev1.ConfigMap)(nil)) },
		func(t tb) { w.gc.WaitGone(t, &corev1.ConfigMap{}) },
		func(t tb) { w.gc.WaitGone(t, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: existing.Name}}) },
		func(t tb) { w.gc.Within(brief).WaitGone(t, &corev1.ConfigMap{ObjectMeta: w.meta("setings")}) },
		func(t tb) {
			w.gc.WaitGone(t, w.fromYAML(`{apiVersion: v1, kind: Configmap, metadata: {namespace: mistakes, name: settings}}`))
		},
		func(t tb) { w.gc.AssertNothingLeft(t, "") },
		func(t tb) { w.gc.Within(brief).AssertNothingLeft(t, "mistaks") },
		func(t tb) { w.gc.AssertCollectedWith(t, &corev1.ConfigMap{ObjectMeta: w.meta("setings")}) },
		func(t tb) { w.gc.AssertCollectedWith(t, w.namespace) },
		func(t tb) { w.gc.Mark(t).AssertCollectedWith(t, existing) },
		func(t tb) { early.AssertCollectedWith(t, existing) })
	must(w.T, w.c.Get(w.Context(), client.ObjectKeyFromObject(existing), existing))
}

// Widget is the type of a custom kind that is in no scheme.
type Widget struct {
	metav1.TypeMeta
	metav1.ObjectMeta
}

func (w *Widget) DeepCopyObject() runtime.Object {
	return &Widget{w.TypeMeta, *w.ObjectMeta.DeepCopy()}
}

func (w world) defineWidgets(group string) *unstructured.Unstructured {
	return add(w, w.fromYAML(`{
		apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.`+group+`},
		spec: {group: `+group+`, scope: Namespaced, names: {kind: Widget, plural: widgets},
			versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`))
}

func customKindsAndTheirDefinition(w world) {
	definition := w.defineWidgets("a.example.com")
	widget := w.fromYAML(`{apiVersion: a.example.com/v1, kind: Widget,
		metadata: {namespace: definitions, name: blue, finalizers: [example.com/cleanup]}}`)
	eventually(w.T, "the kind is served", func(ctx context.Context) (bool, error) { return w.c.Create(ctx, widget) == nil, nil })
	byName := &Widget{ObjectMeta: w.meta("blue")}
	w.expectMessages("custom-kind", func(t tb) { w.gc.Within(brief).WaitGone(t, byName) })

	other := w.defineWidgets("b.example.com")
	byUID := &Widget{ObjectMeta: w.meta("blue")}
	byUID.UID = widget.GetUID()
	w.remove(definition)
	w.expectMessages("definition",
		func(t tb) { w.gc.Within(brief).WaitGone(t, byName) },
		func(t tb) { w.gc.Within(brief).WaitGone(t, byUID) },
		func(t tb) { w.gc.Within(brief).WaitGone(t, definition) })
	w.removeFinalizers(widget)
	w.gc.WaitGone(w, widget, byUID, definition)
	w.gc.DeleteAndWait(w, other)
	// The kind is no longer served.
	w.gc.WaitGone(w, widget)
}

func refusedDeletionIsQuoted(w world) {
	owner := w.configMap("owner")
	kept := w.configMap("kept", w.referenceTo(owner))
	policy := add(w, w.fromYAML(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: keep},
		spec: {validations: [{expression: "oldObject.metadata.name != 'kept'", message: it must stay}],
			matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [configmaps], operations: [DELETE]}]}}}`))
	binding := add(w, w.fromYAML(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding,
		metadata: {name: keep}, spec: {policyName: keep, validationActions: [Deny]}}`))
	defer w.remove(policy)
	defer w.remove(binding)
	eventually(w.T, "the policy applies", func(ctx context.Context) (bool, error) {
		return w.c.Delete(ctx, kept, client.DryRunAll) != nil, nil
	})
	w.remove(owner)
	w.expectMessages("refused",
		func(t tb) { w.gc.DeleteAndWait(t, kept) },
		func(t tb) { w.gc.Within(brief).WaitGone(t, kept) })
	w.expectMessages("refused-namespace", func(t tb) { w.gc.Within(brief).DeleteAndWait(t, w.namespace) })
}

func correctOperatorPasses(w world) {
	w.configMap("older")
	// The owner of an earlier test had the same name.
	earlier := w.configMap("owner")
	w.configMap("child", w.referenceTo(earlier))
	w.gc.DeleteAndWait(w, earlier)

	parent := w.configMap("parent")
	mark := w.gc.Mark(w, w.namespace.Name)
	owner := w.configMap("owner", w.referenceTo(parent))
	// The API server creates an IPAddress for it.
	service := w.service("web", w.referenceTo(owner))
	grandchild := w.configMap("grandchild", w.referenceTo(service))
	w.service("input")
	add(w, &corev1.Event{ObjectMeta: w.meta("event"), InvolvedObject: corev1.ObjectReference{Namespace: w.namespace.Name}})
	newWorld(w.T, w.gc, "parallel-test").configMap("unrelated")

	mark.Except(&corev1.Service{ObjectMeta: w.meta("input")}).AssertCollectedWith(w, owner)
	w.expectAbsent(owner, service, grandchild)
	mark.Except(&corev1.Service{}).AssertNothingLeft(w, w.namespace.Name)
	w.gc.AssertNothingLeft(w, "kube-system")
}

func leaksAreNamed(w world) {
	older := w.configMap("older")
	elsewhere := newWorld(w.T, w.gc, "leaks-elsewhere")
	mark := w.gc.Mark(w)
	owner := w.configMap("owner")
	add(w, &corev1.Secret{ObjectMeta: w.meta("password")})
	w.configMap("adopted", w.referenceTo(older))
	add(w, &coordinationv1.Lease{ObjectMeta: w.meta("leader")})
	elsewhere.configMap("copy")
	role := add(w, &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "reader"}})
	expectText(w.T, "leaks", messagesOf(w.T, func(t tb) { mark.Within(brief).AssertCollectedWith(t, owner) }))
	w.remove(role)

	// Without a mark, all objects in the namespace count.
	owner = elsewhere.configMap("owner")
	expectText(w.T, "leaks-without-mark", messagesOf(w.T, func(t tb) { w.gc.Within(brief).AssertCollectedWith(t, owner) }))
}

func wrongReferencesAreNamed(w world) {
	elsewhere := newWorld(w.T, w.gc, "references-elsewhere")
	owner := w.configMap("owner")
	changed := func(change func(*metav1.OwnerReference)) metav1.OwnerReference {
		reference := w.referenceTo(owner)
		change(&reference)
		return reference
	}
	w.configMap("right", w.referenceTo(owner))
	// The garbage collector deletes these at once, so nothing leaks.
	w.gc.WaitGone(w,
		elsewhere.configMap("copy", w.referenceTo(owner)),
		w.configMap("wrong-kind", changed(func(r *metav1.OwnerReference) { r.Kind = "Secret" })),
		w.configMap("wrong-name", changed(func(r *metav1.OwnerReference) { r.Name = "ownr" })),
		w.configMap("wrong-uid", changed(func(r *metav1.OwnerReference) { r.UID = "made-up" })))
	expectText(w.T, "references-collected", messagesOf(w.T, func(t tb) { w.gc.AssertCollectedWith(t, owner) }))

	owner = w.configMap("second-owner")
	w.configMap("capitals", changed(func(r *metav1.OwnerReference) { r.Kind = "Configmap" }))
	w.configMap("wrong-group", changed(func(r *metav1.OwnerReference) { r.APIVersion = "apps/v1" }))
	role := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "reader", OwnerReferences: []metav1.OwnerReference{w.referenceTo(owner)}}}
	add(w, role)
	expectText(w.T, "references-left", messagesOf(w.T, func(t tb) { w.gc.Within(brief).AssertCollectedWith(t, owner) }))
	w.remove(role)
}

func wrongReferenceBesideARightOneIsNamed(w world) {
	owner, other := w.configMap("owner"), w.configMap("other")
	child := w.configMap("child", w.referenceTo(owner))
	wrong := w.referenceTo(owner)
	wrong.Kind = "Secret"
	both := w.configMap("both", wrong, w.referenceTo(child))
	w.configMap("shared", w.referenceTo(owner), w.referenceTo(other))
	eventually(w.T, "the wrong reference is removed", func(ctx context.Context) (bool, error) {
		err := w.c.Get(ctx, client.ObjectKeyFromObject(both), both)
		return len(both.OwnerReferences) == 1, err
	})
	expectText(w.T, "second-reference", messagesOf(w.T, func(t tb) { w.gc.Except(other).AssertCollectedWith(t, owner) }))
}

func pendingFinalizerIsNotALeak(w world) {
	failed := &failedTest{TB: w.T}
	w.gc.LogOnFailure(failed)
	w.gc.WaitGone(w, add(w, withMadeUpOwner(w.namespace.Name, "garbage")))
	mark := w.gc.Mark(w, w.namespace.Name)
	owner := w.finalized("owner")
	w.configMap("child", w.referenceTo(owner))
	role := add(w, &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "reader"}})
	defer w.remove(role)
	w.expectMessages("pending", func(t tb) { mark.Within(brief).AssertCollectedWith(t, owner) })
	if failed.cleanup(); !strings.Contains(failed.log, "pending/garbage") || strings.Contains(failed.log, "PauseDuring") {
		w.Errorf("after a failed assertion, the log should have the change, and not advise a pause:\n%s", failed.log)
	}
}

func stuckDependentExplainsWhatIsLeft(w world) {
	mark := w.gc.Mark(w, w.namespace.Name)
	owner := w.configMap("owner")
	// Its controller would delete the Secret.
	child := w.finalized("child", w.referenceTo(owner))
	add(w, &corev1.Secret{ObjectMeta: w.meta("password")})
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		w.configMap(name, w.referenceTo(child))
	}
	// The assertion cannot be repeated, so it cannot wait for gc-daemon to do this.
	w.remove(child)
	expectText(w.T, "stuck-dependent", messagesOf(w.T, func(t tb) { mark.Within(brief).AssertCollectedWith(t, owner) }))
}

func exceptedNamespaceCoversItsContents(w world) {
	mark := w.gc.Mark(w)
	inputs := newWorld(w.T, w.gc, "exceptions-inputs")
	inputs.configMap("input")
	mark.Except(inputs.namespace).AssertCollectedWith(w, w.configMap("owner"))

	w.configMap("leak")
	quick := mark.Within(brief)
	expectText(w.T, "exceptions", messagesOf(w.T,
		func(t tb) { quick.Except(inputs.namespace, w.namespace).AssertCollectedWith(t, w.configMap("owner")) },
		func(t tb) { quick.Except(&corev1.Namespace{}).AssertCollectedWith(t, w.configMap("owner")) },
		func(t tb) { quick.Except(w.namespace).AssertNothingLeft(t, w.namespace.Name) }))
}

func refusedPatchIsQuoted(w world) {
	claim := w.claim("data")
	webhook := add(w, w.fromYAML(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: claims},
		webhooks: [{name: claims.example.com, sideEffects: None, admissionReviewVersions: [v1],
			clientConfig: {service: {namespace: refused-patch, name: missing}},
			rules: [{apiGroups: [""], apiVersions: [v1], resources: [persistentvolumeclaims], operations: [UPDATE]}]}]}`))
	eventually(w.T, "the webhook applies", func(ctx context.Context) (bool, error) {
		return w.c.Update(ctx, claim, client.DryRunAll) != nil, nil
	})
	w.expectMessages("refused-patch", func(t tb) { w.gc.Within(brief).DeleteAndWait(t, w.namespace) })
	w.remove(webhook)
	w.gc.WaitGone(w, w.namespace)
}

func pausedCollectorIsNamed(w world) {
	owner, second := w.configMap("owner"), w.configMap("second")
	dependent := w.configMap("dependent", w.referenceTo(owner))
	shared := w.configMap("shared", w.referenceTo(owner), w.referenceTo(second))
	must(w.T, w.gc.Pause())
	w.remove(owner)
	w.expectMessages("paused",
		func(t tb) { w.gc.WaitGone(t, owner, &corev1.ConfigMap{ObjectMeta: w.meta("owner")}) },
		func(t tb) { w.gc.Within(brief).WaitGone(t, dependent, shared) },
		func(t tb) { w.gc.Within(brief).DeleteAndWait(t, w.namespace) })
	must(w.T, w.gc.Resume())
	w.gc.WaitGone(w, dependent, w.namespace)
}

func TestNamespaceWithClaimAndBoundPodDisappears(t *testing.T) {
	w := newWorld(t, gctest.Start(t, sharedServer(t).Config, gctest.WithNodelessPodDeletion()), "workloads")
	job := w.job("backup")
	contents := []client.Object{w.claim("data"), w.boundPod("web", "data"), w.service("web"), job, w.podOf(job)}
	w.gc.DeleteAndWait(t, w.namespace)
	w.expectAbsent(append(contents, w.namespace)...)
	w.gc.AssertNothingLeft(t, w.namespace.Name)
}

func TestAssertionsNameTheLimitsOfTheCollector(t *testing.T) {
	gc := gctest.Start(t, sharedServer(t).Config, gctest.WithNamespaces("chosen"), gctest.WithFlags("--controllers=garbagecollector"))
	chosen, w := newWorld(t, gc, "chosen"), newWorld(t, gc, "not-chosen")
	owner := w.configMap("owner")
	dependent := w.configMap("dependent", w.referenceTo(owner))
	w.remove(owner)
	w.remove(chosen.namespace)
	w.expectMessages("limits", func(t tb) { gc.Within(brief).WaitGone(t, dependent, chosen.namespace) })
	must(t, gc.Stop())
	w.expectMessages("stopped", func(t tb) { gc.Within(brief).WaitGone(t, dependent) })
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(request *http.Request) (*http.Response, error) {
	return f(request)
}

func TestAssertionsFailIfTheyCannotRead(t *testing.T) {
	var failSecrets atomic.Bool
	cfg := unlimited(sharedServer(t).Config)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return transportFunc(func(request *http.Request) (*http.Response, error) {
			if failSecrets.Load() && strings.Contains(request.URL.Path, "/secrets") {
				return nil, errors.New("no route to host")
			}
			return next.RoundTrip(request)
		})
	})
	w := newWorld(t, gctest.Start(t, cfg), "unreadable")
	secret := add(w, &corev1.Secret{ObjectMeta: w.meta("password")})
	owner := w.configMap("owner")
	quick := w.gc.Within(brief).Except(owner)
	withoutHost := func(assertions ...func(tb)) string {
		return strings.ReplaceAll(messagesOf(t, assertions...), strings.TrimSuffix(cfg.Host, "/"), "SERVER")
	}

	failSecrets.Store(true)
	expectText(t, "failed-list", withoutHost(
		func(t tb) { quick.WaitGone(t, secret) },
		func(t tb) { quick.AssertNothingLeft(t, w.namespace.Name) },
		func(t tb) { quick.Mark(t) },
		func(t tb) { quick.AssertCollectedWith(t, owner) }))
	failSecrets.Store(false)

	w.remove(secret)
	// Its Service does not exist.
	api := add(w, w.fromYAML(`{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.metrics.example.com},
		spec: {group: metrics.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 100,
			service: {namespace: unreadable, name: metrics}}}`))
	defer w.gc.DeleteAndWait(t, api)
	w.expectMessages("failed-discovery", func(t tb) { quick.AssertNothingLeft(t, w.namespace.Name) })
	// The other groups can still be read.
	w.gc.WaitGone(t, secret)
}
