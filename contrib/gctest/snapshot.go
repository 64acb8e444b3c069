package gctest

import (
	"fmt"
	"sort"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

var (
	namespaceKind  = schema.GroupKind{Kind: "Namespace"}
	podKind        = schema.GroupKind{Kind: "Pod"}
	nodeKind       = schema.GroupKind{Kind: "Node"}
	claimKind      = schema.GroupKind{Kind: "PersistentVolumeClaim"}
	volumeKind     = schema.GroupKind{Kind: "PersistentVolume"}
	leaseKind      = schema.GroupKind{Group: "coordination.k8s.io", Kind: "Lease"}
	definitionKind = schema.GroupKind{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}
)

var namespaceResource = &resource{
	GroupVersionResource: schema.GroupVersionResource{Version: "v1", Resource: "namespaces"},
	kind:                 "Namespace",
}

// resource is a kind that the API server serves.
type resource struct {
	// With the preferred version.
	schema.GroupVersionResource
	kind       string
	versions   []string
	namespaced bool
	// False for kinds such as TokenReview, whose objects are not stored.
	isStored bool
}

func (r *resource) groupKind() schema.GroupKind {
	return schema.GroupKind{Group: r.Group, Kind: r.kind}
}

func (r *resource) apiVersion() string {
	return r.GroupVersion().String()
}

// isEvent is true in both groups of Events. They expire by themselves, and no garbage collector deletes them.
func (r *resource) isEvent() bool {
	return r.Resource == "events" && (r.Group == "" || r.Group == "events.k8s.io")
}

// catalog is the result of discovery.
type catalog struct {
	resources []*resource
	// Why resources may be missing, by API group.
	gaps map[string]string
}

func (c *catalog) find(kind schema.GroupKind) *resource {
	for _, r := range c.resources {
		if r.groupKind() == kind {
			return r
		}
	}
	return nil
}

// object is the metadata of a stored object, and the few other fields that explain why it stays.
type object struct {
	metav1.ObjectMeta
	resource *resource
	// Of a pod.
	nodeName string
	claims   []string
	// Of a volume.
	phase                     string
	claimNamespace, claimName string
	// Of a namespace.
	specFinalizers []string
	failures       []string
}

// String returns the name as kubectl takes it.
func (o *object) String() string {
	return displayName(o.resource.groupKind(), o.Namespace, o.Name)
}

func displayName(kind schema.GroupKind, namespace, name string) string {
	text := strings.ToLower(kind.String()) + "/" + name
	if namespace != "" {
		text += " -n " + namespace
	}
	return text
}

func (o *object) is(kind schema.GroupKind) bool {
	return o.resource.groupKind() == kind
}

func (o *object) isTerminating() bool {
	return o.DeletionTimestamp != nil
}

// deletionPolicy is the policy with which a garbage collector deletes an object.
func (o *object) deletionPolicy() metav1.DeletionPropagation {
	switch {
	case o.orphansDependents():
		return metav1.DeletePropagationOrphan
	case hasEntry(o.Finalizers, metav1.FinalizerDeleteDependents):
		return metav1.DeletePropagationForeground
	}
	return metav1.DeletePropagationBackground
}

func (o *object) orphansDependents() bool {
	return hasEntry(o.Finalizers, metav1.FinalizerOrphanDependents)
}

func (o *object) hasGracePeriod() bool {
	return o.DeletionGracePeriodSeconds != nil && *o.DeletionGracePeriodSeconds > 0
}

// isFromKubernetes is true for objects that exist without the code under test, such as the IPAddress of a Service.
func (o *object) isFromKubernetes() bool {
	if len(o.OwnerReferences) > 0 {
		return false
	}
	isFromServer := len(o.ManagedFields) > 0
	for _, it := range o.ManagedFields {
		isFromServer = isFromServer && it.Manager == "kube-apiserver"
	}
	// The last two come from kube-controller-manager, if the tests use an existing cluster. An empty ServiceAccount
	// has no field managers, whoever has created it.
	return isFromServer ||
		o.is(schema.GroupKind{Kind: "ServiceAccount"}) && o.Name == "default" && len(o.ManagedFields) == 0 ||
		o.is(schema.GroupKind{Kind: "ConfigMap"}) && o.Name == "kube-root-ca.crt"
}

// snapshot has the objects of an API server, except Events. The resources are not listed at the same instant.
type snapshot struct {
	catalog *catalog
	// Sorted by name.
	objects []*object
	byUID   map[types.UID]*object
	// The errors of lists that have failed.
	unlisted map[schema.GroupKind]string
}

func newSnapshot(catalog *catalog, objects []*object, unlisted map[schema.GroupKind]string) *snapshot {
	s := &snapshot{catalog: catalog, byUID: map[types.UID]*object{}, unlisted: unlisted}
	for _, o := range objects {
		// An aggregated API can serve the same object in two groups.
		if s.byUID[o.UID] == nil {
			s.byUID[o.UID] = o
			s.objects = append(s.objects, o)
		}
	}
	sortObjects(s.objects)
	return s
}

func sortObjects(objects []*object) {
	names := make(map[*object]string, len(objects))
	for _, o := range objects {
		names[o] = o.String()
	}
	sort.SliceStable(objects, func(i, j int) bool { return names[objects[i]] < names[objects[j]] })
}

// gaps says why objects may be missing. It is empty if the snapshot is complete.
func (s *snapshot) gaps() []string {
	var gaps []string
	for _, gap := range s.catalog.gaps {
		gaps = append(gaps, gap)
	}
	for kind, failure := range s.unlisted {
		gaps = append(gaps, fmt.Sprintf("cannot list the kind %s: %s", kind, failure))
	}
	sort.Strings(gaps)
	return gaps
}

func (s *snapshot) filter(keep func(*object) bool) []*object {
	var kept []*object
	for _, o := range s.objects {
		if keep(o) {
			kept = append(kept, o)
		}
	}
	return kept
}

func (s *snapshot) named(kind schema.GroupKind, namespace, name string) *object {
	for _, o := range s.objects {
		if o.Name == name && o.Namespace == namespace && o.is(kind) {
			return o
		}
	}
	return nil
}

// uidSet is a set of objects.
type uidSet map[types.UID]bool

func (set uidSet) hasAnyOwnerOf(o *object) bool {
	for _, reference := range o.OwnerReferences {
		if set[reference.UID] {
			return true
		}
	}
	return false
}

func (set uidSet) hasAllOwnersOf(o *object) bool {
	for _, reference := range o.OwnerReferences {
		if !set[reference.UID] {
			return false
		}
	}
	return len(o.OwnerReferences) > 0
}

// grow adds the objects that belong to the set, until there are no more.
func (set uidSet) grow(s *snapshot, belongs func(*object) bool) {
	for size := -1; size != len(set); {
		size = len(set)
		for _, o := range s.objects {
			if !set[o.UID] && belongs(o) {
				set[o.UID] = true
			}
		}
	}
}
