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

// isResolvable tells whether a garbage collector can look for the owner.
func (s *snapshot) isResolvable(dependent *object, reference metav1.OwnerReference) bool {
	named := s.catalog.find(kindOf(reference).GroupKind())
	return named != nil && hasEntry(named.versions, kindOf(reference).Version) && (dependent.Namespace != "" || !named.namespaced)
}

// mistakeIn checks a reference against the snapshot. It returns nil for a correct reference, also if the owner is gone.
func (s *snapshot) mistakeIn(dependent *object, reference metav1.OwnerReference) *mistake {
	kind, owner := kindOf(reference), s.byUID[reference.UID]
	named := s.catalog.find(kind.GroupKind())
	if named == nil || !hasEntry(named.versions, kind.Version) {
		if s.catalog.gaps[kind.Group] != "" {
			return nil
		}
		similar := s.catalog.similarTo(kind.GroupKind())
		if owner != nil {
			similar = owner.resource
		}
		fix := "correct the reference, or install the CustomResourceDefinition of this kind"
		if similar != nil {
			fix = fmt.Sprintf("write apiVersion %q and kind %q%s", similar.apiVersion(), similar.kind, useSetOwnerReference)
		}
		return &mistake{fmt.Sprintf("its owner reference has apiVersion %q and kind %q, which the API server does not serve",
			reference.APIVersion, reference.Kind), fix}
	}
	if owner != nil && owner.is(named.groupKind()) && owner.Name == reference.Name &&
		(!named.namespaced || owner.Namespace == dependent.Namespace) {
		return nil
	}
	const deleteInCode = "remove the reference, and let the operator delete the object, with a finalizer on the owner"
	meant := s.namedBy(dependent, reference)
	switch {
	case owner != nil && meant != nil && meant.UID != dependent.UID:
		return &mistake{
			fmt.Sprintf("its owner reference names %s, but has the UID of %s", meant, owner),
			"write the UID of the object that it names, or name the object with this UID" + useSetOwnerReference,
		}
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
	if owner == nil && meant != nil {
		return &mistake{
			fmt.Sprintf("its owner reference names %s, but with another UID, so the owner counts as deleted", meant),
			"unless the owner was deleted and created again, write its UID" + useSetOwnerReference,
		}
	}
	return nil
}

// namedBy returns the object with the kind and the name of a reference, whatever its UID is.
func (s *snapshot) namedBy(dependent *object, reference metav1.OwnerReference) *object {
	named := s.catalog.find(kindOf(reference).GroupKind())
	if named == nil {
		return nil
	}
	if !named.namespaced {
		return s.named(named.groupKind(), "", reference.Name)
	}
	return s.named(named.groupKind(), dependent.Namespace, reference.Name)
}
