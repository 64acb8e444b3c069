package gctest

import (
	"bytes"
	"reflect"
	"strings"
	"sync"
)

const (
	// How much of gc-daemon's log is kept.
	logBytesMax = 16 << 10
	// The beginning of the lines that gctest adds to the log.
	notePrefix = "gctest: "
)

// daemonLog receives the log of all processes of one Collector.
type daemonLog struct {
	mutex       sync.Mutex
	partialLine []byte
	tail        logTail
	// The tests that are running and have called LogOnFailure.
	tests map[*testLog]bool
}

func (l *daemonLog) Write(p []byte) (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	lines := bytes.Split(append(l.partialLine, p...), []byte("\n"))
	l.partialLine = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		l.add(string(line))
	}
	return len(p), nil
}

// note adds a line of gctest, unless the event is empty. No process may be running.
func (l *daemonLog) note(event string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if len(l.partialLine) > 0 {
		l.add(string(l.partialLine))
		l.partialLine = nil
	}
	if event != "" {
		l.add(notePrefix + event)
	}
}

func (l *daemonLog) noteFailedAssertion(t TB) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, test := range l.logsOf(t) {
		test.hasFailedAssertion = true
	}
}

// noteCollectedOwner is for an AssertCollectedWith that has passed before any failure of the test.
func (l *daemonLog) noteCollectedOwner(t TB) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, test := range l.logsOf(t) {
		test.hasCollectedOwner = true
	}
}

// noteCleanUp is for an assertion after a failure. Its changes cannot have caused the failure.
func (l *daemonLog) noteCleanUp(t TB) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, test := range l.logsOf(t) {
		test.beginCleanUp()
	}
}

func (l *daemonLog) noteCleanUpOf(test *testLog) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	// The report of a detached test is written without the mutex.
	if l.tests[test] {
		test.beginCleanUp()
	}
}

// logsOf returns the logs of this test, and not those of parallel ones. It returns all if t has none of its own, because
// it may be a subtest, and each call of GinkgoT() returns another value.
func (l *daemonLog) logsOf(t TB) []*testLog {
	var own, all []*testLog
	for test := range l.tests {
		all = append(all, test)
		if reflect.ValueOf(t).Comparable() && test.t == t {
			own = append(own, test)
		}
	}
	if len(own) > 0 {
		return own
	}
	return all
}

func (l *daemonLog) add(line string) {
	l.tail.add(line)
	for test := range l.tests {
		test.add(line)
	}
}

// attach copies all further lines to test, until detach is called.
func (l *daemonLog) attach(test *testLog, includesEarlierLines bool) (detach func()) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if includesEarlierLines {
		for _, line := range l.tail.lines {
			test.add(line)
		}
	}
	if l.tests == nil {
		l.tests = map[*testLog]bool{}
	}
	l.tests[test] = true
	return func() {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		delete(l.tests, test)
	}
}

func (l *daemonLog) String() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return strings.TrimSpace(strings.Join(l.tail.lines, "\n") + "\n" + string(l.partialLine))
}

// logTail keeps the last lines that fit into logBytesMax.
type logTail struct {
	lines []string
	size  int
}

func (t *logTail) add(line string) {
	t.lines, t.size = append(t.lines, line), t.size+len(line)+1
	for t.size > logBytesMax && len(t.lines) > 1 {
		t.lines, t.size = t.lines[1:], t.size-len(t.lines[0])-1
	}
}
