package gctest

import (
	"bytes"
	"sync"
)

// How much of gc-daemon's log is kept.
const logBytesMax = 16 << 10

// daemonLog keeps the end of the log of all processes of one Collector.
type daemonLog struct {
	mutex sync.Mutex
	bytes []byte
}

func (l *daemonLog) Write(p []byte) (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.bytes = append(l.bytes, p...)
	if excess := len(l.bytes) - logBytesMax; excess > 0 {
		// Removes whole lines.
		line := bytes.IndexByte(l.bytes[excess:], '\n') + 1
		l.bytes = append([]byte(nil), l.bytes[excess+line:]...)
	}
	return len(p), nil
}

// note adds a line of gctest, unless the event is empty.
func (l *daemonLog) note(event string) {
	if event != "" {
		_, _ = l.Write([]byte("gctest: " + event + "\n"))
	}
}

func (l *daemonLog) String() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return string(bytes.TrimSpace(l.bytes))
}
