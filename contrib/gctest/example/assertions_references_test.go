package example

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"gc-daemon.invalid/gctest"
)

// These tests check that no object goes unnoticed for a wrong reference.

// collectedCopy creates a Secret in default with a reference to an object in another namespace, and waits until it is gone.
func (w world) collectedCopy(of client.Object) {
	w.Helper()
	secret := &corev1.Secret{ObjectMeta: w.meta(w.namespace.Name, w.referenceTo(of))}
	secret.Namespace = "default"
	waitUntilNotFound(w.T, w.c, add(w, secret))
}

func (w world) expectCopyIsNamed(assertions gctest.Assertions, owner client.Object) {
	w.Helper()
	want := fmt.Sprintf("secret/%s -n default\n  Cause   its owner configmap/child -n %[1]s is in another namespace", w.namespace.Name)
	w.expectFailure(assertions, owner, want)
}

func referenceToAnObjectOfTheOperatorIsNamed(w world) {
	for _, assertions := range []func() gctest.Assertions{
		func() gctest.Assertions { return w.gc.Mark(w) },
		func() gctest.Assertions { return w.gc.Mark(w, w.namespace.Name) },
		func() gctest.Assertions { return w.gc.Within(gctest.DefaultTimeout) },
	} {
		mark := assertions()
		owner, child := w.finalized("owner"), w.configMap("child")
		w.collectedCopy(child)
		operator := make(chan error)
		go func() { operator <- w.cleanUpAsOperator(owner.DeepCopy(), child) }()
		w.expectCopyIsNamed(mark, owner)
		must(w.T, <-operator)
	}

	// The assertion never reads this child.
	mark := w.gc.Mark(w, w.namespace.Name)
	owner, child := w.configMap("owner"), w.configMap("child")
	w.collectedCopy(child)
	w.remove(child)
	w.expectCopyIsNamed(mark, owner)
}

func (w world) expectFailure(assertions gctest.Assertions, owner client.Object, want string) {
	w.Helper()
	if text := messagesOf(w.T, func(t tb) { assertions.AssertCollectedWith(t, owner) }); !strings.Contains(text, want) {
		w.Errorf("got:\n%s\nwant:\n%s", text, want)
	}
}

func unservedReferenceToADeletedChildIsNamed(w world) {
	mark := w.gc.Mark(w, w.namespace.Name)
	owner := w.configMap("owner")
	child := w.configMap("child", w.referenceTo(owner))
	secret := &corev1.Secret{ObjectMeta: w.meta("typo", w.referenceTo(child))}
	secret.Namespace, secret.OwnerReferences[0].Kind = "default", "Configmap"
	defer w.remove(add(w, secret))
	w.remove(child)
	w.expectFailure(mark, owner, "secret/typo -n default\n  Cause   its owner reference has apiVersion \"v1\" and kind \"Configmap\"")
}

func swappedOwnerIsALeak(w world) {
	mark := w.gc.Mark(w, w.namespace.Name)
	secret := add(w, &corev1.Secret{ObjectMeta: w.meta("password")})
	newOwner := func() client.Object { return w.configMap("owner", w.referenceTo(secret)) }
	w.expectFailure(mark.Within(brief), newOwner(), "secret/password -n swapped\n  Cause   it is an owner of configmap/owner")
	mark.Except(secret).AssertCollectedWith(w, newOwner())

	// The exception does not extend to the owner's dependents.
	owner := newOwner()
	w.finalized("child", w.referenceTo(owner))
	w.expectFailure(mark.Except(secret).Within(brief), owner, "configmap/child -n swapped")
}

func leftoverOfAnEarlierTestPasses(w world) {
	earlier := metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: "owner", UID: "11111111-1111-4111-8111-111111111112"}
	w.remove(w.finalized("leftover", earlier))
	mark := w.gc.Mark(w, w.namespace.Name)
	mark.AssertCollectedWith(w, w.configMap("owner"))
}

// cleanUpAsOperator waits for the deletion of the owner, deletes the child, and removes the owner's finalizer.
func (w world) cleanUpAsOperator(owner, child client.Object) error {
	for owner.GetDeletionTimestamp() == nil {
		if err := w.c.Get(w.Context(), client.ObjectKeyFromObject(owner), owner); err != nil {
			return err
		}
	}
	if err := w.c.Delete(w.Context(), child); err != nil {
		return err
	}
	return w.c.Patch(w.Context(), owner, withoutFinalizersAndOwners)
}

