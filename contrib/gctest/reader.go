package gctest

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

const (
	// A list of a kind with a broken conversion webhook can hang.
	requestTimeout  = 10 * time.Second
	concurrentLists = 16
)

// reader reads the API server for the assertions. It has no cache.
type reader struct {
	discovery *discovery.DiscoveryClient
	metadata  metadata.Interface
	dynamic   dynamic.Interface
}

func newReader(cfg *rest.Config) (*reader, error) {
	cfg = rest.CopyConfig(cfg)
	// One snapshot takes a request for each kind.
	cfg.QPS, cfg.RateLimiter = -1, nil
	cfg.Timeout = requestTimeout
	// Otherwise each list of a deprecated kind prints a warning.
	cfg.WarningHandler = rest.NoWarnings{}
	client, err := rest.HTTPClientFor(cfg)
	if err != nil {
		return nil, err
	}
	var r reader
	if r.discovery, err = discovery.NewDiscoveryClientForConfigAndClient(cfg, client); err != nil {
		return nil, err
	}
	if r.metadata, err = metadata.NewForConfigAndClient(cfg, client); err != nil {
		return nil, err
	}
	if r.dynamic, err = dynamic.NewForConfigAndClient(cfg, client); err != nil {
		return nil, err
	}
	return &r, nil
}

func (r *reader) discover() (*catalog, error) {
	c := &catalog{gaps: map[string]string{}}
	groups, lists, err := r.discovery.ServerGroupsAndResources()
	var partial *discovery.ErrGroupDiscoveryFailed
	if errors.As(err, &partial) {
		for version, err := range partial.Groups {
			c.gaps[version.Group] = fmt.Sprintf("cannot discover the kinds of %s: %v", version, err)
		}
	} else if err != nil {
		return nil, fmt.Errorf("cannot discover the kinds of the API server: %w", err)
	}
	preferred := map[string]bool{}
	for _, group := range groups {
		preferred[group.PreferredVersion.GroupVersion] = true
	}
	sort.SliceStable(lists, func(i, j int) bool { return preferred[lists[i].GroupVersion] && !preferred[lists[j].GroupVersion] })
	known := map[string]*resource{}
	for _, list := range lists {
		version, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return nil, fmt.Errorf("cannot discover the kinds of the API server: %w", err)
		}
		for _, it := range list.APIResources {
			if strings.Contains(it.Name, "/") {
				continue
			}
			name := it.Name + "." + version.Group
			if known[name] == nil {
				known[name] = &resource{
					GroupVersionResource: version.WithResource(it.Name),
					kind:                 it.Kind,
					namespaced:           it.Namespaced,
					// A terminating definition has fewer verbs, but keeps these two.
					isStored: hasEntry(it.Verbs, "list") && hasEntry(it.Verbs, "delete"),
				}
				c.resources = append(c.resources, known[name])
			}
			known[name].versions = append(known[name].versions, version.Version)
		}
	}
	return c, r.addUndiscovered(c, known)
}

// addUndiscovered records a gap for each new definition that can have objects already. Discovery lags behind.
func (r *reader) addUndiscovered(c *catalog, known map[string]*resource) error {
	definitions := c.find(definitionKind)
	if definitions == nil {
		return nil
	}
	list, err := r.metadata.Resource(definitions.GroupVersionResource).List(context.Background(), metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("cannot list the CustomResourceDefinitions: %w", err)
	}
	for _, it := range list.Items {
		if known[it.Name] != nil {
			continue
		}
		definition, err := r.dynamic.Resource(definitions.GroupVersionResource).Get(context.Background(), it.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			continue
		} else if err != nil {
			return fmt.Errorf("cannot read the CustomResourceDefinition %s: %w", it.Name, err)
		}
		if _, group, _ := strings.Cut(it.Name, "."); isServed(definition) && c.gaps[group] == "" {
			c.gaps[group] = fmt.Sprintf("discovery does not show %s yet", it.Name)
		}
	}
	return nil
}

func isServed(definition *unstructured.Unstructured) bool {
	isEstablished, hasVersion := false, false
	for _, condition := range mapsAt(definition, "status", "conditions") {
		isEstablished = isEstablished || condition["type"] == "Established" && condition["status"] == "True"
	}
	for _, version := range mapsAt(definition, "spec", "versions") {
		hasVersion = hasVersion || version["served"] == true
	}
	return isEstablished && hasVersion
}

