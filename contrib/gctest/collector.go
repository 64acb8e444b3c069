package gctest

import (
	"errors"
	"sync"

	"k8s.io/client-go/rest"
)

const pausedEvent = "paused"

// Collector is a running gc-daemon. Its methods may be called from several goroutines.
type Collector struct {
	config   *rest.Config
	settings settings
	launcher launcher
	log      daemonLog
	notFound notFoundHistory
	// Ends the monitoring of the API server, and waits for that.
	stopMonitor func()

	mutex sync.Mutex
	// gc-daemon runs unless one of these three prevents it.
	pauses       int
	isServerDown bool
	isStopped    bool
	// Nil while gc-daemon does not run.
	process *process
	starts  int
	// The first error of any process, for Stop.
	failure error
}

// Pause stops the collector until [Collector.Resume], for tests that assume that there is no garbage collector. After it
// returns, gc-daemon sends no more requests. It affects all tests that use this API server at the same time.
//
// Pauses are counted: the collector continues when each Pause has had its Resume.
func (c *Collector) Pause() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.pauses++
	return c.startOrStop(pausedEvent)
}

// Resume ends one [Collector.Pause]. After the last one, it returns when gc-daemon is ready again. gc-daemon then catches
// up: it deletes the objects whose owners were deleted during the pause. After [Collector.Stop], nothing starts again.
func (c *Collector) Resume() error {
	c.mutex.Lock()
	if c.pauses == 0 {
		c.mutex.Unlock()
		return errors.New("Resume was called more often than Pause")
	}
	c.pauses--
	c.mutex.Unlock()
	return c.startAndWait("resumed")
}

// PauseDuring pauses the collector until the end of a test or a Ginkgo spec.
func (c *Collector) PauseDuring(t TB) {
	t.Helper()
	err := c.Pause()
	t.Cleanup(func() {
		t.Helper()
		if err := c.Resume(); err != nil {
			t.Errorf("gctest: %v", err)
		}
	})
	if err != nil {
		t.Fatalf("gctest: %v", err)
	}
}

// Stop stops gc-daemon and waits until it has ended. It returns an error if gc-daemon had ended unexpectedly. Further
// calls return the same result.
func (c *Collector) Stop() error {
	c.stopMonitor()
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.isStopped = true
	_ = c.startOrStop("")
	return c.failure
}

// Log returns the last lines of gc-daemon's log, also from before a pause.
func (c *Collector) Log() string {
	return c.log.String()
}

// setServerDown closes the watches of gc-daemon when the API server stops, because kube-apiserver waits for them.
func (c *Collector) setServerDown(isDown bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.isServerDown = isDown
	event := "started again, because the API server is back"
	if isDown {
		event = "stopped, because the API server refuses connections"
	}
	// Stop reports the error.
	_ = c.startOrStop(event)
}

// startAndWait starts gc-daemon if it should run, and waits until it is ready. It waits without the mutex, so that
// gc-daemon can be stopped meanwhile.
func (c *Collector) startAndWait(event string) error {
	c.mutex.Lock()
	err := c.startOrStop(event)
	process := c.process
	c.mutex.Unlock()
	if err != nil || process == nil {
		return err
	}
	<-process.started
	return process.startErr
}

// startOrStop makes the process match the state, and logs the event if that changes anything. It needs the mutex.
func (c *Collector) startOrStop(event string) (err error) {
	shouldRun := c.pauses == 0 && !c.isServerDown && !c.isStopped
	switch {
	case shouldRun && c.process == nil:
		c.log.note(event)
		c.starts++
		c.process, err = c.launcher.start()
	case !shouldRun && c.process != nil:
		err = c.process.stop()
		c.process = nil
		c.log.note(event)
	}
	if c.failure == nil {
		c.failure = err
	}
	return err
}

// daemonAddress returns where gc-daemon serves its pages, or "" if it does not run or is not ready. isFirstRun is false
// after a restart, which loses the journal.
func (c *Collector) daemonAddress() (address string, isFirstRun bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.process.isServing() {
		address = c.process.address
	}
	return address, c.starts == 1
}

// runningProcess returns nil if gc-daemon does not run or is not ready.
func (c *Collector) runningProcess() *process {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if !c.process.isServing() {
		return nil
	}
	return c.process
}

func (c *Collector) endedUnexpectedly() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.process != nil && isClosed(c.process.ended)
}

func (c *Collector) isPaused() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.pauses > 0
}

// covers tells whether gc-daemon may change objects in a namespace. The empty name stands for cluster-scoped objects.
func (c *Collector) covers(namespace string) bool {
	return c.settings.covers(namespace)
}

// runs tells whether the controller with this current name is turned on.
func (c *Collector) runs(controller string) bool {
	return c.settings.runs(controller)
}
