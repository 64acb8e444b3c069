package gctest

import (
	"net/url"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// droppedReferences is an object that gc-daemon has deleted or patched, with its references to owners that counted as absent.
type droppedReferences struct {
	*object
	wasDeleted bool
}

// droppedSince reads the journal. It omits the deletions of those members of the family that are in the snapshot.
func (c *check) droppedSince(since time.Time, s *snapshot, family uidSet) ([]droppedReferences, error) {
	record, err := c.collector.deletedSince(since, url.Values{})
	if err != nil {
		return nil, err
	}
	// An object with a wrong reference stays if it has another owner.
	candidates := s.filter(func(o *object) bool { return len(o.OwnerReferences) > 0 })
	for _, it := range record.Objects {
		resource := s.catalog.find(schema.FromAPIVersionAndKind(it.APIVersion, it.Kind).GroupKind())
		if it.Reason == "owners" && resource != nil && (s.byUID[it.UID] == nil || len(s.byUID[it.UID].OwnerReferences) == 0) {
			candidates = append(candidates, &object{resource: resource, ObjectMeta: metav1.ObjectMeta{Namespace: it.Namespace, Name: it.Name, UID: it.UID}})
		}
	}
	sortObjects(candidates)
	var dropped []droppedReferences
	for _, candidate := range candidates {
		entries, err := c.collector.journalOf(candidate.UID)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			wasDeleted := entry.Action == "delete"
			if entry.Time.Before(since) || !wasDeleted && entry.Action != "patchOwnerReferences" ||
				wasDeleted && s.byUID[candidate.UID] != nil && family[candidate.UID] {
				continue
			}
			o := *candidate
			o.OwnerReferences = nil
			for _, owner := range entry.Owners {
				if isEarlier, err := c.isEarlierOwner(s, record, &o, owner.OwnerReference); err != nil {
					return nil, err
				} else if owner.State == "absent" && !isEarlier {
					o.OwnerReferences = append(o.OwnerReferences, owner.OwnerReference)
				}
			}
			dropped = append(dropped, droppedReferences{&o, wasDeleted})
		}
	}
	return dropped, nil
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
func wrongReferences(before *snapshot, dropped []droppedReferences, f *leakFilter) (findings, uidSet) {
	var wrong findings
	found, mayStay := uidSet{}, f.excepted(before)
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
	for _, o := range dropped {
		if found[o.UID] || mayStay[o.UID] && !o.wasDeleted {
			continue
		}
		effect := "; gc-daemon has removed the reference for this reason"
		if o.wasDeleted {
			effect = "; gc-daemon has deleted the object for this reason"
		}
		for _, reference := range o.OwnerReferences {
			owner := before.byUID[reference.UID]
			if owner == nil {
				owner = before.namesake(o.object, reference)
			}
			if it := before.mistakeIn(o.object, reference); it != nil && owner != nil && f.family[owner.UID] {
				wrong.add(o.String(), "", it.cause+effect, it.fix)
			}
		}
	}
	return wrong, found
}