// get returns nil if the object does not exist.
func (r *reader) get(resource *resource, namespace, name string) (*object, error) {
	found, err := r.metadata.Resource(resource.GroupVersionResource).Namespace(namespace).Get(context.Background(), name, metav1.GetOptions{})
	if err == nil {
		return &object{ObjectMeta: found.ObjectMeta, resource: resource}, nil
	}
	if apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err) {
		return nil, nil
	}
	// A 404 for the whole path proves nothing until discovery confirms that the kind is gone.
	if apierrors.IsNotFound(err) {
		if c, failure := r.discover(); failure == nil && c.gaps[resource.Group] == "" && c.find(resource.groupKind()) == nil {
			return nil, nil
		}
	}
	return nil, fmt.Errorf("cannot read %s: %w", displayName(resource.groupKind(), namespace, name), err)
}

// snapshot lists the objects in a namespace, or all objects if the name is empty.
func (r *reader) snapshot(namespace string) (*snapshot, error) {
	c, err := r.discover()
	if err != nil {
		return nil, err
	}
	lists, failures := make([][]*object, len(c.resources)), make([]error, len(c.resources))
	var running sync.WaitGroup
	slots := make(chan struct{}, concurrentLists)
	for i, it := range c.resources {
		if !it.isStored || it.isEvent() || namespace != "" && !it.namespaced {
			continue
		}
		running.Add(1)
		slots <- struct{}{}
		go func(i int) {
			defer func() { <-slots; running.Done() }()
			lists[i], failures[i] = r.list(c.resources[i], namespace)
		}(i)
	}
	running.Wait()
	var objects []*object
	unlisted := map[schema.GroupKind]string{}
	for i, list := range lists {
		objects = append(objects, list...)
		if failures[i] != nil {
			unlisted[c.resources[i].groupKind()] = failures[i].Error()
		}
	}
	return newSnapshot(c, objects, unlisted), nil
}

// list sets no resourceVersion, so that the answer includes all earlier writes.
func (r *reader) list(resource *resource, namespace string) ([]*object, error) {
	var objects []*object
	if kind := resource.groupKind(); kind == podKind || kind == volumeKind || kind == namespaceKind {
		list, err := r.dynamic.Resource(resource.GroupVersionResource).Namespace(namespace).List(context.Background(), metav1.ListOptions{})
		if err != nil {
			return nil, err
		}
		for i := range list.Items {
			objects = append(objects, objectWithDetails(resource, &list.Items[i]))
		}
		return objects, nil
	}
	list, err := r.metadata.Resource(resource.GroupVersionResource).Namespace(namespace).List(context.Background(), metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, it := range list.Items {
		objects = append(objects, &object{ObjectMeta: it.ObjectMeta, resource: resource})
	}
	return objects, nil
}

func objectWithDetails(resource *resource, u *unstructured.Unstructured) *object {
	o := &object{resource: resource, ObjectMeta: metav1.ObjectMeta{
		Name:                       u.GetName(),
		Namespace:                  u.GetNamespace(),
		UID:                        u.GetUID(),
		ResourceVersion:            u.GetResourceVersion(),
		CreationTimestamp:          u.GetCreationTimestamp(),
		DeletionTimestamp:          u.GetDeletionTimestamp(),
		DeletionGracePeriodSeconds: u.GetDeletionGracePeriodSeconds(),
		OwnerReferences:            u.GetOwnerReferences(),
		Finalizers:                 u.GetFinalizers(),
		ManagedFields:              u.GetManagedFields(),
	}}
	o.nodeName, _, _ = unstructured.NestedString(u.Object, "spec", "nodeName")
	o.phase, _, _ = unstructured.NestedString(u.Object, "status", "phase")
	o.claimNamespace, _, _ = unstructured.NestedString(u.Object, "spec", "claimRef", "namespace")
	o.claimName, _, _ = unstructured.NestedString(u.Object, "spec", "claimRef", "name")
	o.specFinalizers, _, _ = unstructured.NestedStringSlice(u.Object, "spec", "finalizers")
	for _, volume := range mapsAt(u, "spec", "volumes") {
		if claim, ok, _ := unstructured.NestedString(volume, "persistentVolumeClaim", "claimName"); ok {
			o.claims = append(o.claims, claim)
		} else if volume["ephemeral"] != nil && (!o.isTerminating() || o.hasGracePeriod()) {
			o.claims = append(o.claims, fmt.Sprintf("%s-%v", o.Name, volume["name"]))
		}
	}
	for _, condition := range mapsAt(u, "status", "conditions") {
		if condition["status"] == "True" && strings.HasSuffix(fmt.Sprint(condition["type"]), "Failure") {
			o.failures = append(o.failures, fmt.Sprint(condition["message"]))
		}
	}
	return o
}

// mapsAt returns the elements of a list of JSON objects.
func mapsAt(u *unstructured.Unstructured, path ...string) []map[string]any {
	var elements []map[string]any
	list, _, _ := unstructured.NestedSlice(u.Object, path...)
	for _, it := range list {
		if element, ok := it.(map[string]any); ok {
			elements = append(elements, element)
		}
	}
	return elements
}
