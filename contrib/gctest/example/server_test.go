package example

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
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
	once sync.Once
	env  envtest.Environment
	err  error
}

func TestMain(m *testing.M) {
	// Without a logger, controller-runtime prints a stack trace after 30 s.
	log.SetLogger(log.Log.WithSink(log.NullLogSink{}))
	code := m.Run()
	if shared.env.Config != nil {
		if err := shared.env.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// sharedServer starts one API server for all tests, because a start takes seconds. Each test starts its own collector,
// so these tests must not run in parallel.
func sharedServer(t testing.TB) *envtest.Environment {
	t.Helper()
	shared.once.Do(func() { _, shared.err = shared.env.Start() })
	must(t, shared.err)
	return &shared.env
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
