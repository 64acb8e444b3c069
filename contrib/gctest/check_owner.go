package gctest

import (
	"errors"
	"fmt"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// findOwner returns the owner for AssertCollectedWith: the object in the snapshot, or one that was deleted since the mark.
func (c *check) findOwner(t target, given Object, now *snapshot) (*object, error) {
	namesakes := now.filter(t.matches)
	if len(namesakes) > 0 && (t.uid == "" || t.uid == namesakes[0].UID) {
		return namesakes[0], nil
	}
	if c.mark == nil || t.resource == nil {
		if len(namesakes) > 0 {
			return nil, fmt.Errorf("the owner %s was deleted, and the object with its name has another UID. Read it again.", t)
		}
		return nil, fmt.Errorf("the owner %s does not exist. Let AssertCollectedWith delete it, or call mark := Mark(t) before you "+
			"create it, and then mark.AssertCollectedWith.", t)
	}
	deleted, err := c.findDeletionSinceMark(t)
	if errors.Is(err, errNeverDeleted) || errors.Is(err, errNotRunning) {
		return nil, fmt.Errorf("the owner %s does not exist, and gc-daemon has not seen its deletion since the mark. Check its name "+
			"and its UID, call Mark before you create it, and do not delete it during a pause.", t)
	}
	if err != nil {
		return nil, err
	}
	meta := metav1.ObjectMeta{Namespace: t.namespace, Name: t.name, UID: deleted.UID, OwnerReferences: given.GetOwnerReferences()}
	return &object{ObjectMeta: meta, resource: t.resource}, nil
}

// findDeletionSinceMark returns the newest deletion of the target. It waits for a watch that is behind.
func (c *check) findDeletionSinceMark(t target) (found deletedObject, err error) {
	query := url.Values{"type": {t.resource.GroupResource().String()}, "name": {t.name}}
	err = c.retry(journalLag, func() error {
		record, err := c.collector.journal().deletedSince(c.mark.position.time, query)
		if err != nil {
			return permanentError{err}
		}
		for _, it := range record.Objects {
			isTarget := it.Namespace == t.namespace && it.Name == t.name && (t.uid == "" || t.uid == it.UID)
			if isTarget && !c.mark.position.earlier[it.UID] {
				found = it
			}
		}
		if found.UID == "" {
			return errNeverDeleted
		}
		return nil
	})
	return found, err
}
