package gctest

import (
	"os/exec"
	"strings"
	"testing"
)

func TestBuildsTheDaemonFromTheCheckout(t *testing.T) {
	binary, err := buildOnce()
	if err != nil {
		t.Fatal(err)
	}
	version, err := exec.Command(binary, "--version").Output()
	if err != nil || !strings.HasPrefix(string(version), "gc-daemon ") {
		t.Errorf("%s --version printed %q: %v", binary, version, err)
	}
}
