package gctest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// knowsAllOwners has each owner whose name is not made-up, and cannot rule out a NotFound.
var knowsAllOwners = reportSources{
	wasDeleted:             func(owner deletedObject) (bool, error) { return owner.Name != "made-up", nil },
	mayHaveMissed:          func(string) bool { return true },
	mayHaveLackedNamespace: true,
}

func reportOf(lines ...string) string {
	return reportIn(nil, lines...)
}

func reportIn(namespaces []string, lines ...string) string {
	var log daemonLog
	test := testLog{namespaces: namespaces}
	log.attach(&test, false)
	// A pipe can split a line anywhere.
	for _, b := range []byte(strings.Join(lines, "\n") + "\n") {
		_, _ = log.Write([]byte{b})
	}
	return test.report(knowsAllOwners)
}

const warningPrefix = "2026-11-30T03:15:00.123Z WARN gc_daemon::workers "

const linePrefix = "2026-11-30T03:15:00.123Z DEBUG gc_daemon::deletion_log "

func TestReportLeadsWithChangesOutsideDeletedNamespaces(t *testing.T) {
	got := reportOf(
		linePrefix+"deleted pods old/a (Background, uid u1, version 7): its namespace is being deleted",
		linePrefix+"namespace old is being deleted",
		warningPrefix+"the client certificate expires in 6 days; renew it in the kubeconfig and restart gc-daemon",
		warningPrefix+"another line",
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
  ` + warningPrefix + "another line"
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestUnseenOwnerComesFirstInALongReport(t *testing.T) {
	var lines []string
	for i := 0; i < 1000; i++ {
		lines = append(lines, fmt.Sprintf("%sdeleted pods ns/pod-%d (Background): why", linePrefix, i))
	}
	const unseen = "deleted pods ns/last (Background): its owners are gone or wait for it: Job made-up (uid 1)"
	got := strings.Split(reportOf(append(lines, linePrefix+unseen)...), "\n")
	if len(got) != 18 || got[1] != "  "+unseen || got[16] != "  and 986 more" || got[17] != adviceForAbsentOwners {
		t.Errorf("got:\n%s", strings.Join(got, "\n"))
	}
}

func TestReportLeavesOutOtherNamespaces(t *testing.T) {
	lines := []string{
		linePrefix + "deleted pods NS/a (Background): why",
		linePrefix + "removed the finalizer kubernetes.io/pvc-protection from persistentvolumeclaims NS/a: why",
		linePrefix + "deleted namespace NS: it was empty",
		warningPrefix + "u1 has failed 5 times and will be tried again: pods NS/b not deleted: refused",
	}
	for _, line := range lines {
		for namespace, isShown := range map[string]bool{"mine": true, "mine-2": false} {
			got := reportIn([]string{"mine"}, strings.ReplaceAll(line, "NS", namespace))
			if strings.Contains(got, namespace) != isShown {
				t.Errorf("got:\n%s", got)
			}
		}
	}
	if got := reportIn([]string{"mine"}, linePrefix+"deleted nodes worker (Background): why"); !strings.Contains(got, "worker") {
		t.Errorf("a cluster-scoped object is missing:\n%s", got)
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
	later := strings.Replace(warningPrefix, "00.123Z", "01.456Z", 1)
	got := reportOf(warningPrefix+"retry a", warningPrefix+"retry b", later+"retry a", later+"once", later+"retry b", later+"retry a")
	want := "log:\n  " + warningPrefix + "retry a (3 times)\n  " + warningPrefix + "retry b (2 times)\n  " + later + "once"
	if !strings.HasSuffix(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestChangesOfTheCleanUpGetNoAdvice(t *testing.T) {
	log, test, parallel := &daemonLog{}, &testLog{t: t}, &testLog{t: &testing.T{}}
	log.attach(test, false)
	log.attach(parallel, false)
	log.noteCleanUp(t)
	log.add(time.Now().Add(time.Second).Format(time.RFC3339) + " DEBUG gc_daemon::deletion_log deleted namespace shop")
	if report := test.report(knowsAllOwners); !strings.HasSuffix(report, "only in the clean-up:\n  deleted namespace shop") {
		t.Errorf("got:\n%s", report)
	}
	if report := parallel.report(knowsAllOwners); !strings.HasSuffix(report, adviceForNamespaces) {
		t.Errorf("got for the parallel test:\n%s", report)
	}
}

func TestRepeatedChangesAreCountedAndPatternsMatch(t *testing.T) {
	const deleted = "deleted pods wild-1/a (Background): why"
	if got := reportIn([]string{"wild-*"}, linePrefix+deleted, linePrefix+deleted); !strings.HasSuffix(got, ":\n  "+deleted+" (2 times)") {
		t.Errorf("got:\n%s", got)
	}
}

func TestNamespaceOfAnEarlierTestGetsNoAdvice(t *testing.T) {
	test, sources := &testLog{}, knowsAllOwners
	sources.mayHaveLackedNamespace = false
	test.add(linePrefix + "deleted namespace earlier: it was empty")
	if got := test.report(sources); strings.Contains(got, adviceForNamespaces) {
		t.Errorf("got:\n%s", got)
	}
}
