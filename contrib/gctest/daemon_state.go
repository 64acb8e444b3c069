package gctest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const statusPath = "/status"

var (
	errNotRunning = errors.New("gc-daemon does not run")
	errNoPage     = errors.New("it has no such page")
)

// daemonState has what an explanation needs to know about gc-daemon.
type daemonState struct {
	isPaused, isRunning bool
	covers              func(namespace string) bool
	runs                func(controller string) bool
	status              daemonStatus
	// The former owner of each object that a deletion with the policy Orphan has left behind.
	orphanedBy map[types.UID]metav1.OwnerReference
	// The error of each object whose last request has failed.
	lastError map[types.UID]string
	// The objects without an owner that have the kind and the name of a deleted one.
	cameBack uidSet
}

// daemonStatus is a part of the page /status.
type daemonStatus struct {
	DryRun                                                            bool
	NotReady                                                          string
	FailingKinds, FailingObjects, WaitingOrphanedOwners, HeldCascades statusList
	Queues                                                            []queueStatus
}

type queueStatus struct {
	Name           string
	Processing     int
	LongestSeconds float64
}

type statusList struct {
	Items []struct{ Name, Message string }
}

func (c *Collector) readPage(path string, query url.Values, page any) error {
	p := c.runningProcess()
	if p == nil {
		return errNotRunning
	}
	client := http.Client{Timeout: requestTimeout}
	response, err := p.get(&client, path+"?"+query.Encode())
	if err != nil {
		return fmt.Errorf("cannot read %s of gc-daemon: %w", path, err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return fmt.Errorf("cannot read %s of gc-daemon: %w", path, errNoPage)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("cannot read %s of gc-daemon: %s", path, response.Status)
	}
	if err := json.NewDecoder(response.Body).Decode(page); err != nil {
		return fmt.Errorf("cannot read %s of gc-daemon: %w", path, err)
	}
	return nil
}

// state asks gc-daemon about the objects that are left, and the terminating ones, which may hold them. If it does not
// answer, the explanation has fewer details.
func (c *Collector) state(now *snapshot, left []*object) daemonState {
	address, _ := c.daemonAddress()
	state := daemonState{
		isPaused: c.isPaused(), isRunning: address != "", covers: c.covers, runs: c.runs,
		orphanedBy: map[types.UID]metav1.OwnerReference{}, lastError: map[types.UID]string{}, cameBack: uidSet{},
	}
	if c.readPage(statusPath, url.Values{"format": {"json"}}, &state.status) != nil {
		return state
	}
	for _, o := range append(now.filter((*object).isTerminating), left...) {
		entries, _ := c.journal().entriesOf(o.UID)
		lastAnswer := ""
		for _, entry := range entries {
			if entry.Reason == "orphaned" && len(entry.Owners) > 0 {
				state.orphanedBy[o.UID] = entry.Owners[0].OwnerReference
			}
			if lastAnswer == "" {
				lastAnswer = entry.Answer
			}
		}
		if lastAnswer != accepted {
			state.lastError[o.UID] = lastAnswer
		}
	}
	for _, o := range left {
		if len(o.OwnerReferences) == 0 {
			state.cameBack[o.UID] = c.journal().hasDeletedNamesake(o)
		}
	}
	return state
}
