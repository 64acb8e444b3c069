package gctest

import (
	"sort"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// effect is what gc-daemon has done about a reference to an absent owner. The values continue the cause in a finding.
type effect string

const (
	notDropped       effect = ""
	objectDeleted    effect = "; gc-daemon has deleted the object for this reason"
	referenceRemoved effect = "; gc-daemon has removed the reference for this reason"
	requestFailed    effect = "; gc-daemon has tried to remove the object or the reference for this reason"
)

// referenceUse is an owner reference that an object has had.
type referenceUse struct {
	dependent *object
	reference metav1.OwnerReference
	effect    effect
}

type useKey struct {
	dependent, owner       types.UID
	apiVersion, kind, name string
}

func (u referenceUse) key() useKey {
	return useKey{u.dependent.UID, u.reference.UID, u.reference.APIVersion, u.reference.Kind, u.reference.Name}
}

// history has the objects and the owner references that have existed during an assertion or since its mark. The garbage
// collector removes most wrong references or their objects at once, so no single snapshot has them.
type history struct {
	catalog *catalog
	// The first version of each object in the snapshots, and then the owners that were deleted before them.
	objects []*object
	isKnown uidSet
	// The references in the snapshots, and then those that gc-daemon has dropped.
	uses    []referenceUse
	hasUses map[useKey]bool
	// The owners that no snapshot has.
	wasDeletedEarlier uidSet
	// The UIDs in references that no object has had.
	neverExisted uidSet
}

func newHistory() *history {
	return &history{catalog: &catalog{}, isKnown: uidSet{}, hasUses: map[useKey]bool{}, wasDeletedEarlier: uidSet{}, neverExisted: uidSet{}}
}

func (h *history) known() *snapshot {
	return newSnapshot(h.catalog, h.objects, nil)
}

func (h *history) addCatalog(c *catalog) {
	for _, it := range c.resources {
		if h.catalog.find(it.groupKind()) == nil {
			h.catalog.resources = append(h.catalog.resources, it)
		}
	}
}

func (h *history) addObject(o *object) {
	if !h.isKnown[o.UID] {
		h.isKnown[o.UID], h.objects = true, append(h.objects, o)
	}
}

func (h *history) addEarlierOwner(o *object) {
	h.addObject(o)
	h.wasDeletedEarlier[o.UID] = true
}

func (h *history) addSnapshot(s *snapshot) {
	h.addCatalog(s.catalog)
	h.catalog.gaps = s.catalog.gaps
	for _, o := range s.objects {
		h.addObject(o)
		for _, reference := range o.OwnerReferences {
			if use := (referenceUse{o, reference, notDropped}); !h.hasUses[use.key()] {
				h.hasUses[use.key()], h.uses = true, append(h.uses, use)
			}
		}
	}
}

// objectOf returns the object of an entry. If its kind is no longer served, the name of the resource stands for the kind.
func (h *history) objectOf(entry journalEntry) *object {
	o := &object{ObjectMeta: metav1.ObjectMeta{Namespace: entry.Namespace, Name: entry.Name, UID: entry.UID}}
	o.resource = &resource{kind: entry.Resource}
	for _, it := range h.catalog.resources {
		if it.GroupResource().String() == entry.Resource {
			o.resource = it
		}
	}
	return o
}

// addRequests adds each reference that has counted as absent in a request, once.
func (h *history) addRequests(requests []journalEntry) {
	var dropped []referenceUse
	for _, entry := range requests {
		effect, ok := map[string]effect{"delete": objectDeleted, "patchOwnerReferences": referenceRemoved}[entry.Action]
		if entry.Answer != accepted && entry.Answer != "" {
			effect = requestFailed
		}
		for _, owner := range entry.Owners {
			if ok && owner.State == "absent" {
				dropped = append(dropped, referenceUse{h.objectOf(entry), owner.OwnerReference, effect})
			}
		}
	}
	// gc-daemon can send a request again, which then fails.
	sort.SliceStable(dropped, func(i, j int) bool {
		a, b := dropped[i].dependent.String(), dropped[j].dependent.String()
		return a < b || a == b && dropped[i].effect != requestFailed && dropped[j].effect == requestFailed
	})
	isAdded := map[useKey]bool{}
	for _, use := range dropped {
		if !isAdded[use.key()] {
			isAdded[use.key()], h.uses = true, append(h.uses, use)
		}
	}
}
