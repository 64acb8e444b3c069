package example

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

const testOfCopy = `package gctest

import (
	"testing"

	"k8s.io/client-go/rest"
)

func TestStart(t *testing.T) { Start(t, &rest.Config{Host: "127.0.0.1:1"}) }
`

// This follows docs/envtest.md in a module with the dependencies of this one, but without gctest.
func TestCopyNeedsNoChangeOfGoMod(t *testing.T) {
	module := t.TempDir()
	copyTo, err := filepath.Abs("../copy-to")
	must(t, err)
	files := map[string][]byte{}
	for _, name := range []string{"go.mod", "go.sum", "operator.go", "cascade_test.go"} {
		text, err := os.ReadFile(name)
		must(t, err)
		text = regexp.MustCompile(`(?m)^(\t|replace )gc-daemon\.invalid/gctest .*\n`).ReplaceAll(text, nil)
		text = bytes.ReplaceAll(text, []byte("gc-daemon.invalid/gctest/example"), []byte("example.com/operator"))
		files[name] = bytes.ReplaceAll(text, []byte("gc-daemon.invalid/gctest"), []byte("example.com/operator/internal/gctest"))
		must(t, os.WriteFile(filepath.Join(module, name), files[name], 0o600))
	}
	run := func(program string, args ...string) ([]byte, error) {
		command := exec.Command(program, args...)
		command.Dir = module
		return command.CombinedOutput()
	}
	mustRun := func(program string, args ...string) {
		t.Helper()
		if output, err := run(program, args...); err != nil {
			t.Fatalf("%s %v: %v\n%s", program, args, err, output)
		}
	}

	mustRun(copyTo, "internal/gctest")
	// An update accepts a copy without a version, and removes the files that gctest no longer has.
	must(t, os.Remove(filepath.Join(module, "internal/gctest/version.go")))
	must(t, os.Rename(filepath.Join(module, "internal/gctest/log.go"), filepath.Join(module, "internal/gctest/old.go")))
	mustRun(copyTo, "internal/gctest")
	// With -trimpath, Go reuses the packages that it has compiled for this test.
	mustRun("go", "vet", "-mod=readonly", "-trimpath", "./...")

	// The copy refuses a gc-daemon of another version, and names its own directory in the command that updates it.
	must(t, os.WriteFile(filepath.Join(module, "gc-daemon"), []byte("#!/bin/sh\necho gc-daemon 99.0.0\n"), 0o700))
	must(t, os.WriteFile(filepath.Join(module, "internal/gctest/run_test.go"), []byte(testOfCopy), 0o600))
	t.Setenv("GC_DAEMON_BINARY", filepath.Join(module, "gc-daemon"))
	output, _ := run("go", "test", "-mod=readonly", "-trimpath", "-vet=off", "-ldflags=-w", "./internal/gctest")
	want := regexp.MustCompile(`(?s)has the version 99\.0\.0.* is from gc-daemon \d+\.\d+\.\d+( \(commit [0-9a-f]+\))?\. .*` +
		`/copy-to '?/\S*/` + filepath.Base(module) + `/internal/gctest'?\n`)
	if !want.Match(output) {
		t.Errorf("got:\n%s\nwant: %s", output, want)
	}

	if output, err := run(copyTo, "."); err == nil || !bytes.Contains(output, []byte("is not a copy of gctest")) {
		t.Errorf("copy-to accepts a directory with other Go files: %v\n%s", err, output)
	}
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(module, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has changed: %v", name, err)
		}
	}
}
