package gctest

import (
	"fmt"
	"net/url"
	"sort"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// collectedObject is an object that gc-daemon has deleted. Its references are those to the owners that counted as absent.
type collectedObject struct {
	*object
	time time.Time
}

// collectedSince reads the journal. It omits the members of the family that are in the snapshot.
func (c *check) collectedSince(since time.Time, s *snapshot, family uidSet) ([]collectedObject, error) {
	record, err := c.collector.deletedSince(since, url.Values{})
	if err != nil {
		return nil, err
	}
	var collected []collectedObject
	for _, it := range record.Objects {
		resource := s.catalog.find(schema.FromAPIVersionAndKind(it.APIVersion, it.Kind).GroupKind())
		if it.Reason != "owners" || resource == nil || s.byUID[it.UID] != nil && family[it.UID] {
			continue
		}
		entries, err := c.collector.journalOf(it.UID)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if entry.Action != "delete" {
				continue
			}
			o := &object{resource: resource, ObjectMeta: metav1.ObjectMeta{Namespace: it.Namespace, Name: it.Name, UID: it.UID}}
			for _, owner := range entry.Owners {
				if isEarlier, err := c.isEarlierOwner(s, record, o, owner.OwnerReference); err != nil {
					return nil, err
				} else if owner.State == "absent" && !isEarlier {
					o.OwnerReferences = append(o.OwnerReferences, owner.OwnerReference)
				}
			}
			collected = append(collected, collectedObject{o, entry.Time})
		}
	}
	sort.SliceStable(collected, func(i, j int) bool { return collected[i].String() < collected[j].String() })
	return collected, nil
}

// isEarlierOwner tells whether a reference was right for a deleted owner, whose name another object has taken since.
func (c *check) isEarlierOwner(s *snapshot, record deletions, dependent *object, reference metav1.OwnerReference) (bool, error) {
	if s.namesake(dependent, reference) == nil {
		return false, nil
	}
	if c.mark != nil && c.mark.existing[reference.UID] {
		return true, nil
	}
	// After a pause, the journal lacks the deletion of an earlier owner, but its dependents are collected.
	if isServerUID(reference.UID) && !c.isComplete(record, target{resource: dependent.resource, namespace: dependent.Namespace}) {
		return true, nil
	}
	entries, err := c.collector.journalOf(reference.UID)
	return len(entries) > 0, err
}

// isServerUID is false for most UIDs that a test has made up.
func isServerUID(uid types.UID) bool {
	return len(uid) == len("00000000-0000-4000-8000-000000000000") && uid[14] == '4'
}

// wrongReferences checks the references to the owner and its dependents, as they were before the owner's deletion. It also
// returns the objects in the snapshot that have a wrong one. It is a pure function.
func wrongReferences(before *snapshot, collected []collectedObject, deletedAt time.Time, f *leakFilter) (findings, uidSet) {
	var wrong findings
	found, mayStay := uidSet{}, excepted(before, f.exceptions)
	for _, o := range before.objects {
		for _, reference := range o.OwnerReferences {
			if !f.family[reference.UID] || mayStay[o.UID] {
				continue
			}
			if it := before.mistakeIn(o, reference); it != nil {
				wrong.add(o.String(), "", it.cause, it.fix)
				found[o.UID] = true
			}
		}
	}
	for _, o := range collected {
		for _, reference := range o.OwnerReferences {
			if it := mistakeInJournal(before, o, reference, deletedAt, f.family); it != nil {
				wrong.add(o.String(), "", it.cause+"; gc-daemon has deleted the object for this reason", it.fix)
			}
		}
	}
	return wrong, found
}

func mistakeInJournal(s *snapshot, o collectedObject, reference metav1.OwnerReference, deletedAt time.Time, family uidSet) *mistake {
	if namesake := s.namesake(o.object, reference); namesake != nil && family[namesake.UID] {
		return s.mistakeIn(o.object, reference)
	}
	owner := s.byUID[reference.UID]
	if owner == nil || !family[owner.UID] {
		return nil
	}
	// The journal keeps one kind and one name for each UID, so they may be those of another reference.
	reference.APIVersion, reference.Kind, reference.Name = owner.resource.apiVersion(), owner.resource.kind, owner.Name
	// The journal has whole milliseconds.
	if found := s.mistakeIn(o.object, reference); found != nil || o.time.Add(time.Millisecond).After(deletedAt) {
		return found
	}
	return &mistake{
		fmt.Sprintf("its owner reference has the UID of %s, but another kind or name, so the owner counts as deleted", owner),
		fmt.Sprintf("write the kind %q and the name %q%s", owner.resource.kind, owner.Name, useSetOwnerReference),
	}
}
