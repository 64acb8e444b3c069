package gctest

import (
	"context"
	"time"
)

// A test can see a change before gc-daemon has received the response and logged it.
const logDelay = 200 * time.Millisecond

// LogOnFailure adds to the log of a test, if it fails, what the collector has deleted or changed between this call and
// the end of the test. [Start] does this for its own test. With a collector that is shared, call it in each test:
//
//	var _ = BeforeEach(func() { collector.LogOnFailure(GinkgoT()) })
//
// If tests run in parallel, name the namespaces of this test, as for [WithNamespaces]. The report then leaves out the objects
// in other namespaces.
//
// With Ginkgo, the report is at the position of this call in the spec's timeline. With -ginkgo.v and with the package
// testing, it is at the end of the log.
func (c *Collector) LogOnFailure(t TB, namespaces ...string) {
	t.Helper()
	c.logOnFailure(t, append([]string(nil), namespaces...), false)
}

func (c *Collector) logOnFailure(t TB, namespaces []string, includesStart bool) {
	t.Helper()
	test := &testLog{t: t, namespaces: namespaces, wasPaused: c.isPaused()}
	earlierNotFound := c.notFound.last()
	detach := c.log.attach(test, includesStart)
	write := reserveReport(t)
	c.watchForCleanUp(t, test)
	t.Cleanup(func() {
		t.Helper()
		if !t.Failed() {
			detach()
			// Otherwise the next failure would be blamed on what this test has ignored.
			if len(test.changes) > 0 {
				c.countNotFound()
			}
			return
		}
		time.Sleep(logDelay)
		detach()
		notFound := c.countNotFound()
		write(test.report(reportSources{
			hasEnded:               c.endedUnexpectedly(),
			wasDeleted:             c.journal().ownerCheck(time.Now().Add(journalLag)),
			mayHaveMissed:          notFound.hasGrownSince(earlierNotFound),
			mayHaveLackedNamespace: !notFound.isKnown || notFound.refusedCreations != earlierNotFound.refusedCreations,
		}))
	})
}

// watchForCleanUp notes when the package testing begins to call the test's clean-up functions. It cancels
// the test's context then. Ginkgo gives no such sign.
func (c *Collector) watchForCleanUp(t TB, test *testLog) {
	withContext, hasContext := t.(interface{ Context() context.Context })
	if _, isGinkgo := t.(ginkgoT); isGinkgo || !hasContext {
		return
	}
	ended := withContext.Context().Done()
	if ended == nil || isClosed(ended) {
		return
	}
	go func() {
		<-ended
		c.log.noteCleanUpOf(test)
	}()
}
