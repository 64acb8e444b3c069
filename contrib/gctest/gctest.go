// Package gctest runs gc-daemon, a Kubernetes garbage collector, in tests with envtest.
//
// envtest starts kube-apiserver and etcd, but no controllers. When a test deletes an owner, its dependents stay, and a
// deleted namespace stays Terminating. After [Start], they are deleted as in a real cluster:
//
//	env := &envtest.Environment{}
//	cfg, err := env.Start()
//	...
//	gctest.Start(t, cfg)
package gctest

import (
	"errors"
	"os"

	"k8s.io/client-go/rest"
)

// TB is the part of [testing.TB] that [Start] needs. Ginkgo's GinkgoT() implements it, too.
type TB interface {
	Helper()
	Cleanup(func())
	Failed() bool
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Option changes how gc-daemon is started.
type Option func(*options)

type options struct {
	flags               []string
	limitsNamespaces    bool
	namespaces          []string
	deletesNodelessPods bool
	// The address in WithDownload, or nil.
	release *string
}

// WithDownload downloads gc-daemon from a release, such as "https://github.com/OWNER/REPO/releases/download". It takes the
// version that belongs to this gctest, unless the address ends in one, such as "/v0.1.0". The archive is checked against
// the release's SHA256SUMS, and the program is kept in [os.UserCacheDir], so later runs need no network.
//
// The environment variable GC_DAEMON_BINARY takes precedence. Without this option, gctest downloads nothing.
func WithDownload(address string) Option {
	return func(o *options) { o.release = &address }
}

// WithFlags adds command-line flags of gc-daemon. `gc-daemon --help` lists them. They replace the defaults of gctest
// one by one, and so do the values in a `--config` file. With `--controllers`, only the given controllers run; in gctest,
// `*` includes those for the protection of claims and volumes.
func WithFlags(flags ...string) Option {
	return func(o *options) { o.flags = append(o.flags, flags...) }
}

// WithNamespaces limits the collector to these namespaces and the objects in them. A name may end in `*`, as in `test-*`.
// Other cluster-scoped objects stay as they are.
func WithNamespaces(patterns ...string) Option {
	return func(o *options) { o.limitsNamespaces, o.namespaces = true, append(o.namespaces, patterns...) }
}

// WithNodelessPodDeletion ends terminating Pods whose Node does not exist. envtest has no kubelet, so a deleted Pod with
// a nodeName otherwise stays for ever, and keeps its namespace.
func WithNodelessPodDeletion() Option {
	return func(o *options) { o.deletesNodelessPods = true }
}

// Start starts gc-daemon for the API server in cfg, and returns when it is ready. gc-daemon stops at the end of the test.
// If the test fails, its log shows what the collector has changed, as with [Collector.LogOnFailure].
//
// Start runs the program in the environment variable GC_DAEMON_BINARY, that of [WithDownload], or gc-daemon from the
// directory in KUBEBUILDER_ASSETS or from the PATH. If there is none and this package is in a checkout of gc-daemon's repository, it
// builds gc-daemon with cargo, which takes a few minutes the first time. It refuses a gc-daemon that does not fit this version
// of gctest.
func Start(t TB, cfg *rest.Config, opts ...Option) *Collector {
	t.Helper()
	collector, err := Run(cfg, opts...)
	if err != nil {
		t.Fatalf("gctest: %v", err)
	}
	t.Cleanup(func() {
		t.Helper()
		if err := collector.Stop(); err != nil {
			t.Errorf("gctest: %v", err)
		}
	})
	collector.logOnFailure(t, nil, true)
	return collector
}

// Run does the same as [Start] for a TestMain function, which has no *testing.T. Call [Collector.Stop] at the end.
func Run(cfg *rest.Config, opts ...Option) (*Collector, error) {
	var o options
	for _, opt := range opts {
		opt(&o)
	}
	settings, err := settingsOf(o)
	if err != nil {
		return nil, err
	}
	kubeconfig, err := kubeconfigOf(cfg)
	if err != nil {
		return nil, err
	}
	monitor, err := newServerMonitor(cfg, kubeconfig.Clusters[kubeconfigName].Server)
	if err != nil {
		return nil, err
	}
	binary, err := findBinary(o)
	if err != nil {
		return nil, err
	}
	if err := checkVersion(binary); err != nil {
		return nil, err
	}
	// If this fails, gc-daemon inherits the directory.
	directory, _ := os.Getwd()
	c := &Collector{config: rest.CopyConfig(cfg), settings: settings}
	c.launcher = launcher{
		binary: binary, flags: settings.flags, directory: directory, environment: os.Environ(),
		kubeconfig: kubeconfig, log: &c.log,
	}
	if err := c.startAndWait(""); err != nil {
		return nil, err
	}
	c.stopMonitor = monitor.start(c.setServerDown)
	if err := c.checkPages(); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}
