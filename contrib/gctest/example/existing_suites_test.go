package example

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"gc-daemon.invalid/gctest"
)

// withMadeUpOwner returns a ConfigMap that a garbage collector deletes at once.
func withMadeUpOwner(namespace, name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: name,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Secret", Name: "made-up", UID: "1234"}},
	}}
}

func waitUntilNotFound(t testing.TB, c client.Client, object client.Object) {
	t.Helper()
	eventually(t, object.GetName()+" is deleted", func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(object), object)
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
}

// staysUnchanged waits much longer than a running collector needs.
func staysUnchanged(t *testing.T, c client.Client, object client.Object) {
	t.Helper()
	version := object.GetResourceVersion()
	time.Sleep(300 * time.Millisecond)
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(object), object))
	if object.GetResourceVersion() != version {
		t.Errorf("%s has changed", object.GetName())
	}
}

func TestCollectorContinuesAfterTheLastResume(t *testing.T) {
	cfg := sharedServer(t).Config
	collector, c := gctest.Start(t, cfg), newClient(t, cfg)
	before, during := withMadeUpOwner("default", "before-pause"), withMadeUpOwner("default", "during-pause")
	create(t, c, before)
	waitUntilNotFound(t, c, before)

	must(t, collector.Pause())
	t.Run("nested pause", func(t *testing.T) {
		collector.PauseDuring(t)
		create(t, c, during)
	})
	staysUnchanged(t, c, during)
	must(t, collector.Resume())
	waitUntilNotFound(t, c, during)

	if log := collector.Log(); !regexp.MustCompile(`(?s)before-pause.*gctest: paused\ngctest: resumed`).MatchString(log) {
		t.Errorf("the log has lost the time before the pause:\n%s", log)
	}
	if collector.Resume() == nil {
		t.Error("Resume without Pause is not an error")
	}
}

func TestResumeAfterStopStartsNothing(t *testing.T) {
	cfg := sharedServer(t).Config
	collector, c := gctest.Start(t, cfg), newClient(t, cfg)
	must(t, collector.Pause())
	must(t, collector.Stop())
	must(t, collector.Resume())
	object := withMadeUpOwner("default", "after-stop")
	create(t, c, object)
	staysUnchanged(t, c, object)
	must(t, c.Delete(t.Context(), object))
}

// envtest returns an error if kube-apiserver has not stopped after 20 s. With open watches, it takes 60 s.
func TestServerStopsAndRestartsUnderARunningCollector(t *testing.T) {
	env := &envtest.Environment{}
	// envtest removes the certificates in a directory of its own when it stops the server.
	env.ControlPlane.GetAPIServer().CertDir = t.TempDir()
	cfg, err := env.Start()
	must(t, err)
	defer func() { must(t, env.Stop()) }()
	gctest.Start(t, cfg)

	must(t, env.ControlPlane.APIServer.Stop())
	must(t, env.ControlPlane.APIServer.Start())
	c, object := newClient(t, cfg), withMadeUpOwner("default", "after-restart")
	create(t, c, object)
	waitUntilNotFound(t, c, object)
}

const reportOfMadeUpOwner = `gctest: during this test, the garbage collector made these changes:
deleted configmaps default/failing (Background): its owners are gone or wait for it: Secret made-up (uid 1234)
If the test needs an object whose owner does not exist: create the owner first and use its UID, or call collector.PauseDuring(t). If the owner exists in another namespace, the reference is a bug.
`

// failedTest collects the log and the clean-up functions of a test that has failed.
type failedTest struct {
	gctest.TB
	log     string
	cleanup func()
}

func (f *failedTest) Failed() bool                    { return true }
func (f *failedTest) Cleanup(cleanup func())          { f.cleanup = cleanup }
func (f *failedTest) Logf(format string, args ...any) { f.log += fmt.Sprintf(format, args...) }

