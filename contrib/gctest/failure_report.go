package gctest

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// This file collects the log of one test, and writes its report. It does no I/O.

const (
	// How many changes each part of a report lists.
	listedChangesMax = 15
	// How many changes of a test are kept. A report looks up the owners of each in the journal.
	keptChangesMax = 2000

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
	// The Events in deleted namespaces.
	irrelevantMessage = regexp.MustCompile(`^deleted events(\.events\.k8s\.io)? .*: its namespace is being deleted`)
)

// testLog is the log of gc-daemon during one test.
type testLog struct {
	t TB
	// Empty for all.
	namespaces []string
	changes    []change
	// The number of changes beyond keptChangesMax.
	dropped int
	// The other lines that can explain a failure.
	problems  logTail
	wasPaused bool
	// Then the test expects a garbage collector, and the assertion has given its own advice.
	hasFailedAssertion bool
	// Then the owner is gone, which a clean-up may not expect.
	hasCollectedOwner bool
	// Zero if the beginning of the clean-up is unknown.
	cleanUpAt time.Time
}

type change struct {
	text string
	time time.Time
}

// reportSources has what a report needs besides the log.
type reportSources struct {
	hasEnded   bool
	wasDeleted ownerCheck
	// Whether a DELETE of the test may have failed with NotFound, by resource.
	mayHaveMissed func(resource string) bool
	// Whether the test may have tried to create an object in a deleted namespace.
	mayHaveLackedNamespace bool
}

func (l *testLog) add(text string) {
	line := parseLine(text)
	l.wasPaused = l.wasPaused || text == notePrefix+pausedEvent
	switch {
	case irrelevantMessage.MatchString(line.Message), line.isAboutOthers(l.namespaces):
	case !changeMessage.MatchString(line.Message):
		if line.canExplainFailure() {
			l.problems.add(text)
		}
	case len(l.changes) < keptChangesMax:
		l.changes = append(l.changes, change{describeChange(line.Message), line.Time})
	default:
		l.dropped++
	}
}

func (l *testLog) beginCleanUp() {
	if l.cleanUpAt.IsZero() {
		l.cleanUpAt = time.Now()
	}
}

// sortedChanges has the changes of a test, from the likeliest cause of a failure to the least likely.
type sortedChanges struct {
	forUnseenOwners, others, inDeletedNamespaces, inCleanUp []string
}

func (l *testLog) sortChanges(wasDeleted ownerCheck) sortedChanges {
	var sorted sortedChanges
	for _, it := range l.changes {
		switch {
		case hasUnseenOwner(it.text, wasDeleted):
			sorted.forUnseenOwners = append(sorted.forUnseenOwners, it.text)
		case !l.cleanUpAt.IsZero() && it.time.After(l.cleanUpAt):
			sorted.inCleanUp = append(sorted.inCleanUp, it.text)
		case namespaceMessage.MatchString(it.text):
			sorted.inDeletedNamespaces = append(sorted.inDeletedNamespaces, it.text)
		default:
			sorted.others = append(sorted.others, it.text)
		}
	}
	return sorted
}

func (l *testLog) report(sources reportSources) string {
	var parts []string
	if sources.hasEnded {
		parts = append(parts, "gc-daemon has ended unexpectedly, so nothing is collected; Stop returns the cause.")
	}
	sorted := l.sortChanges(sources.wasDeleted)
	causes := append(sorted.forUnseenOwners, sorted.others...)
	parts = append(parts, listChanges(causes, sorted.inDeletedNamespaces, sorted.inCleanUp))
	if l.dropped > 0 {
		parts = append(parts, fmt.Sprintf("It made %d later changes, which this report does not cover.", l.dropped))
	}
	if l.wasPaused {
		parts = append(parts, "It was paused for all or part of the test. It catches up when it is resumed, which can be after the failure.")
	} else if !l.hasFailedAssertion {
		parts = append(parts, adviceFor(causes, sources.wasDeleted)...)
		if l.hasCollectedOwner {
			parts = append(parts, adviceForCollectedOwner)
		}
		// The clean-up itself can be what has failed.
		if mayHaveDeletedTwice(append(causes, sorted.inCleanUp...), sources) {
			parts = append(parts, adviceForDependents)
		}
		// Most tests delete a namespace in their clean-up, so any other change is the likelier cause.
		if len(causes) == 0 && len(sorted.inDeletedNamespaces) > 0 && sources.mayHaveLackedNamespace {
			parts = append(parts, adviceForNamespaces)
		}
	}
	if len(l.problems.lines) > 0 {
		parts = append(parts, "More from gc-daemon's log:\n  "+strings.Join(withoutRepeats(l.problems.lines), "\n  "))
	}
	return strings.Join(parts, "\n")
}

func listChanges(causes, inDeletedNamespaces, inCleanUp []string) string {
	text := "during this test, the garbage collector "
	switch {
	case len(causes) > 0 && len(inDeletedNamespaces) > 0:
		text += "made these changes:" + indentedList(causes) + "\nand these in deleted namespaces:" + indentedList(inDeletedNamespaces)
	case len(causes) > 0:
		text += "made these changes:" + indentedList(causes)
	case len(inDeletedNamespaces) > 0:
		text += "made changes only in deleted namespaces:" + indentedList(inDeletedNamespaces)
	case len(inCleanUp) > 0:
		return text + "made changes only in the clean-up:" + indentedList(inCleanUp)
	default:
		return text + "logged no change."
	}
	if len(inCleanUp) > 0 {
		text += "\nand these in the clean-up:" + indentedList(inCleanUp)
	}
	return text
}

// indentedList names each change once. An operator can create an object with a wrong reference again and again.
func indentedList(changes []string) string {
	counts := map[string]int{}
	var distinct []string
	for _, change := range changes {
		if counts[change]++; counts[change] == 1 {
			distinct = append(distinct, change)
		}
	}
	var text string
	for i, change := range distinct {
		if i == listedChangesMax {
			return text + fmt.Sprintf("\n  and %d more", len(distinct)-i)
		}
		text += "\n  " + change
		if counts[change] > 1 {
			text += fmt.Sprintf(" (%d times)", counts[change])
		}
	}
	return text
}

// withoutRepeats keeps the first line with each message, such as that of a retry, and adds their number.
func withoutRepeats(lines []string) []string {
	counts := map[string]int{}
	for _, line := range lines {
		counts[parseLine(line).Message]++
	}
	var kept []string
	for _, line := range lines {
		switch message := parseLine(line).Message; {
		case message == "" || counts[message] == 1:
			kept = append(kept, line)
		case counts[message] > 1:
			kept = append(kept, fmt.Sprintf("%s (%d times)", line, counts[message]))
			counts[message] = 0
		}
	}
	return kept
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
