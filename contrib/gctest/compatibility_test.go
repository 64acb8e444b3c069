package gctest

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

func TestVersionIsThatOfTheWorkspace(t *testing.T) {
	manifest, err := os.ReadFile("../../Cargo.toml")
	if err != nil || !strings.Contains(string(manifest), "\nversion = \""+version+"\"\n") {
		t.Errorf("version.go has %s; set it to the version in Cargo.toml: %v", version, err)
	}
}

func TestVersionsFitAsInSemanticVersioning(t *testing.T) {
	for _, test := range []struct {
		daemon, gctest string
		fits           bool
	}{
		{"0.1.0", "0.1.0", true}, {"0.1.10", "0.1.9", true}, {"0.1.0-rc.1", "0.1.0", true}, {"1.3.0", "1.2.5", true},
		{"0.1.0", "0.1.1", false}, {"0.2.0", "0.1.0", false}, {"0.1.5", "0.2.0", false}, {"1.1.9", "1.2.0", false},
		{"2.2.0", "1.2.0", false},
	} {
		daemon, _ := releaseIn("gc-daemon " + test.daemon + "\n")
		needed, _ := releaseIn("gc-daemon " + test.gctest)
		if daemon.serves(needed) != test.fits {
			t.Errorf("%+v", test)
		}
	}
}

func TestBinaryThatDoesNotFitIsRefused(t *testing.T) {
	const old = `case $1 in --version) echo gc-daemon ` + version + ` ;; --help) echo "Usage: gc-daemon [OPTIONS]" ;; *) exit 2 ;; esac`
	small := strings.Replace(old, "Usage:", "This build lacks the features trash. Usage:", 1)
	for script, problem := range map[string]string{
		small:                   " was built without features that gctest needs",
		"echo gc-daemon 99.0.0": " has the version 99.0.0, which does not fit gctest",
		"echo etcd 3.6.0":       ` is not gc-daemon: --version prints "etcd 3.6.0\n"`,
		"echo broken; exit 1":   ` does not tell its version (exit status 1, with the output "broken\n")`,
		old:                     " is older than gctest and does not know " + claimProtection,
	} {
		binary := fakeDaemon(t, script)
		t.Setenv(binaryVariable, binary)
		_, err := Run(&rest.Config{Host: "127.0.0.1:1"})
		if err == nil || !strings.HasPrefix(err.Error(), binary+problem) || !strings.Contains(err.Error(), "\n  cargo install ") {
			t.Errorf("got %v, want %s and the command", err, problem)
		}
	}
}

func TestDaemonWithoutAPageIsRefused(t *testing.T) {
	pages := http.NewServeMux()
	pages.Handle(statusPath, &fakeJournal{})
	pages.Handle(journalPath, &fakeJournal{})
	if err := collectorAt(t, pages).checkPages(); err == nil || !strings.Contains(err.Error(), "has no page "+deletedPath) {
		t.Errorf("got %v", err)
	}
}
