package example

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"gc-daemon.invalid/gctest"
)

func TestConfigMapIsDeletedWithItsGreeting(t *testing.T) {
	env := sharedServer(t)
	_, err := envtest.InstallCRDs(env.Config, envtest.CRDInstallOptions{Paths: []string{"greetings.yaml"}})
	must(t, err)
	gctest.Start(t, env.Config)
	c := startOperator(t, env)

	greeting := NewGreeting()
	greeting.SetNamespace("default")
	greeting.SetName("hello")
	must(t, unstructured.SetNestedField(greeting.Object, "Hello!", "spec", "text"))
	must(t, c.Create(t.Context(), greeting))
	eventually(t, "the operator creates the ConfigMap", func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(greeting), &corev1.ConfigMap{})
		return err == nil, client.IgnoreNotFound(err)
	})

	must(t, c.Delete(t.Context(), greeting))
	eventually(t, "gc-daemon deletes the ConfigMap", func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(greeting), &corev1.ConfigMap{})
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
}

// startOperator runs the operator until the test ends, and returns a client without a cache.
func startOperator(t *testing.T, env *envtest.Environment) client.Client {
	manager, err := ctrl.NewManager(env.Config, ctrl.Options{
		Metrics: server.Options{BindAddress: "0"},
		// With -count, the process has several controllers with one name.
		Controller: config.Controller{SkipNameValidation: new(true)},
	})
	must(t, err)
	must(t, (&Reconciler{manager.GetClient()}).SetupWithManager(manager))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- manager.Start(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the operator failed: %v", err)
		}
	})
	c, err := client.New(env.Config, client.Options{})
	must(t, err)
	return c
}

func eventually(t testing.TB, what string, condition wait.ConditionWithContextFunc) {
	t.Helper()
	if err := wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, time.Minute, true, condition); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
