package gctest

import (
	"strings"

	"k8s.io/apimachinery/pkg/types"
)

// This file explains why gc-daemon has not taken a step.

// obstacle says why a controller of gc-daemon cannot change an object, or returns nil.
func (x *explainer) obstacle(o *object, controller string) *mistake {
	namespace := o.Namespace
	if o.is(namespaceKind) {
		namespace = o.Name
	}
	switch {
	case x.daemon.isPaused:
		return &mistake{"the collector is paused", "after Pause, call Resume first; PauseDuring lasts until the clean-up, even " +
			"through AfterEach, so make this call in a t.Cleanup or DeferCleanup that you register before PauseDuring"}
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
	} else if failure := x.daemon.lastError[o.UID]; failure != "" {
		x.report(o, chain, cause+"; its last request failed: "+failure, "remove this obstacle; gc-daemon then continues")
	} else {
		x.report(o, chain, cause+" yet", "look at gc-daemon's log; on a slow machine, wait longer with Within")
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
