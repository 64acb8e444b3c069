package gctest

import (
	"errors"
	"net/url"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// This file reads gc-daemon's journal.
//
// /debug/journal has each request before it is sent, so it has every change by gc-daemon that the API server shows.
// /debug/journal/deleted has no such guarantee. It lacks an object until an answer or a watch confirms the deletion, and
// its reason is "unknown" if somebody else was faster.

const (
	journalPath = "/debug/journal"
	deletedPath = "/debug/journal/deleted"
	// The most entries that /debug/journal returns.
	journalPageSize = 100
	// How long a watch of gc-daemon may lag behind the API server.
	journalLag = 5 * time.Second
	// The queue of the objects whose owners gc-daemon checks.
	deleteQueue = "garbage_collector_attempt_to_delete"
	// The answer to a request that has succeeded.
	accepted = "accepted"
)

// journalEntry is an element of the page /debug/journal.
type journalEntry struct {
	Resource, Namespace, Name string
	UID                       types.UID
	Action, Reason            string
	// Empty while the request is in flight.
	Answer string
	// Empty until a watch has shown that the object is gone.
	Gone   string
	Time   time.Time
	Owners []journalOwner
	// The deletions that have led to this entry.
	Causes []deletedObject
}

type journalOwner struct {
	metav1.OwnerReference
	State string
}

func (e journalEntry) isRequest() bool {
	return e.Action != "observedDeletion"
}

// deletions is the page /debug/journal/deleted.
type deletions struct {
	StartedAt, CompleteSince time.Time
	Objects                  []deletedObject
	Continue                 string
}

type deletedObject struct {
	Resource, Kind, Namespace, Name string
	UID                             types.UID
}

// position is a point in the journal.
type position struct {
	time time.Time
	// Times have whole milliseconds. These objects have an entry with this time, but before the position.
	earlier uidSet
}

func (p position) precedes(entry journalEntry) bool {
	return entry.Time.After(p.time) || entry.Time.Equal(p.time) && !p.earlier[entry.UID]
}

// journal reads the pages of gc-daemon.
type journal struct {
	read func(path string, query url.Values, page any) error
}

func (c *Collector) journal() journal {
	return journal{c.readPage}
}

// entries returns one page, the newest entry first.
func (j journal) entries(query url.Values) (entries []journalEntry, err error) {
	err = j.read(journalPath, query, &entries)
	return entries, err
}

func (j journal) entriesOf(uid types.UID) ([]journalEntry, error) {
	return j.entries(url.Values{"uid": {string(uid)}})
}

// waitForEntriesOf allows for a watch that is behind: an owner's deletion can reach the journal after those of its dependents.
func (j journal) waitForEntriesOf(uid types.UID, deadline time.Time) ([]journalEntry, error) {
	for ; ; time.Sleep(checkInterval) {
		if entries, err := j.entriesOf(uid); err != nil || len(entries) > 0 || time.Now().After(deadline) {
			return entries, err
		}
	}
}

func (j journal) deletedSince(since time.Time, query url.Values) (deletions, error) {
	var all deletions
	query.Set("since", since.UTC().Format(time.RFC3339Nano))
	query.Set("limit", "8000")
	for {
		var page deletions
		if err := j.read(deletedPath, query, &page); err != nil {
			return all, err
		}
		page.Objects = append(all.Objects, page.Objects...)
		if all = page; page.Continue == "" {
			return all, nil
		}
		query.Set("continue", page.Continue)
	}
}

// hasDeletedNamesake tells whether the journal has the deletion of another object with this kind, namespace and name.
func (j journal) hasDeletedNamesake(o *object) bool {
	query := url.Values{"type": {o.resource.GroupResource().String()}, "name": {o.Name}}
	// After an error, an explanation only lacks this detail.
	record, _ := j.deletedSince(time.Unix(0, 0), query)
	for _, it := range record.Objects {
		if it.Namespace == o.Namespace && it.Name == o.Name && it.UID != o.UID {
			return true
		}
	}
	return false
}

// period returns the times that the journal covers, without objects.
func (j journal) period() (record deletions, err error) {
	err = j.read(deletedPath, url.Values{"since": {"0"}, "limit": {"0"}}, &record)
	return record, err
}

// end returns the position after the newest entry. It uses the journal's times, which differ slightly from the test's.
func (j journal) end() (position, error) {
	record, err := j.period()
	var entries []journalEntry
	if err == nil {
		entries, err = j.entries(nil)
	}
	if errors.Is(err, errNotRunning) {
		return position{time: time.Now()}, nil
	}
	end := position{record.StartedAt, uidSet{}}
	for _, entry := range entries {
		if entry.Time.After(end.time) {
			end = position{entry.Time, uidSet{}}
		}
		if entry.Time.Equal(end.time) {
			end.earlier[entry.UID] = true
		}
	}
	return end, err
}

// requestsSince returns the requests of gc-daemon after a position, some of them twice. The snapshot has the objects that
// have existed meanwhile, as far as the test has seen them.
func (j journal) requestsSince(start position, seen *snapshot) ([]journalEntry, error) {
	entries, err := j.entries(nil)
	if err == nil && isCutOff(entries, start) {
		entries, err = j.entriesByResource(start, seen)
	}
	var requests []journalEntry
	for _, entry := range entries {
		if entry.isRequest() && start.precedes(entry) {
			requests = append(requests, entry)
		}
	}
	return requests, err
}

// isCutOff tells whether a page may lack entries after the position. Only requests are in the order of their times.
func isCutOff(page []journalEntry, start position) bool {
	for _, entry := range page {
		if entry.isRequest() && entry.Time.Before(start.time) {
			return false
		}
	}
	return len(page) >= journalPageSize
}

// entriesByResource reads a journal that is too long for one page. If a resource has too many entries too, it asks for
// each object.
func (j journal) entriesByResource(start position, seen *snapshot) ([]journalEntry, error) {
	if err := j.waitForRequests(); err != nil {
		return nil, err
	}
	record, err := j.deletedSince(start.time, url.Values{})
	if err != nil {
		return nil, err
	}
	resources := map[string]bool{}
	for _, it := range seen.catalog.resources {
		resources[it.GroupResource().String()] = true
	}
	for _, it := range record.Objects {
		resources[it.Resource] = true
	}
	var all []journalEntry
	for resource := range resources {
		entries, err := j.entries(url.Values{"resource": {resource}})
		if err != nil {
			return nil, err
		}
		if all = append(all, entries...); !isCutOff(entries, start) {
			continue
		}
		if err := j.waitForWatch(entries); err != nil {
			return nil, err
		}
		if entries, err = j.entriesByObject(resource, start, seen); err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}

func (j journal) entriesByObject(resource string, start position, seen *snapshot) ([]journalEntry, error) {
	record, err := j.deletedSince(start.time, url.Values{"type": {resource}})
	if err != nil {
		return nil, err
	}
	uids := uidSet{}
	for _, it := range record.Objects {
		uids[it.UID] = true
	}
	for _, o := range seen.objects {
		if o.resource.GroupResource().String() == resource {
			uids[o.UID] = true
		}
	}
	var all []journalEntry
	for uid := range uids {
		entries, err := j.entriesOf(uid)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}

// waitForRequests returns when gc-daemon has finished the objects whose owners it is checking now.
func (j journal) waitForRequests() error {
	for began := time.Now(); time.Since(began) < requestTimeout; time.Sleep(checkInterval) {
		waited, isBusy := time.Since(began), false
		var status daemonStatus
		if err := j.read(statusPath, url.Values{"format": {"json"}}, &status); err != nil {
			return err
		}
		for _, queue := range status.Queues {
			isBusy = isBusy || queue.Name == deleteQueue && queue.Processing > 0 && queue.LongestSeconds >= waited.Seconds()
		}
		if !isBusy {
			return nil
		}
	}
	return errors.New("cannot tell what gc-daemon has deleted, because the API server has not answered one of its requests")
}

// waitForWatch returns when the watch of a resource has shown one of the deletions on a page, and so all before the page.
// Objects with finalizers may never go, so the end of journalLag is no error.
func (j journal) waitForWatch(page []journalEntry) error {
	var uid types.UID
	for _, entry := range page {
		if entry.Action == "delete" && entry.Answer == accepted {
			if uid = entry.UID; entry.Gone != "" {
				return nil
			}
		}
	}
	for began := time.Now(); uid != "" && time.Since(began) < journalLag; time.Sleep(checkInterval) {
		if entries, err := j.entriesOf(uid); err != nil || len(entries) == 0 || entries[0].Gone != "" {
			return err
		}
	}
	return nil
}
