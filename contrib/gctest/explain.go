package gctest

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	waitLonger        = "look at gc-daemon's log; on a slow machine, wait longer with Within"
	removeByHand      = "remove the finalizer in the test"
	claimFinalizer    = "kubernetes.io/pvc-protection"
	volumeFinalizer   = "kubernetes.io/pv-protection"
	cleanupFinalizer  = "customresourcecleanup.apiextensions.k8s.io"
	contentsFinalizer = "kubernetes"
)

// absentControllers has the finalizers of controllers that run in a cluster, but neither in envtest nor in gc-daemon.
var absentControllers = map[string]string{
	"batch.kubernetes.io/job-tracking":            "the Job controller",
	"service.kubernetes.io/load-balancer-cleanup": "the cloud controller manager",
	"kubernetes.io/vac-protection":                "kube-controller-manager",
	"kubernetes.io/pv-controller":                 "kube-controller-manager",
	"networking.k8s.io/service-cidr-finalizer":    "kube-controller-manager",
	"resource.kubernetes.io/delete-protection":    "kube-controller-manager",
}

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
	// Only for leaks, for which a deletion by hand is not the answer: what to do about an object without owners.
	fixUnowned func(*object) string
}

// explainer follows the objects that are left to those that hold them.
type explainer struct {
	evidence
	findings findings
	isLeft   uidSet
	visited  uidSet
}

// link is an object that waits for the next one in a chain.
type link struct {
	object *object
	how    string
}

