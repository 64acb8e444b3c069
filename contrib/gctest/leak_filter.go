package gctest

// leakFilter selects the objects that must go with an owner.
type leakFilter struct {
	owner      *object
	mark       *mark
	exceptions []target
	// The owner, and all objects that have had a path of references to it.
	family uidSet
	// The owner's direct and indirect owners.
	ancestors uidSet
	// The owner's namespace and definition, which do not go with it.
	containers uidSet
}

func newLeakFilter(s *snapshot, owner *object, mark *mark, exceptions []target) *leakFilter {
	f := &leakFilter{owner, mark, exceptions, uidSet{owner.UID: true}, uidSet{}, uidSet{}}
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
			f.containers[it.UID] = true
		}
	}
	return f
}

func (f *leakFilter) excepted(s *snapshot) uidSet {
	return excepted(s, f.exceptions, f.owner.UID, func(o *object) bool { return o.Namespace == f.owner.Namespace || f.family[o.UID] })
}

func (f *leakFilter) left(s *snapshot) []*object {
	f.family.grow(s, f.family.hasAnyOwnerOf)
	mayStay := f.excepted(s)
	return s.filter(func(o *object) bool {
		if o.UID == f.owner.UID {
			return true
		}
		return !mayStay[o.UID] &&
			(f.family[o.UID] || f.isInScope(o) && !f.isInput(o) && !o.isFromKubernetes())
	})
}

// isInput is true for objects that the owner cannot have left behind. An ancestor that is newer than the mark is none:
// with swapped arguments, SetControllerReference makes a dependent the owner.
func (f *leakFilter) isInput(o *object) bool {
	return f.containers[o.UID] || f.mark.has(o) || f.mark == nil && f.ancestors[o.UID]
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

// isSubject is true for the objects of the test: those that must go, and the owner's owners.
func (f *leakFilter) isSubject(o *object, mayStay uidSet) bool {
	return f.family[o.UID] || f.isInScope(o) && !f.mark.has(o) && !mayStay[o.UID] && !o.isFromKubernetes()
}

// names tells whether an exception covers the object itself, whatever its owners are.
func (f *leakFilter) names(o *object) bool {
	for _, it := range f.exceptions {
		if it.matches(o) || it.contains(o) && o.Namespace != f.owner.Namespace {
			return true
		}
	}
	return false
}

// start returns the position in the journal at which the test has begun. Without a mark, that is the creation of its first object.
func (f *leakFilter) start(s *snapshot) position {
	if f.mark != nil {
		return f.mark.position
	}
	first, mayStay := f.owner.CreationTimestamp.Time, f.excepted(s)
	for _, o := range s.objects {
		if f.isSubject(o, mayStay) && o.CreationTimestamp.Time.Before(first) {
			first = o.CreationTimestamp.Time
		}
	}
	return position{time: first}
}
