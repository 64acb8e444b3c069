package gctest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// fakeJournal serves the pages of a gc-daemon, to test states that a real one has only for a moment.
type fakeJournal struct {
	mutex sync.Mutex
	// The oldest first.
	entries []journalEntry
	// Called before each answer.
	onRead func(request *http.Request)
	isBusy bool
}

var journalStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func (j *fakeJournal) add(action, answer string, o *object) *journalEntry {
	entry := journalEntry{
		Resource: o.resource.Resource, Namespace: o.Namespace, Name: o.Name, UID: o.UID, Action: action, Answer: answer,
		Time: journalStart.Add(time.Duration(len(j.entries)+1) * time.Millisecond),
	}
	for _, reference := range o.OwnerReferences {
		entry.Owners = append(entry.Owners, journalOwner{reference, "absent"})
	}
	j.entries = append(j.entries, entry)
	return &j.entries[len(j.entries)-1]
}

func (j *fakeJournal) observe(o *object) {
	j.add("observedDeletion", "", o).Gone = "yes"
}

func (j *fakeJournal) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	j.mutex.Lock()
	defer j.mutex.Unlock()
	if j.onRead != nil {
		j.onRead(request)
	}
	fits := func(key, value string) bool { return request.FormValue(key) == "" || request.FormValue(key) == value }
	page, record, isListed := []journalEntry{}, deletions{StartedAt: journalStart, CompleteSince: journalStart}, uidSet{}
	for i := len(j.entries) - 1; i >= 0; i-- {
		it := j.entries[i]
		if fits("uid", string(it.UID)) && fits("resource", it.Resource) && len(page) < journalPageSize {
			page = append(page, it)
		}
		// Only the newest entry of an object counts, and only if it is confirmed.
		if !isListed[it.UID] && fits("type", it.Resource) && (it.Answer == accepted || it.Gone != "") {
			record.Objects = append(record.Objects, deletedObject{Resource: it.Resource, Namespace: it.Namespace, Name: it.Name, UID: it.UID})
		}
		isListed[it.UID] = true
	}
	var status daemonStatus
	if j.isBusy {
		status.Queues = []queueStatus{{Name: deleteQueue, Processing: 1, LongestSeconds: 3600}}
	}
	_ = json.NewEncoder(w).Encode(map[string]any{journalPath: page, deletedPath: record, statusPath: status}[request.URL.Path])
}

// collectorAt returns a Collector whose gc-daemon is a handler.
func collectorAt(t *testing.T, pages http.Handler) *Collector {
	server := httptest.NewServer(pages)
	t.Cleanup(server.Close)
	p := &process{started: make(chan struct{}), address: server.Listener.Addr().String()}
	close(p.started)
	return &Collector{process: p, starts: 1}
}

// story is a test with an owner and a child in the namespace shop, and a Secret in default that refers to the child.
type story struct {
	*fakeJournal
	check                *check
	owner, child, secret *object
}

func newStory(t *testing.T) story {
	s := story{fakeJournal: &fakeJournal{}, owner: newObject("ConfigMap", "owner"), child: newObject("ConfigMap", "child")}
	s.child.UID = "00000000-0000-4000-8000-000000000001"
	s.secret = newObject("Secret", "copy").ownedBy(s.child)
	s.secret.Namespace = "default"
	s.check = &check{Assertions: Assertions{collector: collectorAt(t, s.fakeJournal)}}
	s.mark(t)
	return s
}

func (s story) mark(t *testing.T, namespaces ...string) {
	end, err := s.check.collector.journal().end()
	if err != nil {
		t.Fatal(err)
	}
	s.check.mark = &mark{existing: newSnapshot(testCatalog, nil, nil), position: end, namespaces: namespaces}
}