// explain is a pure function.
func explain(e evidence) findings {
	x := explainer{evidence: e, isLeft: uidSet{}, visited: uidSet{}}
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
	var held []string
	for i := len(chain) - 1; i >= 0; i-- {
		held = append(held, chain[i].object.String()+chain[i].how)
	}
	x.findings.add(o.String(), strings.Join(held, ", which holds "), cause, fix)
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

func (x *explainer) visitTerminating(o *object, chain []link) {
	waitsForKubelet := o.is(podKind) && o.nodeName != "" && o.hasGracePeriod()
	if waitsForKubelet {
		x.visitBoundPod(o, chain)
	}
	for _, finalizer := range o.specFinalizers {
		if finalizer == contentsFinalizer {
			x.visitContents(o, chain)
		} else {
			x.report(o, chain, "it waits for "+finalizer+" in spec.finalizers", "remove the entry through the subresource finalize")
		}
	}
	for _, finalizer := range o.Finalizers {
		x.visitFinalizer(o, chain, finalizer)
	}
	if !waitsForKubelet && len(o.specFinalizers)+len(o.Finalizers) == 0 {
		x.report(o, chain, "it is being deleted and has no finalizers, but the API server has not removed it", "delete it again")
	}
}

func (x *explainer) visitFinalizer(o *object, chain []link, finalizer string) {
	pending := "removed the finalizer " + finalizer
	switch {
	case finalizer == metav1.FinalizerDeleteDependents:
		blockers := x.now.filter(func(it *object) bool { return blocks(it, o) && !isIn(chain, it) && it != o })
		if len(blockers) == 0 || x.obstacle(o, garbageCollector) != nil {
			x.blameDaemon(o, chain, garbageCollector, pending)
		} else {
			x.follow(o, chain, " (foreground deletion)", blockers...)
		}
	case finalizer == metav1.FinalizerOrphanDependents:
		x.blameDaemon(o, chain, garbageCollector, pending)
	case finalizer == claimFinalizer:
		pods := x.now.filter(func(it *object) bool {
			return it.Namespace == o.Namespace && it.nodeName != "" && hasEntry(it.claims, o.Name)
		})
		if len(pods) == 0 || x.obstacle(o, claimProtection) != nil {
			x.blameDaemon(o, chain, claimProtection, pending)
		}
		x.follow(o, chain, " (a claim in use)", pods...)
	case finalizer == volumeFinalizer && o.phase == "Bound" && o.claimName == "":
		x.report(o, chain, "the volume is protected while its phase is Bound, and spec.claimRef names no claim",
			"set status.phase to Released in the test")
	case finalizer == volumeFinalizer:
		claim := x.now.named(claimKind, o.claimNamespace, o.claimName)
		if o.phase == "Bound" && claim != nil && x.obstacle(o, volumeProtection) == nil {
			x.follow(o, chain, " (a bound volume)", claim)
		} else {
			x.blameDaemon(o, chain, volumeProtection, pending)
		}
	case finalizer == cleanupFinalizer:
		objects := x.now.filter(func(it *object) bool { return it.resource.GroupResource().String() == o.Name })
		if len(objects) == 0 {
			x.report(o, chain, "the API server has not "+pending+" yet", "wait longer with Within; the API server checks every 5s")
		}
		x.follow(o, chain, "", objects...)
	case absentControllers[finalizer] != "":
		x.report(o, chain, fmt.Sprintf("the finalizer %s belongs to %s, which envtest does not run", finalizer, absentControllers[finalizer]),
			removeByHand)
	default:
		x.report(o, chain, "no controller has "+pending,
			"keep its controller running until the object is gone, and look for errors in its log; or "+removeByHand)
	}
}

func blocks(dependent, owner *object) bool {
	// gc-daemon does not let an object in another namespace block its owner.
	if owner.Namespace != "" && dependent.Namespace != "" && owner.Namespace != dependent.Namespace {
		return false
	}
	for _, reference := range dependent.OwnerReferences {
		if reference.UID == owner.UID && reference.BlockOwnerDeletion != nil && *reference.BlockOwnerDeletion {
			return true
		}
	}
	return false
}

func (x *explainer) visitBoundPod(pod *object, chain []link) {
	const force = "; or delete the pod with client.GracePeriodSeconds(0)"
	const option = "start gctest with WithNodelessPodDeletion()"
	cause := fmt.Sprintf("the pod is bound to the node %s, and envtest has no kubelet that ends it", pod.nodeName)
	hasNode := x.now.named(nodeKind, "", pod.nodeName) != nil
	switch {
	case hasNode && x.daemon.runs(nodelessPods):
		x.report(pod, chain, cause, "delete the Node"+force)
	case hasNode:
		x.report(pod, chain, cause, "delete the Node, and "+option+force)
	case !x.daemon.runs(nodelessPods):
		x.report(pod, chain, cause, option+force)
	default:
		x.blameDaemon(pod, chain, nodelessPods, "ended the pod")
	}
}

func (x *explainer) visitContents(namespace *object, chain []link) {
	contents := x.now.filter(func(it *object) bool { return it.Namespace == namespace.Name })
	hasPods, hasUndeleted := false, false
	var terminating []*object
	for _, it := range contents {
		hasPods = hasPods || it.is(podKind) && it.isTerminating()
		if it.isTerminating() {
			terminating = append(terminating, it)
		} else {
			hasUndeleted = true
			// The findings for the namespace cover them.
			x.visited[it.UID] = true
		}
	}
	switch {
	case x.obstacle(namespace, namespaceController) != nil:
		x.blameDaemon(namespace, chain, namespaceController, "deleted its contents")
	case len(namespace.failures) > 0:
		x.report(namespace, chain, strings.Join(namespace.failures, "; "), "correct this error; gc-daemon then tries again")
	case hasUndeleted && !hasPods:
		x.blameDaemon(namespace, chain, namespaceController, "deleted its contents")
	case len(contents) == 0:
		x.blameDaemon(namespace, chain, namespaceController, "removed the namespace")
	}
	how := ""
	if hasPods && hasUndeleted {
		how = " (its other objects are deleted after its pods)"
	}
	x.follow(namespace, chain, how, terminating...)
}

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
			isExplained = isExplained || !x.isResolvable(o, reference)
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
			x.report(o, chain, fmt.Sprintf("its owner %s is gone, but its other owner %s still exists", shortList(gone), owner),
				"delete that owner too; an object is collected when all its owners are gone")
		case !isIn(chain, owner) && owner != o && (owner.isTerminating() || len(owner.OwnerReferences) > 0 || x.isLeft[owner.UID]):
			x.follow(o, chain, " (a dependent)", owner)
		default:
			fix := "delete the owner, or the object itself"
			if x.fixUnowned != nil {
				fix = "if it should go, remove or correct this reference; if it may stay, name it or its owner in Except"
			}
			x.report(o, chain, fmt.Sprintf("it was not deleted, and its owner %s still exists", owner), fix)
		}
	}
	if !isExplained && len(existing) == 0 {
		x.blameDaemon(o, chain, garbageCollector, "collected it")
	}
}

