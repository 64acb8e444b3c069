package gctest

import (
	"errors"
	"time"
)

// DefaultTimeout is how long an assertion waits, unless [Collector.Within] sets another time.
const DefaultTimeout = 30 * time.Second

// Assertions has the assertions of a [Collector], with other settings. Its methods return changed copies, so tests that
// run in parallel can share one.
//
// All assertions read the API server directly, so they also work during a pause. They wait until their condition has held
// twice in a row, and never pass if something that matters cannot be read. A failure names the objects that are left, what
// holds them, and what to do.
type Assertions struct {
	collector  *Collector
	timeout    time.Duration
	mark       *mark
	exceptions []Object
}

// mark has the objects that existed at some time. Timestamps would not do, because they have whole seconds.
type mark struct {
	existing *snapshot
	// The end of the journal after the snapshot.
	position position
	// Empty for all.
	namespaces []string
}

func (c *Collector) assertions() Assertions {
	return Assertions{collector: c, timeout: DefaultTimeout}
}

// Within returns the assertions with another timeout than [DefaultTimeout]:
//
//	gc.Within(5*time.Second).WaitGone(t, configMap)
func (c *Collector) Within(timeout time.Duration) Assertions {
	return c.assertions().Within(timeout)
}

// Except returns assertions that ignore these objects and their dependents. They do not check that the objects stay. This
// affects AssertNothingLeft and AssertCollectedWith.
//
// An object without a name, such as &corev1.Secret{}, stands for all of its kind. A namespace with a name includes its
// contents, unless they are dependents of the owner, or it is the namespace of the owner or of AssertNothingLeft.
func (c *Collector) Except(objects ...Object) Assertions {
	return c.assertions().Except(objects...)
}

// Mark notes which objects exist, and returns assertions for those that are created later:
//
//	mark := gc.Mark(t)
//	// Create the owner, and wait until the operator has created its objects.
//	mark.AssertCollectedWith(t, owner)
//
// If tests run in parallel, name the namespaces of this test. Then new namespaces, and new objects in other namespaces,
// count only if they refer to an object of this test. Other cluster-scoped objects always count, even those of another test.
func (c *Collector) Mark(t TB, namespaces ...string) Assertions {
	t.Helper()
	return c.assertions().Mark(t, namespaces...)
}

// WaitGone waits until no object with the kind and the name of one of these exists, and otherwise ends the test. It does
// not delete them.
//
// For an object without a UID, it also fails if gc-daemon knows that no such object has ever existed. After a pause,
// gc-daemon may not know, and WaitGone only logs a note.
func (c *Collector) WaitGone(t TB, objects ...Object) {
	t.Helper()
	c.assertions().WaitGone(t, objects...)
}

// DeleteAndWait cleans up after a test. It deletes objects, such as a namespace, and waits until they are gone with all
// dependents that have no other owner. Otherwise it ends the test. It skips objects that do not exist.
//
// It uses the policy Orphan or Foreground if the object has the finalizer for it, and otherwise Background, so the pods of a
// Job go too. It does not wait for orphans. If an object has a UID, DeleteAndWait never deletes another object with its name.
func (c *Collector) DeleteAndWait(t TB, objects ...Object) {
	t.Helper()
	c.assertions().DeleteAndWait(t, objects...)
}

// AssertNothingLeft waits until a namespace is empty or gone, and otherwise marks the test as failed. It deletes nothing.
// Events and the objects that Kubernetes itself creates do not count, and after [Collector.Mark], neither do older
// objects. If the namespace does not exist, gc-daemon must have seen its deletion.
func (c *Collector) AssertNothingLeft(t TB, namespace string) {
	t.Helper()
	c.assertions().AssertNothingLeft(t, namespace)
}

// AssertCollectedWith deletes an owner, and marks the test as failed if an object leaks or an owner reference is wrong. It
// does not matter whether the garbage collector or the operator deletes an object. The policy is that of
// [Collector.DeleteAndWait].
//
// The owner's direct and indirect dependents must go, and so must all other objects in its namespace, except its own
// owners. To check the whole cluster, or to share a namespace with older objects, call it on the result of
// [Collector.Mark]. The mark must be older than the owner. A cluster-scoped owner needs a mark. With a mark, the
// owner's own owners count as leaks if they are newer than the mark.
//
// With a mark, the test may have deleted the owner itself since then. A test that calls Reconcile needs this for an owner
// with a finalizer: it deletes the owner, calls Reconcile, and then this assertion.
//
// A wrong reference counts if it leads to one of these objects. With a mark, so does each new object that is collected for a
// wrong reference or a made-up owner.
//
// envtest creates no claims from the volumeClaimTemplates of a StatefulSet, so a pass says nothing about such claims.
func (c *Collector) AssertCollectedWith(t TB, owner Object) {
	t.Helper()
	c.assertions().AssertCollectedWith(t, owner)
}

// Within is like [Collector.Within], and keeps the other settings.
func (a Assertions) Within(timeout time.Duration) Assertions {
	a.timeout = timeout
	return a
}

// Except is like [Collector.Except], and keeps the other settings and the earlier exceptions.
func (a Assertions) Except(objects ...Object) Assertions {
	a.exceptions = append(append([]Object(nil), a.exceptions...), objects...)
	return a
}

// Mark is like [Collector.Mark], and keeps the other settings.
func (a Assertions) Mark(t TB, namespaces ...string) Assertions {
	t.Helper()
	err := a.run(t, func(c *check) (err error) {
		a.mark, err = c.newMark(namespaces)
		return err
	})
	if err != nil {
		t.Fatalf("gctest: %v", err)
	}
	return a
}

// WaitGone is [Collector.WaitGone] with these settings.
func (a Assertions) WaitGone(t TB, objects ...Object) {
	t.Helper()
	if err := a.run(t, func(c *check) error { return c.waitGone(objects) }); err != nil {
		t.Fatalf("gctest: %v", err)
	}
}

// DeleteAndWait is [Collector.DeleteAndWait] with these settings.
func (a Assertions) DeleteAndWait(t TB, objects ...Object) {
	t.Helper()
	if err := a.run(t, func(c *check) error { return c.deleteAndWait(objects) }); err != nil {
		t.Fatalf("gctest: %v", err)
	}
}

// AssertNothingLeft is [Collector.AssertNothingLeft] with these settings.
func (a Assertions) AssertNothingLeft(t TB, namespace string) {
	t.Helper()
	if err := a.run(t, func(c *check) error { return c.nothingLeft(namespace) }); err != nil {
		t.Errorf("gctest: %v", err)
	}
}

// AssertCollectedWith is [Collector.AssertCollectedWith] with these settings.
func (a Assertions) AssertCollectedWith(t TB, owner Object) {
	t.Helper()
	if err := a.run(t, func(c *check) error { return c.collectedWith(owner) }); err != nil {
		t.Errorf("gctest: %v", err)
	} else if !t.Failed() {
		a.collector.log.noteCollectedOwner(t)
	}
}

func (a Assertions) run(t TB, assertion func(*check) error) error {
	t.Helper()
	if a.collector == nil {
		return errors.New("there is no collector; use the result of Start or Run")
	}
	reader, err := newReader(a.collector.config)
	if err != nil {
		return err
	}
	if t.Failed() {
		time.Sleep(logDelay)
		a.collector.log.noteCleanUp(t)
	}
	c := &check{Assertions: a, reader: reader}
	if err = assertion(c); err != nil {
		a.collector.log.noteFailedAssertion(t)
	}
	for _, note := range c.notes {
		t.Logf("gctest: %s", note)
	}
	return err
}
