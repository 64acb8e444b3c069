package gctest

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file explains why an object was not deleted.

func (x *explainer) visitUndeleted(o *object, chain []link) {
	if namespace := x.now.named(namespaceKind, "", o.Namespace); namespace != nil && namespace.isTerminating() {
		x.follow(o, chain, "", namespace)
		return
	}
	if len(o.OwnerReferences) == 0 {
		x.visitUnowned(o, chain)
		return
	}
	var gone []string
	var existing []*object
	isExplained := false
	for _, reference := range o.OwnerReferences {
		owner, named := x.now.byUID[reference.UID], x.now.catalog.find(kindOf(reference).GroupKind())
		if found := x.now.mistakeIn(o, reference); found != nil {
			x.report(o, chain, found.cause, found.fix)
			// Otherwise the owner counts as deleted, and something else keeps the object.
			isExplained = isExplained || !x.now.isResolvable(o, reference)
		} else if owner != nil && !(owner.isTerminating() && hasEntry(owner.Finalizers, metav1.FinalizerDeleteDependents)) {
			existing = append(existing, owner)
		} else if owner == nil && (named == nil || !x.canSee(named) || named.isEvent() || !named.isStored) {
			x.report(o, chain, "its owner "+x.now.ownerName(o, reference)+" cannot be listed, so it may still exist",
				"make this kind available, or delete the owner")
			isExplained = true
		} else if owner == nil {
			gone = append(gone, x.now.ownerName(o, reference))
		}
	}
	for _, owner := range existing {
		switch {
		case len(gone) > 0 && !owner.isTerminating():
			fix := "an object is collected when all its owners are gone; if it should go, delete that owner too"
			if x.leaks != nil {
				fix += "; if it is shared, name it in Except"
			}
			x.report(o, chain, fmt.Sprintf("its owner %s is gone, but its other owner %s still exists", shortList(gone), owner), fix)
		case !isIn(chain, owner) && owner != o && (owner.isTerminating() || len(owner.OwnerReferences) > 0 || x.isLeft[owner.UID]):
			x.follow(o, chain, " (a dependent)", owner)
		default:
			fix := "if it should go, delete the owner, or the object itself"
			if x.leaks != nil {
				fix = "if it should go, remove or correct this reference; if it may stay, name it or its owner in Except"
			}
			x.report(o, chain, fmt.Sprintf("it was not deleted, and its owner %s still exists", owner), fix)
		}
	}
	if !isExplained && len(existing) == 0 {
		x.blameDaemon(o, chain, garbageCollector, "collected it")
	}
}

func (x *explainer) visitUnowned(o *object, chain []link) {
	cause := "it was not deleted, and it has no owner references"
	fix := "if it should go, delete it, or give it an owner reference"
	former, isOrphan := x.daemon.orphanedBy[o.UID]
	isLeak := x.leaks != nil && x.isLeft[o.UID]
	stuck := x.stuckBefore(o)
	switch {
	case isOrphan && x.orphaning[former.UID] != nil:
		cause = fmt.Sprintf("its owner %s had the finalizer orphan, so the dependents stay", x.orphaning[former.UID])
		fix = "if it should stay, name it in Except; otherwise do not give the owner this finalizer"
	case isOrphan:
		cause = fmt.Sprintf("its owner %s was deleted with the policy Orphan", x.now.ownerName(o, former))
		fix = "if it should go, delete the owner with client.PropagationPolicy(metav1.DeletePropagationBackground)"
		if former.Kind == "Job" && former.APIVersion == "batch/v1" || former.Kind == "ReplicationController" {
			fix += "; the default for a " + former.Kind + " is Orphan"
		}
	case isLeak && x.leaks.ancestors[o.UID]:
		cause = fmt.Sprintf("it is an owner of %s, not a dependent", x.leaks.owner)
		fix = "if it should go, swap the arguments of controllerutil.SetControllerReference, which takes the owner first; " +
			"if it may stay, create it before the mark, or name it in Except"
	case o.is(leaseKind):
		// With an owner, a manager would lose its Lease while it runs.
		fix = "if it is for leader election, it must stay, so name it in Except; otherwise let its creator delete it"
	case len(stuck) > 0:
		cause += fmt.Sprintf("; a finalizer of %s may still delete it", namesOf(stuck))
		fix = "first correct what holds " + namesOf(stuck)
	case x.daemon.cameBack[o.UID]:
		cause = "an object of this name was deleted before, and it was created again without owner references"
		if isLeak {
			fix = fixLeak(o, x.leaks.owner, x.leaks.mark)
		}
		fix = "if an operator has brought it back, maybe after an earlier test, stop that operator or delete what it creates the " +
			"object for; otherwise, " + fix
	case isLeak:
		fix = fixLeak(o, x.leaks.owner, x.leaks.mark)
	}
	x.report(o, chain, cause, fix)
}

// stuckBefore returns the terminating objects whose controllers may delete o when they continue.
func (x *explainer) stuckBefore(o *object) []*object {
	if !x.isLeft[o.UID] {
		return nil
	}
	var stuck []*object
	for _, it := range x.stuck {
		// In a search for leaks, all objects of the test are among those that are left.
		if x.isLeft[it.UID] || x.leaks == nil && it.Namespace == o.Namespace {
			stuck = append(stuck, it)
		}
	}
	return stuck
}

// fixLeak begins with a condition, because the object may be an input of the test, or belong to another test.
func fixLeak(o, owner *object, mark *mark) string {
	fix := "if the operator created it for this owner, "
	if owner.Namespace == "" || owner.Namespace == o.Namespace {
		fix += "give it an owner reference with controllerutil.SetControllerReference"
	} else {
		fix += "delete it in a finalizer of the owner, which cannot own objects outside its namespace"
	}
	switch {
	case o.Namespace == "" && !o.is(namespaceKind):
		return fix + "; if it belongs to a parallel test or may stay, name it or its kind in Except"
	case mark != nil && len(mark.namespaces) == 0 && (o.Namespace == "" || o.Namespace != owner.Namespace):
		fix += "; if it belongs to a parallel test, pass your namespaces to Mark"
	}
	return fix + "; if it may stay, name it in Except"
}
