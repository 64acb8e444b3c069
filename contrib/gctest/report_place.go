package gctest

import (
	"flag"
	"sync"
)

// ginkgoT is the part of GinkgoT() that adds an entry to the timeline of a spec.
type ginkgoT interface {
	AddReportEntryVisibilityFailureOrVerbose(name string, args ...any)
	Name() string
}

// reserveReport returns a function that adds a text to the log of a failed test. Ginkgo prints the timeline of a failed spec
// at its end, and only then reads the entries. So the text can precede the operator's log, which may have thousands of lines.
func reserveReport(t TB) (write func(text string)) {
	t.Helper()
	atEnd := func(text string) {
		t.Helper()
		t.Logf("gctest: %s", text)
	}
	spec, ok := t.(ginkgoT)
	if !ok || isFlagSet("ginkgo.v") || isFlagSet("ginkgo.vv") {
		return atEnd
	}
	entry, name := &reportEntry{}, spec.Name()
	spec.AddReportEntryVisibilityFailureOrVerbose("gctest", entry)
	return func(text string) {
		t.Helper()
		// The clean-up of a BeforeAll runs in a later spec.
		if spec.Name() == name && entry.set("gctest: "+text) {
			text = "the report on the garbage collector is at the beginning of this timeline"
		}
		atEnd(text)
	}
}

func isFlagSet(name string) bool {
	found := flag.Lookup(name)
	return found != nil && found.Value.String() == "true"
}

// reportEntry is a text that is written after it was added to a timeline.
type reportEntry struct {
	mutex   sync.Mutex
	text    string
	wasRead bool
}

// set returns false if Ginkgo has printed the entry already, as it does if the suite's code makes it verbose.
func (e *reportEntry) set(text string) bool {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if !e.wasRead {
		e.text = text
	}
	return !e.wasRead
}

func (e *reportEntry) String() string {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	e.wasRead = true
	return e.text
}
