package example

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"gc-daemon.invalid/gctest"
)

// cascade deletes an owner with 20 dependents, and waits until gc-daemon has logged the last one.
func (w world) cascade() {
	w.Helper()
	owner := w.configMap("owner")
	for i := range 20 {
		w.configMap(fmt.Sprint("dependent-", i), w.referenceTo(owner))
	}
	w.remove(owner)
	w.waitForLog("deleted configmaps "+w.namespace.Name+"/dependent-", 20)
}

func (w world) waitForLog(text string, count int) {
	w.Helper()
	eventually(w.T, text, func(context.Context) (bool, error) { return strings.Count(w.gc.Log(), text) >= count, nil })
}

func TestNeighborsDoNotHideTheCause(t *testing.T) {
	// A server of its own, because other tests have met NotFound.
	collector := gctest.Start(t, freshServer(t).Config)
	mine, neighbor := newWorld(t, collector, "mine"), newWorld(t, collector, "neighbor")
	limited, unlimited := &failedTest{TB: t}, &failedTest{TB: t}
	collector.LogOnFailure(limited, "mine")
	collector.LogOnFailure(unlimited)
	neighbor.cascade()
	add(mine, withMadeUpOwner("mine", "failing"))
	mine.waitForLog("deleted configmaps mine/failing", 1)

	limited.cleanup()
	want := strings.NewReplacer("\ndeleted", "\n  deleted", "default/", "mine/").Replace(reportOfMadeUpOwner)
	if limited.log+"\n" != want {
		t.Errorf("got:\n%s\nwant:\n%s", limited.log, want)
	}
	unlimited.cleanup()
	lines := strings.Split(unlimited.log, "\n")
	if len(lines) != 18 || !strings.Contains(lines[1], "mine/failing") || strings.Contains(unlimited.log, "NotFound") {
		t.Errorf("got:\n%s", unlimited.log)
	}
}

// laterFailure is a test that passes until hasFailed is set.
type laterFailure struct {
	*failedTest
	hasFailed bool
}

func (l *laterFailure) Failed() bool { return l.hasFailed }

func TestFailureAfterTheAssertionNamesTheMissingOwner(t *testing.T) {
	collector := gctest.Start(t, sharedServer(t).Config)
	w := newWorld(t, collector, "after-each")
	test := &laterFailure{failedTest: &failedTest{TB: t}}
	collector.LogOnFailure(test)
	collector.AssertCollectedWith(test, w.configMap("owner"))
	test.hasFailed = true
	test.cleanup()
	if !strings.Contains(test.log, "the owner is gone after AssertCollectedWith") {
		t.Errorf("got:\n%s", test.log)
	}
}

// endingTest is a failed test whose clean-up begins when its context is canceled.
type endingTest struct {
	*failedTest
	ctx context.Context
}

func (e endingTest) Context() context.Context { return e.ctx }

func TestCleanUpIsListedApart(t *testing.T) {
	w := newWorld(t, gctest.Start(t, sharedServer(t).Config), "apart")
	ctx, beginCleanUp := context.WithCancel(t.Context())
	failed := endingTest{&failedTest{TB: t}, ctx}
	w.gc.LogOnFailure(failed, "apart")
	beginCleanUp()
	w.cascade()

	failed.cleanup()
	if !strings.HasPrefix(failed.log, "gctest: during this test, the garbage collector made changes only in the clean-up:\n") {
		t.Errorf("got:\n%s", failed.log)
	}
}

// The test removes the finalizer, as its call of Reconcile would.
func TestOwnerMayBeDeletedSinceTheMark(t *testing.T) {
	w := newWorld(t, gctest.Start(t, sharedServer(t).Config), "reconciled")
	older := w.configMap("older")
	mark := w.gc.Mark(t)
	owner := w.finalized("owner")
	child := w.configMap("child", w.referenceTo(owner))
	w.configMap("grandchild", w.referenceTo(child))
	leak := w.configMap("leak")
	w.remove(older)
	w.remove(owner)
	w.removeFinalizers(owner)

	mark.Except(leak).AssertCollectedWith(t, owner)
	mark.Except(leak).AssertCollectedWith(t, &corev1.ConfigMap{ObjectMeta: w.meta("owner")})
	w.expectMessages("deleted-owner",
		func(t gctest.TB) { mark.Within(brief).AssertCollectedWith(t, owner) },
		func(t gctest.TB) { mark.AssertCollectedWith(t, older) },
		func(t gctest.TB) { w.gc.Mark(t).AssertCollectedWith(t, owner) },
	)
}

func TestObjectThatComesBackIsNamed(t *testing.T) {
	w := newWorld(t, gctest.Start(t, sharedServer(t).Config), "comes-back")
	w.gc.DeleteAndWait(t, w.configMap("of-earlier-test"))
	mark := w.gc.Mark(t)
	owner := w.configMap("owner")
	w.configMap("of-earlier-test")
	w.expectMessages("comes-back", func(t gctest.TB) { mark.Within(brief).AssertCollectedWith(t, owner) })
}

func TestNotFoundOfAPassingTestIsForgotten(t *testing.T) {
	w := newWorld(t, gctest.Start(t, freshServer(t).Config), "forgotten")
	t.Run("passing", func(t *testing.T) {
		w.gc.LogOnFailure(t)
		owner := w.configMap("first")
		dependent := w.configMap("gone", w.referenceTo(owner))
		w.remove(owner)
		w.waitForLog("deleted configmaps forgotten/gone", 1)
		if err := w.c.Delete(t.Context(), dependent); err == nil {
			t.Error("the dependent still exists")
		}
	})
	failed := &failedTest{TB: t}
	w.gc.LogOnFailure(failed)
	w.cascade()

	failed.cleanup()
	if !strings.Contains(failed.log, "made these changes") || strings.Contains(failed.log, "NotFound") {
		t.Errorf("got:\n%s", failed.log)
	}
}
