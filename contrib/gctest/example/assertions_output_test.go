package example

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"gc-daemon.invalid/gctest"
)

// These tests check what a user sees: the real output of go test and of Ginkgo, from a child process.

func TestOutputOfAssertions(t *testing.T) {
	w := newWorld(t, nil, "shop")
	w.remove(w.finalized("cart"))
	for file, test := range map[string]string{"output-testing": "TestFailWithTesting", "output-ginkgo": "TestFailWithGinkgo"} {
		output, err := childProcess(t, test).CombinedOutput()
		if err == nil {
			t.Errorf("%s has passed", test)
		}
		expectText(t, file, stableOutput(t, string(output)))
	}
}

// stableOutput removes what differs between runs. It replaces each position in this file with the text of that line, so
// that the snapshot shows where a failure points to.
func stableOutput(t *testing.T, output string) string {
	source, err := os.ReadFile("assertions_output_test.go")
	must(t, err)
	position := regexp.MustCompile(`\S*assertions_output_test\.go:(\d+)`)
	output = position.ReplaceAllStringFunc(output, func(found string) string {
		line, err := strconv.Atoi(position.FindStringSubmatch(found)[1])
		must(t, err)
		return "<" + strings.TrimSpace(strings.Split(string(source), "\n")[line-1]) + ">"
	})
	varying := regexp.MustCompile(`(?m) \(\d+\.\d+s\)| \[\d+\.\d+ seconds\]| in \d+\.\d+ seconds| @ [\d/]+ [\d:.]+|` +
		`^Running Suite.*\n=+\nRandom Seed.*\n|^coverage.*\n`)
	return regexp.MustCompile(`(?m) +$`).ReplaceAllString(varying.ReplaceAllString(output, ""), "")
}

// runInChild does not use Start, whose log of a failed test differs between runs.
func runInChild(t *testing.T) (*gctest.Collector, *corev1.ConfigMap) {
	gc, err := gctest.Run(childConfig(t))
	must(t, err)
	t.Cleanup(func() { must(t, gc.Stop()) })
	return gc, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "cart"}}
}

func TestFailWithTesting(t *testing.T) {
	gc, cart := runInChild(t)
	gc.AssertNothingLeft(t, "")
	gc.AssertCollectedWith(t, nil)
	gc.Within(brief).AssertNothingLeft(t, "shop")
	gc.Within(brief).WaitGone(t, cart)
	t.Error("WaitGone has not ended the test")
}

func TestFailWithGinkgo(t *testing.T) {
	gc, cart := runInChild(t)
	ginkgo.Describe("the shop", func() {
		ginkgo.It("deletes the cart", func() {
			gc.Within(brief).WaitGone(ginkgo.GinkgoT(), cart)
		})
		ginkgo.It("leaves nothing behind", func() {
			gc.AssertCollectedWith(ginkgo.GinkgoT(), nil)
		})
	})
	suite, reporter := ginkgo.GinkgoConfiguration()
	reporter.NoColor = true
	ginkgo.RunSpecs(t, "Shop", suite, reporter)
}
