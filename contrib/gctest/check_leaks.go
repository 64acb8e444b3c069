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
	m := &mark{existing: uidSet{}, namespaces: append([]string(nil), namespaces...)}
	for uid := range s.byUID {
		m.existing[uid] = true
	}
	return m, nil
}

func (m *mark) has(o *object) bool {
	return m != nil && m.existing[o.UID]
}

// excepted returns the objects that may stay. An exception for a namespace covers its contents, but not those that the
// assertion is about; otherwise it could hide every leak.
func excepted(s *snapshot, exceptions []target, isSubject func(*object) bool) uidSet {
	set := uidSet{}
	set.grow(s, func(o *object) bool {
		for _, it := range exceptions {
			if it.matches(o) || it.contains(o) && !isSubject(o) {
				return true
			}
		}
		return set.hasAnyOwnerOf(o)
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
		mayStay := excepted(s, exceptions, func(o *object) bool { return o.Namespace == namespace })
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

// leakFilter selects the objects that must go with an owner.
type leakFilter struct {
	owner      *object
	mark       *mark
	exceptions []target
	// The owner, and all objects that have had a path of references to it.
	family uidSet
	// The owner's owners and namespace, which do not go with it.
	ancestors uidSet
}

func newLeakFilter(s *snapshot, owner *object, mark *mark, exceptions []target) *leakFilter {
	f := &leakFilter{owner, mark, exceptions, uidSet{owner.UID: true}, uidSet{}}
	f.family.grow(s, f.family.hasAnyOwnerOf)
	for next := []*object{owner}; len(next) > 0; next = next[1:] {
		for _, reference := range next[0].OwnerReferences {
			if it := s.byUID[reference.UID]; it != nil && !f.ancestors[it.UID] {
				f.ancestors[it.UID] = true
				next = append(next, it)
			}
		}
	}
	for _, it := range s.objects {
		if it.is(namespaceKind) && it.Name == owner.Namespace || it.is(definitionKind) && it.Name == owner.resource.GroupResource().String() {
			f.ancestors[it.UID] = true
		}
	}
	return f
}

func (f *leakFilter) excepted(s *snapshot) uidSet {
	return excepted(s, f.exceptions, func(o *object) bool { return o.Namespace == f.owner.Namespace || f.family[o.UID] })
}

func (f *leakFilter) left(s *snapshot) []*object {
	f.family.grow(s, f.family.hasAnyOwnerOf)
	mayStay := f.excepted(s)
	return s.filter(func(o *object) bool {
		if o.UID == f.owner.UID {
			return true
		}
		return !mayStay[o.UID] &&
			(f.family[o.UID] || f.isInScope(o) && !f.mark.has(o) && !f.ancestors[o.UID] && !o.isFromKubernetes())
	})
}

func (f *leakFilter) isInScope(o *object) bool {
	switch {
	case o.Namespace != "" && o.Namespace == f.owner.Namespace:
		return true
	case f.mark == nil:
		return false
	default:
		return len(f.mark.namespaces) == 0 || hasEntry(f.mark.namespaces, o.Namespace) || o.Namespace == "" && !o.is(namespaceKind)
	}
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
	owners := before.filter(t.matches)
	if len(owners) == 0 {
		return fmt.Errorf("the owner %s does not exist. AssertCollectedWith deletes the owner itself.", t)
	}
	owner := owners[0]
	if t.uid != "" && t.uid != owner.UID {
		return fmt.Errorf("the owner %s was deleted, and the object with its name has another UID. Read it again.", t)
	}
	if c.mark == nil && owner.Namespace == "" {
		return fmt.Errorf("the owner %s is cluster-scoped, so any object could be its leak. Call mark := Mark(t) before you "+
			"create it, and then mark.AssertCollectedWith.", t)
	}
	if c.mark.has(owner) {
		return fmt.Errorf("the owner %s is older than the mark, so its leaks could be older too, and would not count. Call Mark "+
			"before you create the owner.", t)
	}
	if c.mark != nil {
		for _, namespace := range c.mark.namespaces {
			if before.named(namespaceKind, "", namespace) == nil {
				return fmt.Errorf("the namespace %q in the call of Mark does not exist", namespace)
			}
		}
	}

	filter := newLeakFilter(before, owner, c.mark, exceptions)
	lastRead, err := c.delete(owner)
	if err != nil {
		return err
	}
	result := c.waitForNone("", filter.left)
	// The garbage collector removes most wrong references or their objects, so they are not among those that are left.
	dropped, err := c.droppedSince(owner.CreationTimestamp.Time, before, filter.family)
	if err != nil && !errors.Is(err, errNotRunning) {
		result.gaps = append(result.gaps, err.Error())
	}
	wrong, explained := wrongReferences(before, dropped, filter)
	if result.isClean() && len(wrong) == 0 {
		return nil
	}
	if len(result.left) == 0 && len(wrong) > 0 {
		return errors.New(wrong.text(fmt.Sprintf("%s was deleted, but references to it were wrong.", owner), result.gaps))
	}
	headline := fmt.Sprintf("%s was deleted, but left %s behind after %v.", owner, countOf(result.left), c.timeout)
	recreated := uidSet{}
	for _, o := range result.left {
		recreated[o.UID] = t.matches(o) && o.UID != owner.UID
		if t.matches(o) {
			headline = c.stillThere(result.left)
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
