package gctest

import (
	"os"
	"os/exec"
	"path/filepath"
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

// fakeDaemon writes a shell script with the name gc-daemon to a new directory, and returns its path.
func fakeDaemon(t *testing.T, script string) string {
	path := filepath.Join(t.TempDir(), "gc-daemon")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBinaryIsSearchedInTheDocumentedOrder(t *testing.T) {
	named, inAssets, inPath := fakeDaemon(t, ""), fakeDaemon(t, ""), fakeDaemon(t, "")
	t.Setenv("PATH", filepath.Dir(inPath))
	for _, test := range []struct{ binary, assets, want string }{
		{named, filepath.Dir(inAssets), named},
		{"", filepath.Dir(inAssets), inAssets},
		{"", t.TempDir(), inPath},
		{"", "", inPath},
	} {
		t.Setenv(binaryVariable, test.binary)
		t.Setenv(assetsVariable, test.assets)
		if got, err := findBinary(options{}); err != nil || got != test.want {
			t.Errorf("%+v: got %s, %v", test, got, err)
		}
	}
}
