package gctest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

var errNotRunning = errors.New("gc-daemon does not run")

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
}

// daemonStatus is a part of the page /status.
type daemonStatus struct {
	DryRun                                                            bool
	NotReady                                                          string
	FailingKinds, FailingObjects, WaitingOrphanedOwners, HeldCascades statusList
}

type statusList struct {
	Items []struct{ Name, Message string }
}

// journalEntry is an element of the page /debug/journal.
type journalEntry struct {
	Action, Reason, Answer string
	Time                   time.Time
	Owners                 []struct {
		metav1.OwnerReference
		State string
	}
}

// deletions is the page /debug/journal/deleted.
type deletions struct {
	StartedAt, CompleteSince time.Time
	Objects                  []deletedObject
	Continue                 string
}

type deletedObject struct {
	APIVersion, Kind, Namespace, Name, Reason string
	UID                                       types.UID
}

func (c *Collector) readPage(path string, query url.Values, page any) error {
	address, _ := c.daemonAddress()
	if address == "" {
		return errNotRunning
	}
	client := http.Client{Timeout: requestTimeout}
	response, err := client.Get("http://" + address + path + "?" + query.Encode())
	if err != nil {
		return fmt.Errorf("cannot read %s of gc-daemon: %w", path, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("cannot read %s of gc-daemon: %s; is gc-daemon older than gctest?", path, response.Status)
	}
	if err := json.NewDecoder(response.Body).Decode(page); err != nil {
		return fmt.Errorf("cannot read %s of gc-daemon: %w", path, err)
	}
	return nil
}

// journalOf returns the entries about an object, the newest first.
func (c *Collector) journalOf(uid types.UID) ([]journalEntry, error) {
	var entries []journalEntry
	err := c.readPage("/debug/journal", url.Values{"uid": {string(uid)}}, &entries)
	return entries, err
}

func (c *Collector) deletedSince(since time.Time, query url.Values) (deletions, error) {
	var all deletions
	query.Set("since", since.UTC().Format(time.RFC3339Nano))
	query.Set("limit", "8000")
	for {
		var page deletions
		if err := c.readPage("/debug/journal/deleted", query, &page); err != nil {
			return all, err
		}
		page.Objects = append(all.Objects, page.Objects...)
		if all = page; page.Continue == "" {
			return all, nil
		}
		query.Set("continue", page.Continue)
	}
}

// state asks gc-daemon about the objects that are left, and the terminating ones, which may hold them. If it does not
// answer, the explanation has fewer details.
func (c *Collector) state(now *snapshot, left []*object) daemonState {
	address, _ := c.daemonAddress()
	state := daemonState{
		isPaused: c.isPaused(), isRunning: address != "", covers: c.covers, runs: c.runs,
		orphanedBy: map[types.UID]metav1.OwnerReference{}, lastError: map[types.UID]string{},
	}
	if c.readPage("/status", url.Values{"format": {"json"}}, &state.status) != nil {
		return state
	}
	for _, o := range append(now.filter((*object).isTerminating), left...) {
		entries, _ := c.journalOf(o.UID)
		lastAnswer := ""
		for _, entry := range entries {
			if entry.Reason == "orphaned" && len(entry.Owners) > 0 {
				state.orphanedBy[o.UID] = entry.Owners[0].OwnerReference
			}
			if lastAnswer == "" {
				lastAnswer = entry.Answer
			}
		}
		if lastAnswer != "accepted" {
			state.lastError[o.UID] = lastAnswer
		}
	}
	return state
}