func madeUpOwnerSinceTheMarkIsNamed(w world) {
	collected := func(name string) client.Object {
		object := add(w, withMadeUpOwner(w.namespace.Name, name))
		waitUntilNotFound(w.T, w.c, object)
		return object
	}
	collected("before-the-mark")
	mark := w.gc.Mark(w)
	collected("garbage")
	wanted := collected("wanted")
	owner, other := w.configMap("owner"), w.configMap("other", w.referenceTo(w.namespace))
	mixedUp := w.referenceTo(owner)
	mixedUp.UID = w.namespace.UID
	waitUntilNotFound(w.T, w.c, w.configMap("mixed-up", mixedUp))
	// Its owner is deleted before the assertion, and its reference is right.
	right := w.configMap("right", w.referenceTo(other))
	w.remove(other)
	waitUntilNotFound(w.T, w.c, right)
	expectText(w.T, "made-up", messagesOf(w.T, func(t tb) { mark.Except(wanted).AssertCollectedWith(t, owner) }))
}

func wrongReferenceInALongJournalIsNamed(w world) {
	mark := w.gc.Mark(w, w.namespace.Name)
	owner := w.configMap("owner")
	w.collectedCopy(w.configMap("child", w.referenceTo(owner)))
	// A page of the journal has 100 entries.
	for i := range 101 {
		add(w, &corev1.Secret{ObjectMeta: w.meta(fmt.Sprint(i), w.referenceTo(owner))})
	}
	w.expectCopyIsNamed(mark, owner)
}

// behindProxy returns the configuration of a proxy for the shared server.
func behindProxy(t *testing.T, wrap func(next http.RoundTripper, request *http.Request) (*http.Response, error)) *rest.Config {
	cfg := sharedServer(t).Config
	next, err := rest.TransportFor(cfg)
	must(t, err)
	server, err := url.Parse(cfg.Host)
	must(t, err)
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite:       func(request *httputil.ProxyRequest) { request.SetURL(server) },
		Transport:     transportFunc(func(request *http.Request) (*http.Response, error) { return wrap(next, request) }),
		FlushInterval: -1,
		ErrorHandler:  func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	t.Cleanup(proxy.Close)
	return &rest.Config{Host: proxy.URL}
}

// If its DELETE gets "not found", gc-daemon records a deletion by somebody else.
func TestDeletionThatEndsWithNotFoundCounts(t *testing.T) {
	c := newClient(t, sharedServer(t).Config)
	cfg := behindProxy(t, func(next http.RoundTripper, request *http.Request) (*http.Response, error) {
		if request.Method == http.MethodDelete && strings.HasSuffix(request.URL.Path, "/secrets/repeated") {
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "repeated"}}
			if err := client.IgnoreNotFound(c.Delete(context.Background(), secret)); err != nil {
				return nil, err
			}
		}
		return next.RoundTrip(request)
	})
	w := newWorld(t, gctest.Start(t, cfg), "repeated")
	mark := w.gc.Mark(w)
	owner := w.configMap("owner")
	w.collectedCopy(w.configMap("child", w.referenceTo(owner)))
	w.expectCopyIsNamed(mark, owner)
}

// A pause erases the journal, and the namespace default is older than any pause.
func TestWrongUIDCountsAfterAnEarlierPause(t *testing.T) {
	w := newWorld(t, gctest.Start(t, sharedServer(t).Config), "after-pause")
	must(t, w.gc.Pause())
	must(t, w.gc.Resume())
	mark := w.gc.Mark(w)
	owner := add(w, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "after-pause"}})
	secret := &corev1.Secret{ObjectMeta: w.meta("after-pause", w.referenceTo(owner))}
	secret.Namespace, secret.OwnerReferences[0].UID = "default", "11111111-1111-4111-8111-111111111111"
	waitUntilNotFound(t, w.c, add(w, secret))
	if text := messagesOf(t, func(t tb) { mark.AssertCollectedWith(t, owner) }); !strings.Contains(text, "but with another UID") {
		t.Errorf("got:\n%s", text)
	}
}
