package gctest

import (
	"net/url"
	"regexp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// This file chooses the advice for a failed test. gctest cannot read the failure, so it goes by the changes.

const (
	adviceForDependents = "If a Delete of one of these dependents has failed with NotFound: they now go with their owner. " +
		"Remove their clean-up, and call collector.DeleteAndWait(t, owner); or wrap the call in client.IgnoreNotFound."
	adviceForCollectedOwner = "If a Get or a Delete of the owner has failed with NotFound, such as in an AfterEach: the owner is " +
		"gone after AssertCollectedWith. Clean up with collector.DeleteAndWait(t, owner), which skips a missing object."
	adviceForAbsentOwners = "If the test needs an object whose owner does not exist: create the owner first and use its UID, " +
		"or call collector.PauseDuring(t). If the owner exists in another namespace, the reference is a bug."
	adviceForReferences = "If the test expects one of these owner references: create the owner and do not delete it, " +
		"or call collector.PauseDuring(t)."
	adviceForFinalizers = "If the test waits for one of these finalizers or removes it: drop that step and wait until the object " +
		"is gone, or call collector.PauseDuring(t)."
	adviceForPods       = "If the test expects a terminating pod: create its Node, or give the pod a finalizer."
	adviceForNamespaces = "If the test uses a namespace after it was deleted: use a new one for each test, " +
		"or keep it out of gctest.WithNamespaces."
)

var (
	// The resource and the namespace of a collected object, and its owners.
	collectedMessage = regexp.MustCompile(`^(?:deleted|began to delete) ([^ ]+) (?:([^ /]+)/)?[^ ]+ .*: its owners are gone or wait for it: (.*)`)
	ownerInMessage   = regexp.MustCompile(`([^ ]+) ([^ ]+) \(uid ([^)]*)\)`)
)

// ownerCheck tells whether an owner has existed and was deleted. Its namespace is that of the dependent.
type ownerCheck func(owner deletedObject) (wasDeleted bool, err error)

// ownerCheck waits until the deadline for deletions that a watch has not shown yet. It looks up each owner once.
func (j journal) ownerCheck(deadline time.Time) ownerCheck {
	type answer struct {
		wasDeleted bool
		err        error
	}
	answers := map[deletedObject]answer{}
	return func(owner deletedObject) (bool, error) {
		known, ok := answers[owner]
		if !ok {
			known.wasDeleted, known.err = j.hasDeletionOf(owner, deadline)
			answers[owner] = known
		}
		return known.wasDeleted, known.err
	}
}

func (j journal) hasDeletionOf(owner deletedObject, deadline time.Time) (bool, error) {
	if isServerUID(owner.UID) {
		if _, err := j.waitForEntriesOf(owner.UID, deadline); err != nil {
			return false, err
		}
	}
	record, err := j.deletedSince(time.Unix(0, 0), url.Values{"search": {string(owner.UID)}})
	for _, it := range record.Objects {
		if it.UID == owner.UID && it.Kind == owner.Kind && it.Name == owner.Name && (it.Namespace == "" || it.Namespace == owner.Namespace) {
			return true, nil
		}
	}
	return false, err
}

// collected returns the resource and the owners of an object that a change has deleted as garbage. For other changes, it
// returns no owners.
func collected(change string) (resource string, owners []deletedObject) {
	parts := collectedMessage.FindStringSubmatch(change)
	if parts == nil {
		return "", nil
	}
	for _, it := range ownerInMessage.FindAllStringSubmatch(parts[3], -1) {
		owners = append(owners, deletedObject{Kind: it[1], Name: it[2], UID: types.UID(it[3]), Namespace: parts[2]})
	}
	return parts[1], owners
}

// hasUnseenOwner tells whether a change has deleted an object for an owner that gc-daemon has never seen. That is also
// possible if the journal cannot be read, as after env.Stop.
func hasUnseenOwner(change string, wasDeleted ownerCheck) bool {
	_, owners := collected(change)
	for _, owner := range owners {
		if isReal, _ := wasDeleted(owner); !isReal {
			return true
		}
	}
	return false
}

// mayHaveDeletedTwice tells whether the test may have sent a DELETE for a dependent that had gone with its owner.
func mayHaveDeletedTwice(changes []string, sources reportSources) bool {
	for _, change := range changes {
		resource, owners := collected(change)
		for _, owner := range owners {
			isReal, err := sources.wasDeleted(owner)
			mayBeReal := isReal || err != nil && isServerUID(owner.UID)
			if mayBeReal && sources.mayHaveMissed(resource) {
				return true
			}
		}
	}
	return false
}

// adviceFor returns each advice once, in the order of the changes.
func adviceFor(changes []string, wasDeleted ownerCheck) []string {
	var all []string
	for _, change := range changes {
		if advice := adviceForOne(change, wasDeleted); advice != "" && !hasEntry(all, advice) {
			all = append(all, advice)
		}
	}
	return all
}

func adviceForOne(change string, wasDeleted ownerCheck) string {
	switch {
	case strings.HasPrefix(change, referencesChange):
		return adviceForReferences
	case strings.HasPrefix(change, "removed the finalizer "), strings.Contains(change, " to add the finalizer "):
		return adviceForFinalizers
	case strings.HasPrefix(change, "deleted the terminating "), strings.HasPrefix(change, "removed the grace period "):
		return adviceForPods
	case hasUnseenOwner(change, wasDeleted):
		return adviceForAbsentOwners
	}
	return ""
}
