package gctest

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const useSetOwnerReference = "; controllerutil.SetControllerReference does that"

// mistake says what is wrong with an owner reference.
type mistake struct{ cause, fix string }

func kindOf(reference metav1.OwnerReference) schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(reference.APIVersion, reference.Kind)
}

// ownerName returns the owner as the garbage collector looks for it.
func (s *snapshot) ownerName(dependent *object, reference metav1.OwnerReference) string {
	kind, namespace := kindOf(reference).GroupKind(), dependent.Namespace
	if r := s.catalog.find(kind); r != nil && !r.namespaced {
		namespace = ""
	}
	return displayName(kind, namespace, reference.Name)
}

// mistakeIn checks a reference against the snapshot. It returns nil for a correct reference, also if the owner is gone.
func (s *snapshot) mistakeIn(dependent *object, reference metav1.OwnerReference) *mistake {
	kind, owner := kindOf(reference), s.byUID[reference.UID]
	named := s.catalog.find(kind.GroupKind())
	if named == nil || !hasEntry(named.versions, kind.Version) {
		if s.catalog.gaps[kind.Group] != "" {
			return nil
		}
		meant := s.catalog.similarTo(kind.GroupKind())
		if owner != nil {
			meant = owner.resource
		}
		fix := "correct the reference, or install the CustomResourceDefinition of this kind"
		if meant != nil {
			fix = fmt.Sprintf("write apiVersion %q and kind %q%s", meant.apiVersion(), meant.kind, useSetOwnerReference)
		}
		return &mistake{fmt.Sprintf("its owner reference has apiVersion %q and kind %q, which the API server does not serve",
			reference.APIVersion, reference.Kind), fix}
	}
	const deleteInCode = "remove the reference, and let the operator delete the object, with a finalizer on the owner"
	switch {
	case owner != nil && owner.resource.groupKind() != named.groupKind():
		return &mistake{
			fmt.Sprintf("its owner reference has the kind %s, but the UID of %s", kind.GroupKind(), owner),
			fmt.Sprintf("write apiVersion %q and kind %q%s", owner.resource.apiVersion(), owner.resource.kind, useSetOwnerReference),
		}
	case named.namespaced && dependent.Namespace == "":
		return &mistake{
			fmt.Sprintf("it is cluster-scoped, but its owner %s is namespaced; no garbage collector follows such a reference",
				displayName(kind.GroupKind(), "", reference.Name)),
			deleteInCode,
		}
	case owner != nil && named.namespaced && owner.Namespace != dependent.Namespace:
		return &mistake{
			fmt.Sprintf("its owner %s is in another namespace, so the owner counts as deleted", owner),
			"create it in the owner's namespace; or " + deleteInCode,
		}
	case owner != nil && owner.Name != reference.Name:
		return &mistake{
			fmt.Sprintf("its owner reference has the name %q, but the UID of %s", reference.Name, owner),
			fmt.Sprintf("write the name %q%s", owner.Name, useSetOwnerReference),
		}
	}
	if namesake := s.namesake(dependent, reference); namesake != nil {
		return &mistake{
			fmt.Sprintf("its owner reference names %s, but with another UID, so the owner counts as deleted", namesake),
			"unless the owner was deleted and created again, write its UID" + useSetOwnerReference,
		}
	}
	return nil
}

// namesake returns the object with the kind and the name of a reference whose UID no object has.
func (s *snapshot) namesake(dependent *object, reference metav1.OwnerReference) *object {
	named := s.catalog.find(kindOf(reference).GroupKind())
	if named == nil || s.byUID[reference.UID] != nil {
		return nil
	}
	if !named.namespaced {
		return s.named(named.groupKind(), "", reference.Name)
	}
	return s.named(named.groupKind(), dependent.Namespace, reference.Name)
}
