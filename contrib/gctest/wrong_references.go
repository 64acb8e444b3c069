package gctest

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file decides which references in a history are wrong and concern the test. It does no I/O.

// wrongReferences also returns the objects that had a wrong reference when the test read them.
func wrongReferences(h *history, f *leakFilter) (findings, uidSet) {
	var wrong findings
	known, found := h.known(), uidSet{}
	mayStay := f.excepted(known)
	for _, use := range h.uses {
		if use.effect != notDropped && found[use.dependent.UID] {
			continue
		}
		// Without a mark, such an owner may belong to the test before.
		if f.mark == nil && h.wasDeletedEarlier[use.reference.UID] {
			continue
		}
		it := known.mistakeIn(use.dependent, use.reference)
		if known.byUID[use.reference.UID] == nil && known.isResolvable(use.dependent, use.reference) {
			if !h.neverExisted[use.reference.UID] {
				continue
			}
			if it == nil {
				it = madeUpOwner(known, use.dependent, use.reference)
			}
		}
		if it != nil && f.concerns(known, mayStay, use) {
			wrong.add(use.dependent.String(), nil, it.cause+string(use.effect), it.fix)
			found[use.dependent.UID] = found[use.dependent.UID] || use.effect == notDropped
		}
	}
	return wrong, found
}

func madeUpOwner(s *snapshot, dependent *object, reference metav1.OwnerReference) *mistake {
	return &mistake{
		fmt.Sprintf("its owner %s does not exist, and gc-daemon has never seen an object with the UID in the reference",
			s.ownerName(dependent, reference)),
		"create the owner first, and write its UID" + useSetOwnerReference + "; if the test wants this, name the object in Except",
	}
}

// concerns tells whether a reference fails the test if it is wrong. That is so if it leads to an object of the test, or if
// an object that was created since the mark has it and is collected for it.
func (f *leakFilter) concerns(known *snapshot, mayStay uidSet, use referenceUse) bool {
	o, isResolvable := use.dependent, known.isResolvable(use.dependent, use.reference)
	if f.mark.hasReference(use) {
		return false
	}
	if !isResolvable && use.effect != notDropped {
		// gc-daemon has looked for the owner, so its kind was served then.
		return false
	}
	if isResolvable && f.mark != nil && !f.mark.has(o) && f.isInScope(o) && !f.names(o) {
		return true
	}
	leadsToTest := func(owner *object) bool { return owner != nil && f.isSubject(owner, mayStay) }
	// An exception lets an object stay. It does not let an object go for a wrong reference.
	isCollected := use.effect == objectDeleted || use.effect == notDropped && isResolvable && len(o.OwnerReferences) == 1
	return (isCollected || !mayStay[o.UID]) &&
		(leadsToTest(known.byUID[use.reference.UID]) || isResolvable && leadsToTest(meantByName(known, use)))
}

// meantByName returns the object that a reference names, unless the dependent was deleted before that object existed.
func meantByName(known *snapshot, use referenceUse) *object {
	named, o := known.namedBy(use.dependent, use.reference), known.byUID[use.dependent.UID]
	if named != nil && o != nil && o.DeletionTimestamp.Before(&named.CreationTimestamp) {
		return nil
	}
	return named
}
