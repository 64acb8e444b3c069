package gctest

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file explains why a deleted object still exists.

const (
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

// waitsForOperator tells whether a terminating object has a finalizer that is not one of Kubernetes.
func waitsForOperator(o *object) bool {
	builtIn := []string{metav1.FinalizerDeleteDependents, metav1.FinalizerOrphanDependents, claimFinalizer, volumeFinalizer, cleanupFinalizer}
	for _, finalizer := range o.Finalizers {
		if o.isTerminating() && !hasEntry(builtIn, finalizer) && absentControllers[finalizer] == "" {
			return true
		}
	}
	return false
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
		cause := "no controller has " + pending
		fix := "keep its controller running until the object is gone, and look for errors in its log; or " + removeByHand
		if x.leaks != nil && x.leaks.owner.UID == o.UID {
			fix = "if the test calls Reconcile itself, delete the owner and call Reconcile before mark.AssertCollectedWith; or " + fix
		}
		owner := uidSet{o.UID: true}
		dependents := x.now.filter(func(it *object) bool { return owner.hasAnyOwnerOf(it) && !it.isTerminating() })
		if len(dependents) > 0 && o.deletionPolicy() == metav1.DeletePropagationBackground {
			cause += "; the object's dependents are collected only after that"
			fix = "if the controller waits for the dependents, it must delete them itself; otherwise " + fix
		}
		x.report(o, chain, cause, fix)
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
