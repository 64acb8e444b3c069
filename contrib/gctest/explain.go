package gctest

import (
	"k8s.io/apimachinery/pkg/types"
)

// evidence is all that an explanation is made from.
type evidence struct {
	now    *snapshot
	daemon daemonState
	// The objects that should be gone. They may have been read a moment before the snapshot.
	left []*object
	// The objects that have taken the name of one that was deleted.
	recreated uidSet
	// The objects whose wrong references are reported already.
	explained uidSet
	// Only for leaks, for which a deletion by hand is not the answer.
	leaks *leakFilter
	// Only for leaks: the owners that had the finalizer orphan.
	orphaning map[types.UID]*object
}

// explainer follows the objects that are left to those that hold them.
type explainer struct {
	evidence
	findings findings
	isLeft   uidSet
	visited  uidSet
	// The objects that wait for a finalizer of an operator.
	stuck []*object
}

// link is an object that waits for the next one in a chain.
type link struct {
	object *object
	how    string
}

// explain is a pure function.
func explain(e evidence) findings {
	x := explainer{evidence: e, isLeft: uidSet{}, visited: uidSet{}, stuck: e.now.filter(waitsForOperator)}
	var present []*object
	for _, o := range e.left {
		if current := e.now.byUID[o.UID]; current != nil {
			present = append(present, current)
			x.isLeft[o.UID] = true
		} else if o.resource.isEvent() {
			x.report(o, nil, "no garbage collector deletes Events", "delete it in the test")
		} else if e.canSee(o.resource) {
			x.report(o, nil, "it went just after the timeout", "wait longer with Within")
		}
	}
	// A chain is complete only if it begins with an object that holds no other one.
	for _, startsChain := range []func(*object) bool{
		func(o *object) bool { return o.isTerminating() && (o.is(namespaceKind) || o.is(definitionKind)) },
		func(o *object) bool { return o.isTerminating() && !x.isLeft.hasAnyOwnerOf(o) },
		func(o *object) bool { return len(o.OwnerReferences) > 0 },
		func(*object) bool { return true },
	} {
		for _, o := range present {
			if startsChain(o) {
				x.visit(o, nil)
			}
		}
	}
	return x.findings
}

func (e evidence) canSee(r *resource) bool {
	return e.now.unlisted[r.groupKind()] == "" && e.now.catalog.gaps[r.Group] == ""
}

func (x *explainer) report(o *object, chain []link, cause, fix string) {
	var held []link
	for i := len(chain) - 1; i >= 0; i-- {
		held = append(held, chain[i])
	}
	x.findings.add(o.String(), held, cause, fix)
}

// follow visits the objects that o waits for.
func (x *explainer) follow(o *object, chain []link, how string, next ...*object) {
	for _, it := range next {
		x.visit(it, append(chain[:len(chain):len(chain)], link{o, how}))
	}
}

func isIn(chain []link, o *object) bool {
	for _, it := range chain {
		if it.object == o {
			return true
		}
	}
	return false
}

func (x *explainer) visit(o *object, chain []link) {
	if x.visited[o.UID] {
		return
	}
	x.visited[o.UID] = true
	if x.recreated[o.UID] {
		x.report(o, chain, "it was deleted, but an object with the same name and another UID was created",
			"delete the object that the operator creates it for, or stop the operator first")
	} else if o.isTerminating() {
		x.visitTerminating(o, chain)
	} else if !x.explained[o.UID] {
		x.visitUndeleted(o, chain)
	}
}