func TestPatchesAreReportedInWords(t *testing.T) {
	cfg := sharedServer(t).Config
	collector, c, failed := gctest.Start(t, cfg), newClient(t, cfg), &failedTest{TB: t}
	collector.LogOnFailure(failed)
	owner := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "orphaning"}}
	create(t, c, owner)
	dependent := withMadeUpOwner("default", "orphaned")
	dependent.OwnerReferences[0].Name, dependent.OwnerReferences[0].UID = owner.Name, owner.UID
	create(t, c, dependent)
	must(t, c.Delete(t.Context(), owner, client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	waitUntilNotFound(t, c, owner)
	// This flushes the log.
	must(t, collector.Stop())

	failed.cleanup()
	const want = `
  removed or unblocked owner references of configmaps default/orphaned
  removed the finalizer foregroundDeletion or orphan from secrets default/orphaning
`
	if !strings.Contains(failed.log, want) {
		t.Errorf("got:\n%s\nwant:%s", failed.log, want)
	}
}

func TestCleanUpByHandGetsItsOwnAdvice(t *testing.T) {
	w, failed := newWorld(t, gctest.Start(t, sharedServer(t).Config), "by-hand"), &failedTest{TB: t}
	w.gc.LogOnFailure(failed)
	owner := w.configMap("owner")
	dependent := w.configMap("dependent", w.referenceTo(owner))
	w.remove(owner)
	eventually(t, "the deletion is logged", func(context.Context) (bool, error) {
		return strings.Contains(w.gc.Log(), "deleted configmaps by-hand/dependent"), nil
	})
	if err := w.c.Delete(t.Context(), dependent); !apierrors.IsNotFound(err) {
		t.Errorf("the clean-up by hand has returned %v", err)
	}

	failed.cleanup()
	if strings.Count(failed.log, "\nIf ") != 1 || !strings.Contains(failed.log, "has failed with NotFound") {
		t.Errorf("got:\n%s", failed.log)
	}
}

func TestOnlyTheFailedTestShowsItsChanges(t *testing.T) {
	for _, it := range []struct {
		test, flag string
		isFirst    bool
	}{
		{"TestSubtestFailsInChildProcess", "-ginkgo.no-color", false},
		{"TestSpecFailsInChildProcess", "-ginkgo.no-color", true},
		{"TestSpecFailsInChildProcess", "-ginkgo.v", false},
	} {
		t.Run(it.test+it.flag, func(t *testing.T) {
			child := childProcess(t, it.test)
			child.Args = append(child.Args, it.flag)
			output, err := child.CombinedOutput()
			text := regexp.MustCompile(`(?m)^ +`).ReplaceAllString(string(output), "")
			if err == nil || strings.Count(text, reportOfMadeUpOwner) != 1 || strings.Contains(text, "default/passing") {
				t.Errorf("got %v and:\n%s\nwant a failure with:\n%s", err, output, reportOfMadeUpOwner)
			}
			if isFirst := strings.Index(text, reportOfMadeUpOwner) < strings.Index(text, "reconciling failing"); isFirst != it.isFirst {
				t.Errorf("the report is on the wrong side of the operator's log:\n%s", output)
			}
		})
	}
}

// deletionIsLogged prevents that the deletion in one test is logged during the next one.
func deletionIsLogged(collector *gctest.Collector, name string) bool {
	return strings.Contains(collector.Log(), "deleted configmaps default/"+name)
}

func TestSubtestFailsInChildProcess(t *testing.T) {
	cfg := childConfig(t)
	collector, err := gctest.Run(cfg)
	must(t, err)
	defer func() { must(t, collector.Stop()) }()
	c := newClient(t, cfg)
	for _, name := range []string{"passing", "failing"} {
		t.Run(name, func(t *testing.T) {
			collector.LogOnFailure(t)
			t.Log("reconciling", name)
			create(t, c, withMadeUpOwner("default", name))
			eventually(t, name, func(context.Context) (bool, error) { return deletionIsLogged(collector, name), nil })
			if name == "failing" {
				t.Error("the ConfigMap is missing")
			}
		})
	}
}

func TestSpecFailsInChildProcess(t *testing.T) {
	cfg := childConfig(t)
	c := newClient(t, cfg)
	var collector *gctest.Collector
	ginkgo.BeforeSuite(func() { collector = gctest.Start(ginkgo.GinkgoT(), cfg) })
	ginkgo.BeforeEach(func() { collector.LogOnFailure(ginkgo.GinkgoT()) })
	ginkgo.Describe("a made-up owner", func() {
		for _, name := range []string{"passing", "failing"} {
			ginkgo.It(name, func(ctx context.Context) {
				ginkgo.GinkgoWriter.Println("reconciling", name)
				gomega.Expect(c.Create(ctx, withMadeUpOwner("default", name))).To(gomega.Succeed())
				gomega.Eventually(func() bool { return deletionIsLogged(collector, name) }, time.Minute).Should(gomega.BeTrue())
				gomega.Expect(name).To(gomega.Equal("passing"))
			})
		}
	})
	gomega.RegisterFailHandler(ginkgo.Fail)
	ginkgo.RunSpecs(t, "existing suite")
}
