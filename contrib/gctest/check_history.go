package gctest

import (
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// This file adds what gc-daemon knows to a history.

const incompleteJournal = "gc-daemon's journal lacks a part of this test, as after a pause, so the assertion misses objects " +
	"that were collected for a wrong reference in that part"

// completeHistory must be called after the last snapshot. hasGaps is true if that snapshot lacks some kinds.
func (c *check) completeHistory(h *history, f *leakFilter, hasGaps bool) error {
	if c.mark != nil {
		h.addCatalog(c.mark.existing.catalog)
	}
	journal, seen := c.collector.journal(), h.known()
	start := f.start(seen)
	requests, err := journal.requestsSince(start, seen)
	var record deletions
	if err == nil {
		record, err = journal.period()
	}
	isRunning := !errors.Is(err, errNotRunning)
	if err != nil && isRunning {
		return err
	}
	if !isRunning || record.CompleteSince.After(start.time) && !c.hasWholeJournal(record) {
		c.notes = append(c.notes, incompleteJournal)
	}
	h.addRequests(requests)

	mayStay, deadline := f.excepted(seen), time.Now().Add(journalLag)
	for _, use := range h.uses {
		uid := use.reference.UID
		if h.isKnown[uid] || h.neverExisted[uid] || c.mark.hasReference(use) {
			continue
		}
		if !seen.isResolvable(use.dependent, use.reference) {
			// No garbage collector follows this reference. Only its UID shows whether it leads to an object of the test.
			if c.mark != nil && c.mark.existing.byUID[uid] == nil && use.effect == notDropped && isServerUID(uid) {
				if _, err := c.addDeletedOwner(h, uid, deadline); err != nil {
					return err
				}
			}
			continue
		}
		// With a mark, a dropped reference also concerns the test if its owner turns out to be one of the test's objects.
		if (c.mark == nil || use.effect == notDropped) && !f.concerns(seen, mayStay, use) {
			continue
		}
		if c.mark != nil && c.mark.existing.byUID[uid] != nil {
			h.addEarlierOwner(c.mark.existing.byUID[uid])
			continue
		}
		// After a pause, the journal lacks the deletion of an earlier owner, but its dependents are collected. The owner of
		// an object that is newer than the mark is in the mark, or in the journal since then.
		isNew := c.mark != nil && !c.mark.has(use.dependent) && !record.CompleteSince.After(start.time)
		owner := ownerIn(seen, use)
		wouldBeKnown := isRunning && !hasGaps && (isNew && !owner.resource.isEvent() || c.isComplete(record, owner))
		until := time.Time{}
		if wouldBeKnown && isServerUID(uid) {
			until = deadline
		}
		isFound, err := c.addDeletedOwner(h, uid, until)
		if err != nil {
			return err
		}
		h.neverExisted[uid] = !isFound && (wouldBeKnown || !hasGaps && !isServerUID(uid))
	}
	return nil
}

// addDeletedOwner adds the object with a UID to a history, if the journal has it by the deadline.
func (c *check) addDeletedOwner(h *history, uid types.UID, deadline time.Time) (isFound bool, err error) {
	entries, err := c.collector.journal().waitForEntriesOf(uid, deadline)
	if err != nil && !errors.Is(err, errNotRunning) {
		return false, err
	}
	if len(entries) > 0 {
		h.addEarlierOwner(h.objectOf(entries[0]))
	}
	return len(entries) > 0, nil
}

// ownerIn returns where a garbage collector looks for the owner. The reference must be resolvable.
func ownerIn(s *snapshot, use referenceUse) target {
	owner := target{resource: s.catalog.find(kindOf(use.reference).GroupKind()), name: use.reference.Name}
	if owner.resource.namespaced {
		owner.namespace = use.dependent.Namespace
	}
	return owner
}

// isServerUID is false for most UIDs that a test has made up.
func isServerUID(uid types.UID) bool {
	return len(uid) == len("00000000-0000-4000-8000-000000000000") && uid[14] == '4'
}
