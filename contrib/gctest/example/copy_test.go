package example

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// This follows docs/envtest.md in a module with the dependencies of this one, but without gctest.
func TestCopyNeedsNoChangeOfGoMod(t *testing.T) {
	module := t.TempDir()
	copyTo, err := filepath.Abs("../copy-to")
	must(t, err)
	files := map[string][]byte{}
	for _, name := range []string{"go.mod", "go.sum", "operator.go", "cascade_test.go"} {
		text, err := os.ReadFile(name)
		must(t, err)
		text = regexp.MustCompile(`(?m)^(\t|replace )gc-daemon/contrib/gctest .*\n`).ReplaceAll(text, nil)
		text = bytes.ReplaceAll(text, []byte("gc-daemon/contrib/gctest/example"), []byte("example.com/operator"))
		files[name] = bytes.ReplaceAll(text, []byte("gc-daemon/contrib/gctest"), []byte("example.com/operator/internal/gctest"))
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
	// An update removes the files that gctest no longer has.
	must(t, os.Rename(filepath.Join(module, "internal/gctest/log.go"), filepath.Join(module, "internal/gctest/old.go")))
	mustRun(copyTo, "internal/gctest")
	// With -trimpath, Go reuses the packages that it has compiled for this test.
	mustRun("go", "vet", "-mod=readonly", "-trimpath", "./...")

	if output, err := run(copyTo, "."); err == nil || !bytes.Contains(output, []byte("is not a copy of gctest")) {
		t.Errorf("copy-to accepts a directory with other Go files: %v\n%s", err, output)
	}
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(module, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has changed: %v", name, err)
		}
	}
}
