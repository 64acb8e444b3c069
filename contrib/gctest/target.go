package gctest

import (
	"errors"
	"fmt"
	"reflect"
	"sort"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
)

// Object is a typed or unstructured Kubernetes object. Each client.Object of controller-runtime is one.
//
// Its kind comes from its TypeMeta, from client-go's scheme.Scheme, from the name of its Go type if only one API group has
// such a kind, or from the object on the server that has its UID. The assertions never change an Object.
type Object interface {
	metav1.Object
	runtime.Object
}

// target is an Object whose kind is known.
type target struct {
	// Nil if no object has the UID, and nothing else tells the kind.
	resource        *resource
	namespace, name string
	// Empty if the test knows only the name.
	uid types.UID
}

func (t target) String() string {
	if t.resource == nil {
		return t.name
	}
	return displayName(t.resource.groupKind(), t.namespace, t.name)
}

// matches ignores the UID. An empty name matches all objects of the kind.
func (t target) matches(o *object) bool {
	return t.resource != nil && o.is(t.resource.groupKind()) &&
		(t.namespace == o.Namespace && t.name == o.Name || t.name == "" && (t.namespace == "" || t.namespace == o.Namespace))
}

// contains is true if the target is the namespace of an object.
func (t target) contains(o *object) bool {
	return t.resource != nil && t.resource.groupKind() == namespaceKind && t.name != "" && t.name == o.Namespace
}

// permanentError is an error that no retry corrects, such as a mistake in the test.
type permanentError struct{ error }

func (e permanentError) Unwrap() error {
	return e.error
}

func permanentf(format string, args ...any) error {
	return permanentError{fmt.Errorf(format, args...)}
}

// resolve finds the kinds of objects. If isPattern is true, they need no name.
func (r *reader) resolve(objects []Object, isPattern bool) ([]target, error) {
	if len(objects) == 0 {
		return nil, nil
	}
	c, err := r.discover()
	if err != nil {
		return nil, err
	}
	var all *snapshot
	targets := make([]target, len(objects))
	for i, o := range objects {
		if value := reflect.ValueOf(o); o == nil || value.Kind() == reflect.Pointer && value.IsNil() {
			return nil, permanentf("object %d is nil", i+1)
		}
		t := &targets[i]
		*t = target{namespace: o.GetNamespace(), name: o.GetName(), uid: o.GetUID()}
		if t.name == "" && !isPattern {
			return nil, permanentf("the %T has no name", o)
		}
		if t.resource, err = c.resourceOf(o); err != nil && t.uid == "" {
			return nil, err
		} else if err != nil {
			if all == nil {
				if all, err = r.snapshot(""); err != nil {
					return nil, err
				}
			}
			if found := all.byUID[t.uid]; found != nil {
				t.resource = found.resource
			} else if gaps := all.gaps(); len(gaps) > 0 {
				return nil, errors.New(gaps[0])
			}
			continue
		}
		if !t.resource.namespaced {
			// controller-runtime's client ignores it, too.
			t.namespace = ""
		} else if t.namespace == "" && t.name != "" {
			return nil, permanentf("%s has no namespace, but the kind %s is namespaced", t, t.resource.kind)
		}
	}
	return targets, nil
}

func (c *catalog) resourceOf(o Object) (*resource, error) {
	kind := o.GetObjectKind().GroupVersionKind()
	if _, isPartial := o.(*metav1.PartialObjectMetadata); !isPartial && (kind.Kind == "" || kind.Version == "") {
		if registered, _, err := scheme.Scheme.ObjectKinds(o); err == nil {
			kind = registered[0]
		}
	}
	if kind.Kind != "" && kind.Version != "" {
		if found := c.find(kind.GroupKind()); found != nil {
			return found, nil
		}
		if gap := c.gaps[kind.Group]; gap != "" {
			return nil, errors.New(gap)
		}
		advice := "install its CustomResourceDefinition"
		if similar := c.similarTo(kind.GroupKind()); similar != nil {
			advice = fmt.Sprintf("did you mean %s in %s?", similar.kind, similar.apiVersion())
		}
		return nil, permanentf("the API server has no kind %s in %s; %s", kind.Kind, kind.GroupVersion(), advice)
	}

	// Many operators keep their types in a scheme of their own.
	for _, gap := range c.gaps {
		return nil, fmt.Errorf("cannot tell the kind of the %T: %s", o, gap)
	}
	typeName := reflect.Indirect(reflect.ValueOf(o)).Type().Name()
	var found *resource
	var groups []string
	for _, it := range c.resources {
		// A kind in the scheme has another Go type.
		if it.kind == typeName && !scheme.Scheme.Recognizes(it.GroupVersion().WithKind(it.kind)) {
			found, groups = it, append(groups, it.Group)
		}
	}
	sort.Strings(groups)
	if len(groups) == 1 {
		return found, nil
	}
	reason := "the API server has no custom kind " + typeName
	if len(groups) > 1 {
		reason = fmt.Sprintf("the groups %s have a kind %s", strings.Join(groups, " and "), typeName)
	}
	return nil, permanentf("cannot tell the kind of the %T, because %s; set its apiVersion and kind, or add its type to "+
		"client-go's scheme.Scheme", o, reason)
}

// similarTo returns the kind that was probably meant: one with other capitals, in the plural, or in another group.
func (c *catalog) similarTo(kind schema.GroupKind) *resource {
	var similar *resource
	for _, it := range c.resources {
		isSimilar := strings.EqualFold(it.kind, kind.Kind) || strings.EqualFold(it.Resource, kind.Kind)
		if isSimilar && (similar == nil || it.Group == kind.Group) {
			similar = it
		}
	}
	return similar
}
