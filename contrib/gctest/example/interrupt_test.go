//go:build unix

package example

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"gc-daemon.invalid/gctest"
)

// A terminal sends Ctrl-C to the whole process group.
func TestCollectorRunsUntilAnInterruptedSuiteEnds(t *testing.T) {
	child := childProcess(t, "TestSuiteThatIsInterrupted")
	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stdout, err := child.StdoutPipe()
	must(t, err)
	must(t, child.Start())
	t.Cleanup(func() { _ = child.Process.Kill() })
	var output strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(stdout, &output)); lines.Scan(); {
		if strings.HasSuffix(lines.Text(), "press Ctrl-C") {
			must(t, syscall.Kill(-child.Process.Pid, syscall.SIGINT))
		}
	}
	_ = child.Wait()
	if text := output.String(); !strings.Contains(text, "the clean-up has ended") || strings.Contains(text, "ended unexpectedly") {
		t.Errorf("got:\n%s", text)
	}
}

func TestSuiteThatIsInterrupted(t *testing.T) {
	cfg := childConfig(t)
	ginkgo.It("waits", func(ctx context.Context) {
		collector := gctest.Start(ginkgo.GinkgoT(), cfg)
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "interrupted-"}}
		namespace, err := kubernetes.NewForConfigOrDie(cfg).CoreV1().Namespaces().Create(ctx, namespace, metav1.CreateOptions{})
		must(t, err)
		ginkgo.DeferCleanup(func() {
			collector.DeleteAndWait(ginkgo.GinkgoT(), namespace)
			fmt.Println("the clean-up has ended")
		})
		fmt.Println("press Ctrl-C")
		<-ctx.Done()
	})
	ginkgo.RunSpecs(t, "Interrupted")
}
