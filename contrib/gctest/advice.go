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
	adviceForDependents = "If a Delete or Get of one of these dependents has failed with NotFound: they now go with their owner. " +
		"Remove their clean-up, and call collector.DeleteAndWait(t, owner); or wrap the call in client.IgnoreNotFound."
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
	// The namespace of a collected object, and its owners.
	collectedMessage = regexp.MustCompile(`^(?:deleted|began to delete) [^ ]+ (?:([^ /]+)/)?[^ ]+ .*: its owners are gone or wait for it: (.*)`)
	ownerInMessage   = regexp.MustCompile(`([^ ]+) ([^ ]+) \(uid ([^)]*)\)`)
)

// ownerCheck tells whether an owner has existed and was deleted. Its namespace is that of the dependent.
type ownerCheck func(owner deletedObject) (wasDeleted bool, err error)

// ownerCheck waits until the deadline for deletions that a watch has not shown yet.
func (j journal) ownerCheck(deadline time.Time) ownerCheck {
	return func(owner deletedObject) (bool, error) {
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
}

// adviceFor returns each advice once, in the order of the changes.
func adviceFor(changes []string, wasDeleted ownerCheck) []string {
	var all []string
	for _, change := range changes {
		for _, advice := range adviceForOne(change, wasDeleted) {
			if !hasEntry(all, advice) {
				all = append(all, advice)
			}
		}
	}
	return all
}

func adviceForOne(change string, wasDeleted ownerCheck) []string {
	collected := collectedMessage.FindStringSubmatch(change)
	switch {
	case strings.HasPrefix(change, referencesChange):
		return []string{adviceForReferences}
	case strings.HasPrefix(change, "removed the finalizer "), strings.Contains(change, " to add the finalizer "):
		return []string{adviceForFinalizers}
	case strings.HasPrefix(change, "deleted the terminating "), strings.HasPrefix(change, "removed the grace period "):
		return []string{adviceForPods}
	case collected == nil:
		return nil
	}
	var advice []string
	for _, it := range ownerInMessage.FindAllStringSubmatch(collected[2], -1) {
		owner := deletedObject{Kind: it[1], Name: it[2], UID: types.UID(it[3]), Namespace: collected[1]}
		isReal, err := wasDeleted(owner)
		// Without the journal, as after env.Stop, a real UID leaves both causes open.
		if isReal || err != nil && isServerUID(owner.UID) {
			advice = append(advice, adviceForDependents)
		}
		if !isReal {
			advice = append(advice, adviceForAbsentOwners)
		}
	}
	return advice
}
