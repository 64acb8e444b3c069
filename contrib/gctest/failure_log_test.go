package gctest

import (
	"fmt"
	"strings"
	"testing"
)

func reportOf(lines ...string) string {
	var log daemonLog
	var test testLog
	log.attach(&test, false)
	// A pipe can split a line anywhere.
	for _, b := range []byte(strings.Join(lines, "\n") + "\n") {
		_, _ = log.Write([]byte{b})
	}
	return test.report(false, func(deletedObject) (bool, error) { return true, nil })
}

const linePrefix = "2026-11-30T03:15:00.123Z DEBUG gc_daemon::deletion_log "

func TestReportLeadsWithChangesOutsideDeletedNamespaces(t *testing.T) {
	got := reportOf(
		linePrefix+"deleted pods old/a (Background, uid u1, version 7): its namespace is being deleted",
		linePrefix+"another line",
		`{"ts":"2026-11-30T03:15:00.123Z","level":"debug","target":"gc_daemon","msg":"began to delete pods ns/b (Foreground, uid u2, version 8): why"}`,
		linePrefix+`patched jobs.batch ns/c: [{"op":"test","path":"/metadata/uid","value":"u3"},{"op":"remove","path":"/metadata/finalizers/0"}]`,
		linePrefix+"deleted events old/a.1 (Background, uid u4, version 9): its namespace is being deleted",
	)
	want := `during this test, the garbage collector made these changes:
  began to delete pods ns/b (Foreground): why
  removed the finalizer foregroundDeletion or orphan from jobs.batch ns/c
and these in deleted namespaces:
  deleted pods old/a (Background): its namespace is being deleted
` + adviceForFinalizers + `
More from gc-daemon's log:
  ` + linePrefix + "another line"
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestLongReportKeepsFirstChangesAndLastLines(t *testing.T) {
	var lines []string
	for i := 0; i < 1000; i++ {
		lines = append(lines, fmt.Sprintf("%sdeleted pods ns/pod-%d (Background): why", linePrefix, i))
	}
	got := reportOf(lines...)
	if !strings.Contains(got, "pod-0 ") || !strings.Contains(got, "and 985 more") || !strings.Contains(got, "pod-999 ") || len(got) > 2*logBytesMax {
		t.Errorf("got %d bytes:\n%s", len(got), got)
	}
}

func TestAdviceNeedsAChangeAndNoPause(t *testing.T) {
	const collected = linePrefix + "deleted pods ns/a (Background): its owners are gone or wait for it: Job b (uid 1)"
	for _, test := range []struct{ got, want string }{
		{reportOf(collected), adviceForDependents},
		{reportOf(linePrefix + "deleted namespace ns: it was empty"), adviceForNamespaces},
		{reportOf(linePrefix + "another line"), ""},
		{reportOf(notePrefix+pausedEvent, collected), ""},
	} {
		if _, advice, _ := strings.Cut(test.got, "\nIf "); advice != strings.TrimPrefix(test.want, "If ") {
			t.Errorf("got:\n%s\nwant the advice %q", test.got, test.want)
		}
	}
}

func TestRepeatedLinesAreCounted(t *testing.T) {
	later := strings.Replace(linePrefix, "00.123Z DEBUG", "01.456Z WARN", 1)
	got := reportOf(linePrefix+"retry a", linePrefix+"retry b", later+"retry a", later+"once", later+"retry b", later+"retry a")
	want := "log:\n  " + linePrefix + "retry a (3 times)\n  " + linePrefix + "retry b (2 times)\n  " + later + "once"
	if !strings.HasSuffix(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestChangesOfTheCleanUpGetNoAdvice(t *testing.T) {
	log, test := &daemonLog{}, &testLog{}
	log.attach(test, false)
	log.noteCleanUp()
	test.add("2026-01-01T00:00:00Z DEBUG gc_daemon::deletion_log deleted namespace shop")
	if report := test.report(false, nil); !strings.Contains(report, "deleted namespace shop") || strings.Contains(report, adviceForNamespaces) {
		t.Errorf("got:\n%s", report)
	}
}