// expect checks the findings for a snapshot with the owner and the given objects. An empty text means none.
func (s story) expect(t *testing.T, want string, objects ...*object) {
	t.Helper()
	before := newSnapshot(testCatalog, append(objects, s.owner), nil)
	past, filter := newHistory(), newLeakFilter(before, s.owner, s.check.mark, nil)
	past.addSnapshot(before)
	if err := s.check.completeHistory(past, filter, false); err != nil {
		t.Fatal(err)
	}
	wrong, _ := wrongReferences(past, filter)
	if got := wrong.text("", nil); !strings.Contains(got, want) || want == "" && got != "" || len(wrong) > 1 {
		t.Errorf("want %q, got:%s", want, got)
	}
}

const inAnotherNamespace = "secret/copy -n default\n  Cause   its owner configmap/child -n shop is in another namespace"

func TestWrongReferenceCountsInEachStateOfItsDeletion(t *testing.T) {
	for name, answers := range map[string][]string{"in flight": {""}, "done": {accepted}, "repeated": {accepted, "not found"}} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t)
			for _, answer := range answers {
				s.add("delete", answer, s.secret)
			}
			s.expect(t, inAnotherNamespace+", so the owner counts as deleted"+string(objectDeleted), s.child)
			s.observe(s.secret)
			s.expect(t, inAnotherNamespace, s.child)
		})
	}
	t.Run("not begun", func(t *testing.T) {
		s := newStory(t)
		s.mark(t, "shop")
		s.expect(t, inAnotherNamespace, s.child, s.secret)
	})
}

// bury adds more than a page of correct deletions of Secrets.
func (s story) bury() {
	for i := 0; i < journalPageSize; i++ {
		s.add("delete", accepted, newObject("Secret", fmt.Sprint(i)).ownedBy(s.owner))
	}
}

func TestLongJournalWaitsForARequestInFlight(t *testing.T) {
	s := newStory(t)
	s.add("delete", "", s.secret)
	s.bury()
	s.entries[1].Gone, s.isBusy = "yes", true
	reads := 0
	s.onRead = func(request *http.Request) {
		if request.URL.Path == statusPath {
			if reads++; reads == 3 {
				s.entries[0].Answer, s.isBusy = accepted, false
			}
		}
	}
	s.expect(t, inAnotherNamespace, s.child)
}

func TestLongJournalWaitsForTheWatchAfterARepeatedDelete(t *testing.T) {
	s := newStory(t)
	s.add("delete", accepted, s.secret)
	s.add("delete", "not found", s.secret)
	s.bury()
	reads := 0
	s.onRead = func(request *http.Request) {
		if request.FormValue("uid") == string(s.entries[2].UID) {
			if reads++; reads == 3 {
				s.observe(s.secret)
				s.entries[2].Gone = "yes"
			}
		}
	}
	s.expect(t, inAnotherNamespace, s.child)
}

func TestOwnerWhoseDeletionArrivesLateIsAwaited(t *testing.T) {
	for namespace, want := range map[string]string{"default": inAnotherNamespace, "shop": ""} {
		s := newStory(t)
		s.mark(t, "shop")
		s.secret.Namespace = namespace
		s.add("delete", accepted, s.secret)
		reads := 0
		s.onRead = func(request *http.Request) {
			if request.FormValue("uid") == string(s.child.UID) {
				if reads++; reads == 3 {
					s.observe(s.child)
				}
			}
		}
		s.expect(t, want)
	}
}

func TestMadeUpOwnerCountsOnlyInsideOfTheMark(t *testing.T) {
	s := newStory(t)
	s.secret.OwnerReferences[0].UID = types.UID("1234")
	s.add("delete", accepted, s.secret)
	s.expect(t, "its owner configmap/child -n default does not exist")
	s.check.mark.namespaces = []string{"shop"}
	s.expect(t, "")
	s.mark(t)
	s.expect(t, "")
}

func TestRestartSinceTheMarkIsNoted(t *testing.T) {
	s := newStory(t)
	s.check.collector.starts = 2
	if s.expect(t, ""); len(s.check.notes) > 0 {
		t.Errorf("a restart before the mark is noted: %v", s.check.notes)
	}
	s.check.mark.position.time = journalStart.Add(-time.Second)
	if s.expect(t, ""); !hasEntry(s.check.notes, incompleteJournal) {
		t.Errorf("got the notes %v", s.check.notes)
	}
}
