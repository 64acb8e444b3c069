package gctest

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"time"
)

const (
	// How many changes are listed. The first ones usually explain the failure, and later ones come from the clean-up.
	listedChangesMax = 15
	// A test can see a change before gc-daemon has received the response and logged it.
	logDelay = 200 * time.Millisecond

	referencesChange = "removed or unblocked owner references of "
)

var (
	changeMessage = regexp.MustCompile(`^(deleted|began to delete|patched|removed) `)
	// Namespaces are usually deleted by the clean-up, also by that of the test before.
	namespaceMessage = regexp.MustCompile(`^deleted namespace |: its namespace is being deleted`)
	// They identify a request, and do not help to understand a test.
	preconditions = regexp.MustCompile(`, uid [^ ,]+, version \d+`)
	// The garbage collector logs the object and the body of each patch.
	patchMessage = regexp.MustCompile(`^patched ([^ ]+ [^ ]+): ([\[{].*)`)
	// The Events in deleted namespaces, and the deletions that the test has made itself.
	irrelevantMessage = regexp.MustCompile(`^deleted events(\.events\.k8s\.io)? .*: its namespace is being deleted|^observed the deletion `)
)

// LogOnFailure adds to the log of a test, if it fails, what the collector has deleted or changed between this call and
// the end of the test. [Start] does this for its own test. With a collector that is shared, call it in each test:
//
//	var _ = BeforeEach(func() { collector.LogOnFailure(GinkgoT()) })
//
// With Ginkgo, the report is at the position of this call in the spec's timeline. With -ginkgo.v and with the package
// testing, it is at the end of the log. It includes the changes for other tests that run at the same time.
func (c *Collector) LogOnFailure(t TB) {
	t.Helper()
	c.logOnFailure(t, false)
}

func (c *Collector) logOnFailure(t TB, includesStart bool) {
	t.Helper()
	test := &testLog{wasPaused: c.isPaused()}
	detach := c.log.attach(test, includesStart)
	write := reserveReport(t)
	t.Cleanup(func() {
		t.Helper()
		if !t.Failed() {
			detach()
			return
		}
		time.Sleep(logDelay)
		detach()
		write(test.report(c.endedUnexpectedly(), c.journal().ownerCheck(time.Now().Add(journalLag))))
	})
}

// testLog is the log of gc-daemon during one test.
type testLog struct {
	changes, namespaceChanges changeList
	// The lines that are not listed as changes.
	rest      logTail
	wasPaused bool
	// Then the test expects a garbage collector, and the assertion has given its own advice.
	hasFailedAssertion bool
	// The changes until the first assertion after the failure, if there was one.
	beforeCleanUp *testLog
}

func (l *testLog) add(line string) {
	message := messageOf(line)
	if irrelevantMessage.MatchString(message) {
		return
	}
	list := &l.changes
	if namespaceMessage.MatchString(message) {
		list = &l.namespaceChanges
	}
	if !changeMessage.MatchString(message) || !list.add(describeChange(message)) {
		l.rest.add(line)
	}
	l.wasPaused = l.wasPaused || line == notePrefix+pausedEvent
}

func (l *testLog) report(hasEnded bool, wasDeleted ownerCheck) string {
	var parts []string
	if hasEnded {
		parts = append(parts, "gc-daemon has ended unexpectedly, so nothing is collected; Stop returns the cause.")
	}
	const did = "during this test, the garbage collector "
	switch {
	case l.changes.count > 0 && l.namespaceChanges.count > 0:
		parts = append(parts, did+"made these changes:"+l.changes.String(), "and these in deleted namespaces:"+l.namespaceChanges.String())
	case l.changes.count > 0:
		parts = append(parts, did+"made these changes:"+l.changes.String())
	case l.namespaceChanges.count > 0:
		parts = append(parts, did+"made changes only in deleted namespaces:"+l.namespaceChanges.String())
	default:
		parts = append(parts, did+"logged no change.")
	}
	if l.wasPaused {
		parts = append(parts, "It was paused for all or part of the test. It catches up when it is resumed, which can be after the failure.")
	} else if !l.hasFailedAssertion {
		causes := l
		if l.beforeCleanUp != nil {
			causes = l.beforeCleanUp
		}
		parts = append(parts, adviceFor(causes.changes.first, wasDeleted)...)
		// Most tests delete a namespace in their clean-up, so any other change is the likelier cause.
		if causes.changes.count == 0 && causes.namespaceChanges.count > 0 {
			parts = append(parts, adviceForNamespaces)
		}
	}
	if len(l.rest.lines) > 0 {
		parts = append(parts, "More from gc-daemon's log:\n  "+strings.Join(withoutRepeats(l.rest.lines), "\n  "))
	}
	return strings.Join(parts, "\n")
}

// withoutRepeats keeps the first line with each message, such as that of a retry, and adds their number.
func withoutRepeats(lines []string) []string {
	counts := map[string]int{}
	for _, line := range lines {
		counts[messageOf(line)]++
	}
	var kept []string
	for _, line := range lines {
		switch message := messageOf(line); {
		case message == "" || counts[message] == 1:
			kept = append(kept, line)
		case counts[message] > 1:
			kept = append(kept, fmt.Sprintf("%s (%d times)", line, counts[message]))
			counts[message] = 0
		}
	}
	return kept
}

// changeList keeps the first changes, and counts all.
type changeList struct {
	first []string
	count int
}

func (l *changeList) add(change string) (isListed bool) {
	if l.count++; l.count <= listedChangesMax {
		l.first = append(l.first, change)
	}
	return l.count <= listedChangesMax
}

func (l *changeList) String() string {
	text := "\n  " + strings.Join(l.first, "\n  ")
	if more := l.count - len(l.first); more > 0 {
		text += fmt.Sprintf("\n  and %d more", more)
	}
	return text
}

func describeChange(message string) string {
	patch := patchMessage.FindStringSubmatch(message)
	if patch == nil {
		return preconditions.ReplaceAllString(message, "")
	}
	object, body := patch[1], patch[2]
	switch {
	case strings.Contains(body, `/metadata/finalizers`):
		return "removed the finalizer foregroundDeletion or orphan from " + object
	case strings.Contains(body, "ownerReferences"):
		return referencesChange + object
	}
	return message
}

// messageOf returns a line of gc-daemon's log without its time, level and target, in either format.
func messageOf(line string) string {
	var object struct{ Msg string }
	if json.Unmarshal([]byte(line), &object) == nil {
		return object.Msg
	}
	if fields := strings.SplitN(line, " ", 4); len(fields) == 4 && strings.HasPrefix(fields[2], "gc_") {
		return fields[3]
	}
	return ""
}