// isResolvable tells whether a garbage collector can look for the owner.
func (x *explainer) isResolvable(o *object, reference metav1.OwnerReference) bool {
	named := x.now.catalog.find(kindOf(reference).GroupKind())
	return named != nil && hasEntry(named.versions, kindOf(reference).Version) && (o.Namespace != "" || !named.namespaced)
}

func (x *explainer) visitUnowned(o *object, chain []link) {
	if owner, ok := x.daemon.orphanedBy[o.UID]; ok {
		fix := "delete the owner with client.PropagationPolicy(metav1.DeletePropagationBackground)"
		if owner.Kind == "Job" && owner.APIVersion == "batch/v1" || owner.Kind == "ReplicationController" {
			fix += "; the default for a " + owner.Kind + " is Orphan"
		}
		x.report(o, chain, fmt.Sprintf("its owner %s was deleted with the policy Orphan", x.now.ownerName(o, owner)), fix)
		return
	}
	fix := "delete it, or give it an owner reference"
	if x.fixUnowned != nil && x.isLeft[o.UID] {
		fix = x.fixUnowned(o)
	}
	x.report(o, chain, "it was not deleted, and it has no owner references", fix)
}

// obstacle says why a controller of gc-daemon cannot change an object, or returns nil.
func (x *explainer) obstacle(o *object, controller string) *mistake {
	namespace := o.Namespace
	if o.is(namespaceKind) {
		namespace = o.Name
	}
	switch {
	case x.daemon.isPaused:
		return &mistake{"the collector is paused", "call Resume first"}
	case !x.daemon.isRunning:
		return &mistake{"it does not run", "call Stop later; if the test has not called it, look at gc-daemon's log"}
	case x.daemon.status.DryRun:
		return &mistake{"it runs with --dry-run", "remove this flag"}
	case !x.daemon.runs(controller):
		return &mistake{controller + " is turned off", "add it to --controllers in WithFlags"}
	case !x.daemon.covers(namespace) && namespace == "":
		return &mistake{"WithNamespaces excludes cluster-scoped objects", "remove WithNamespaces, or clean up this object in the test"}
	case !x.daemon.covers(namespace):
		return &mistake{"WithNamespaces excludes the namespace " + namespace, "add the namespace to WithNamespaces"}
	}
	return nil
}

// blameDaemon reports that the next step is gc-daemon's.
func (x *explainer) blameDaemon(o *object, chain []link, controller, step string) {
	cause := "gc-daemon has not " + step
	if found := x.obstacle(o, controller); found != nil {
		x.report(o, chain, cause+", because "+found.cause, found.fix)
	} else if problem := x.daemon.status.problemWith(o); problem != "" {
		x.report(o, chain, cause+"; its status says: "+problem, "remove this obstacle; gc-daemon then continues")
	} else {
		x.report(o, chain, cause+" yet", waitLonger)
	}
}

func (s daemonStatus) problemWith(o *object) string {
	uids := []types.UID{o.UID}
	for _, reference := range o.OwnerReferences {
		uids = append(uids, reference.UID)
	}
	find := func(list statusList, uids ...types.UID) string {
		for _, it := range list.Items {
			for _, uid := range uids {
				if strings.Contains(it.Name, "("+string(uid)+")") {
					return it.Message
				}
			}
		}
		return ""
	}
	for _, problem := range []string{find(s.FailingObjects, o.UID), find(s.WaitingOrphanedOwners, o.UID), find(s.HeldCascades, uids...)} {
		if problem != "" {
			return problem
		}
	}
	for _, it := range s.FailingKinds.Items {
		if it.Name == o.resource.GroupResource().String() {
			return it.Message
		}
	}
	return s.NotReady
}
