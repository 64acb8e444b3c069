package gctest

import (
	"fmt"
	"testing"
)

// fakeSpec is a GinkgoT().
type fakeSpec struct {
	TB
	name, log string
	entry     fmt.Stringer
}

func (s *fakeSpec) Name() string                    { return s.name }
func (s *fakeSpec) Logf(format string, args ...any) { s.log += fmt.Sprintf(format, args...) }

func (s *fakeSpec) AddReportEntryVisibilityFailureOrVerbose(_ string, args ...any) {
	s.entry = args[0].(fmt.Stringer)
}

func TestReportIsLoggedIfGinkgoWouldNotShowTheEntry(t *testing.T) {
	for name, meanwhile := range map[string]func(*fakeSpec){
		"printed already": func(s *fakeSpec) { _ = s.entry.String() },
		"in a later spec": func(s *fakeSpec) { s.name = "later" },
	} {
		spec := &fakeSpec{TB: t}
		write := reserveReport(spec)
		meanwhile(spec)
		if write("changes"); spec.log != "gctest: changes" {
			t.Errorf("%s: the log has %q", name, spec.log)
		}
	}
}
