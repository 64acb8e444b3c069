package example

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// childKubeconfig is the environment variable that makes a test run in a child process.
const childKubeconfig = "GCTEST_CHILD_KUBECONFIG"

var shared struct {
	env *envtest.Environment
	err error
	// The tests that have used this server, by name.
	users map[string]testing.TB
}

func TestMain(m *testing.M) {
	// Without a logger, controller-runtime prints a stack trace after 30 s.
	log.SetLogger(log.Log.WithSink(log.NullLogSink{}))
	code := m.Run()
	if err := stopSharedServer(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func stopSharedServer() error {
	if shared.env == nil || shared.env.Config == nil {
		return nil
	}
	return shared.env.Stop()
}

// sharedServer starts one API server for all tests, because a start takes seconds. Each test starts its own collector,
// so these tests must not run in parallel. The tests use fixed names, so each round of -count gets a new server.
func sharedServer(t testing.TB) *envtest.Environment {
	t.Helper()
	if earlier := shared.users[t.Name()]; shared.env == nil || earlier != nil && earlier != t {
		must(t, stopSharedServer())
		shared.env, shared.users = &envtest.Environment{}, map[string]testing.TB{}
		_, shared.err = shared.env.Start()
	}
	shared.users[t.Name()] = t
	must(t, shared.err)
	return shared.env
}

// freshServer replaces the shared server with one that no test has used.
func freshServer(t testing.TB) *envtest.Environment {
	t.Helper()
	must(t, stopSharedServer())
	shared.env = nil
	return sharedServer(t)
}

func newClient(t testing.TB, cfg *rest.Config) client.Client {
	t.Helper()
	c, err := client.New(cfg, client.Options{})
	must(t, err)
	return c
}

// childProcess returns a command that runs one test against the shared server. That test calls childConfig.
func childProcess(t *testing.T, test string) *exec.Cmd {
	t.Helper()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(kubeconfig, sharedServer(t).KubeConfig, 0o600))
	child := exec.Command(os.Args[0], "-test.run=^"+test+"$", "-test.v")
	child.Env = append(os.Environ(), childKubeconfig+"="+kubeconfig)
	return child
}

// childConfig skips the test unless childProcess has started it.
func childConfig(t *testing.T) *rest.Config {
	t.Helper()
	kubeconfig := os.Getenv(childKubeconfig)
	if kubeconfig == "" {
		t.Skip("another test runs this one in a child process")
	}
	cfg, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	must(t, err)
	cfg.QPS = -1
	return cfg
}
