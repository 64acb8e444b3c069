package gctest

import (
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
)

func (c *check) newMark(namespaces []string) (*mark, error) {
	s, err := c.completeSnapshot()
	if err != nil {
		return nil, err
	}
	// In this order, an object that was collected before the mark is in the snapshot, or its entry is before the position.
	end, err := c.collector.journal().end()
	return &mark{existing: s, position: end, namespaces: append([]string(nil), namespaces...)}, err
}

func (m *mark) has(o *object) bool {
	return m != nil && m.existing.byUID[o.UID] != nil
}

// hasReference tells whether a reference is older than the mark, so that the test has not written it.
func (m *mark) hasReference(use referenceUse) bool {
	return m.has(use.dependent) && uidSet{use.reference.UID: true}.hasAnyOwnerOf(m.existing.byUID[use.dependent.UID])
}

// excepted returns the objects that may stay. An exception for a namespace covers its contents, but not those that the
// assertion is about; otherwise it could hide every leak. For the same reason, the deleted owner inherits no exception.
func excepted(s *snapshot, exceptions []target, owner types.UID, isSubject func(*object) bool) uidSet {
	set := uidSet{}
	set.grow(s, func(o *object) bool {
		for _, it := range exceptions {
			if it.matches(o) || it.contains(o) && !isSubject(o) {
				return true
			}
		}
		return o.UID != owner && set.hasAnyOwnerOf(o)
	})
	return set
}

func (c *check) nothingLeft(namespace string) error {
	if namespace == "" {
		return errors.New("AssertNothingLeft needs the name of a namespace")
	}
	exceptions, err := c.resolve(c.exceptions, true)
	if err != nil {
		return err
	}
	var found *object
	if err := c.retry(c.timeout, func() (err error) {
		found, err = c.reader.get(namespaceResource, "", namespace)
		return err
	}); err != nil {
		return err
	}
	// An exception can be a cluster-scoped owner.
	scope := namespace
	if len(exceptions) > 0 {
		scope = ""
	}
	// Objects outlive their namespace if a test removes its finalizer, so they are listed in any case.
	result := c.waitForNone(scope, func(s *snapshot) []*object {
		mayStay := excepted(s, exceptions, "", func(o *object) bool { return o.Namespace == namespace })
		return s.filter(func(o *object) bool {
			return o.Namespace == namespace && !mayStay[o.UID] && !c.mark.has(o) && !o.isFromKubernetes()
		})
	})
	if !result.isClean() {
		headline := fmt.Sprintf("namespace/%s still has %s after %v.", namespace, countOf(result.left), c.timeout)
		return c.failure(headline, result, evidence{}, nil)
	}
	if found == nil {
		if _, err := c.findDeletion(target{resource: namespaceResource, name: namespace}); err != nil {
			return fmt.Errorf("namespace/%s does not exist, and it may never have existed: %w. Check the name; after a pause, "+
				"use WaitGone with the Namespace object.", namespace, err)
		}
	}
	return nil
}

func countOf(objects []*object) string {
	if len(objects) == 1 {
		return "1 object"
	}
	return fmt.Sprintf("%d objects", len(objects))
}

func (c *check) collectedWith(given Object) error {
	targets, err := c.resolve([]Object{given}, false)
	if err != nil {
		return err
	}
	exceptions, err := c.resolve(c.exceptions, true)
	if err != nil {
		return err
	}
	before, err := c.completeSnapshot()
	if err != nil {
		return err
	}
	t := targets[0]
	owner, err := c.findOwner(t, given, before)
	if err != nil {
		return err
	}
	if c.mark == nil && owner.Namespace == "" {
		return fmt.Errorf("the owner %s is cluster-scoped, so any object could be its leak. Call mark := Mark(t) before you "+
			"create it, and then mark.AssertCollectedWith.", t)
	}
	if c.mark.has(owner) {
		return fmt.Errorf("the owner %s is older than the mark, so its leaks could be older too, and would not count. Call Mark "+
			"before you create the owner, which may be in a BeforeEach.", t)
	}
	if c.mark != nil {
		for _, namespace := range c.mark.namespaces {
			if before.named(namespaceKind, "", namespace) == nil {
				return fmt.Errorf("the namespace %q in the call of Mark does not exist", namespace)
			}
		}
	}

	filter := newLeakFilter(before, owner, c.mark, exceptions)
	lastRead := owner
	if before.byUID[owner.UID] != nil {
		if lastRead, err = c.delete(owner); err != nil {
			return err
		}
	}
	past := newHistory()
	past.addSnapshot(before)
	past.addObject(owner)
	result := c.waitForNone("", func(s *snapshot) []*object {
		past.addSnapshot(s)
		return filter.left(s)
	})
	if err := c.completeHistory(past, filter, len(result.gaps) > 0); err != nil {
		result.gaps = append(result.gaps, err.Error())
	}
	wrong, explained := wrongReferences(past, filter)
	if result.isClean() && len(wrong) == 0 {
		return nil
	}
	if len(result.left) == 0 && len(wrong) > 0 {
		return errors.New(wrong.text(fmt.Sprintf("%s was deleted, but owner references were wrong.", owner), result.gaps))
	}
	headline := fmt.Sprintf("%s was deleted, but left %s behind after %v.", owner, countOf(result.left), c.timeout)
	recreated := uidSet{}
	for _, o := range result.left {
		recreated[o.UID] = t.matches(o) && o.UID != owner.UID
		if t.matches(o) {
			headline = ""
		}
	}
	orphaning := map[types.UID]*object{}
	for _, o := range append(before.filter((*object).orphansDependents), lastRead) {
		if o.orphansDependents() {
			orphaning[o.UID] = o
		}
	}
	return c.failure(headline, result, evidence{recreated: recreated, explained: explained, leaks: filter, orphaning: orphaning}, wrong)
}
