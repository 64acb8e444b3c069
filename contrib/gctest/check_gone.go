package gctest

import (
	"errors"
	"fmt"
	"net/url"
	"time"
)

var errNeverDeleted = errors.New("gc-daemon has not seen its deletion")

func (c *check) waitGone(objects []Object) error {
	targets, err := c.resolve(objects, false)
	if err != nil || len(targets) == 0 {
		return err
	}
	recreated := uidSet{}
	result := c.wait(func() (result outcome) {
		for i := range targets {
			t := &targets[i]
			if t.resource == nil {
				continue
			}
			if o, err := c.reader.get(t.resource, t.namespace, t.name); err != nil {
				result.gaps = append(result.gaps, err.Error())
			} else if o != nil {
				if t.uid == "" {
					t.uid = o.UID
				}
				recreated[o.UID] = o.UID != t.uid
				result.left = append(result.left, o)
			}
		}
		return result
	})
	if !result.isClean() {
		return c.failure("", result, evidence{recreated: recreated}, nil)
	}
	for _, t := range targets {
		if t.uid == "" {
			if err := c.checkExisted(t); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkExisted keeps a wrong name from passing as an object that is gone.
func (c *check) checkExisted(t target) error {
	record, err := c.findDeletion(t)
	if err == nil {
		return nil
	}
	if errors.Is(err, errNeverDeleted) && c.isComplete(record, t) {
		return fmt.Errorf("%s does not exist, and %w. Check its name and namespace, and wait until it exists before you delete "+
			"its owner. If it need not have existed, use DeleteAndWait.", t, err)
	}
	c.notes = append(c.notes, fmt.Sprintf("%s does not exist, but it may never have existed: %v", t, err))
	return nil
}

// findDeletion looks for an object in gc-daemon's journal.
func (c *check) findDeletion(t target) (record deletions, err error) {
	query := url.Values{"type": {t.resource.GroupResource().String()}, "name": {t.name}}
	timeout := journalLag
	if c.timeout < timeout {
		timeout = c.timeout
	}
	err = c.retry(timeout, func() error {
		if record, err = c.collector.journal().deletedSince(time.Unix(0, 0), query); err != nil {
			return permanentError{err}
		}
		for _, it := range record.Objects {
			if it.Namespace == t.namespace && it.Name == t.name {
				return nil
			}
		}
		return errNeverDeleted
	})
	return record, err
}

// isComplete tells whether the journal would have the deletion of an object.
func (c *check) isComplete(record deletions, t target) bool {
	if t.resource.isEvent() {
		return false
	}
	if c.hasWholeJournal(record) {
		return true
	}
	if t.namespace == "" {
		return false
	}
	namespace, err := c.reader.get(namespaceResource, "", t.namespace)
	// gc-daemon lists the objects a moment after its start.
	return err == nil && namespace != nil && namespace.CreationTimestamp.After(record.CompleteSince)
}

// hasWholeJournal is false if gc-daemon has restarted, or has dropped old entries.
func (c *check) hasWholeJournal(record deletions) bool {
	_, isFirstRun := c.collector.daemonAddress()
	return isFirstRun && !record.CompleteSince.After(record.StartedAt)
}

func (c *check) deleteAndWait(objects []Object) error {
	targets, err := c.resolve(objects, false)
	if err != nil || len(targets) == 0 {
		return err
	}
	// A dependent of a dependent cannot be recognized after the object between them is gone.
	before, err := c.reader.snapshot("")
	if err != nil {
		return err
	}
	deleted := uidSet{}
	var failures []error
	for _, t := range targets {
		if t.uid != "" {
			deleted[t.uid] = true
		}
		if t.resource == nil {
			continue
		}
		o, err := c.reader.get(t.resource, t.namespace, t.name)
		if o != nil && (t.uid == "" || t.uid == o.UID) {
			deleted[o.UID] = true
			_, err = c.delete(o)
		}
		failures = append(failures, err)
	}
	if err := errors.Join(failures...); err != nil {
		return err
	}
	isTarget := func(o *object) bool {
		for _, t := range targets {
			if t.matches(o) {
				return true
			}
		}
		return false
	}
	gone, err := c.goneWith(before, deleted)
	if err != nil {
		return err
	}
	doomed := doomedIn(before, deleted, gone)
	recreated := uidSet{}
	result := c.waitForNone("", func(s *snapshot) []*object {
		doomed = doomedIn(s, deleted, doomed)
		return s.filter(func(o *object) bool {
			recreated[o.UID] = isTarget(o) && !deleted[o.UID]
			return doomed[o.UID] || isTarget(o)
		})
	})
	if !result.isClean() {
		return c.failure("", result, evidence{recreated: recreated}, nil)
	}
	return nil
}

// goneWith returns the deleted objects, and the absent owners in a snapshot that have gone because of them. The test may
// have deleted an object itself, before its clean-up.
func (c *check) goneWith(s *snapshot, deleted uidSet) (uidSet, error) {
	gone, hasBegun := uidSet{}, false
	for uid := range deleted {
		gone[uid], hasBegun = true, hasBegun || s.byUID[uid] == nil || s.byUID[uid].isTerminating()
	}
	for _, o := range s.objects {
		for _, reference := range o.OwnerReferences {
			if gone[reference.UID] || !hasBegun || s.byUID[reference.UID] != nil {
				continue
			}
			entries, err := c.collector.journal().entriesOf(reference.UID)
			if err != nil && !errors.Is(err, errNotRunning) {
				return nil, err
			}
			for _, entry := range entries {
				for _, cause := range entry.Causes {
					if deleted[cause.UID] {
						gone[reference.UID] = true
					}
				}
			}
		}
	}
	return gone, nil
}

// doomedIn returns the deleted objects and those that go with them. Of the earlier result, it keeps only objects that are
// gone, because the others may have been orphaned since.
func doomedIn(s *snapshot, deleted, earlier uidSet) uidSet {
	doomed := uidSet{}
	for uid := range earlier {
		if deleted[uid] || s.byUID[uid] == nil {
			doomed[uid] = true
		}
	}
	doomed.grow(s, func(o *object) bool {
		for _, reference := range o.OwnerReferences {
			if owner := s.byUID[reference.UID]; owner != nil && owner.orphansDependents() {
				return false
			}
		}
		return doomed.hasAllOwnersOf(o)
	})
	return doomed
}
