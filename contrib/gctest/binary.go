package gctest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"sync"
)

const (
	binaryVariable = "GC_DAEMON_BINARY"
	assetsVariable = "KUBEBUILDER_ASSETS"
	modulePath     = "gc-daemon.invalid/gctest"

	waysToInstall = "With the URL of gc-daemon's repository, either download a release:\n" +
		"  gctest.Start(t, cfg, gctest.WithDownload(\"URL/releases/download\"))\n" +
		"or build it with Rust:\n" +
		"  cargo install --locked --git URL gc-daemon"
)

func findBinary(o options) (string, error) {
	if path := os.Getenv(binaryVariable); path != "" {
		found, err := exec.LookPath(path)
		if err != nil {
			return "", fmt.Errorf("%s: %w; set it to the path of gc-daemon", binaryVariable, err)
		}
		return found, nil
	}
	if o.release != nil {
		return downloadedBinary(*o.release)
	}
	if assets := os.Getenv(assetsVariable); assets != "" {
		// Without a directory in it, LookPath would search the PATH.
		if path, err := filepath.Abs(filepath.Join(assets, "gc-daemon")); err == nil {
			if found, err := exec.LookPath(path); !errors.Is(err, fs.ErrNotExist) {
				return found, err
			}
		}
	}
	if path, err := exec.LookPath("gc-daemon"); err == nil {
		return path, nil
	}
	return buildOnce()
}

var built struct {
	once sync.Once
	path string
	err  error
}

// buildOnce remembers its result, because each call of cargo takes a moment, even if there is nothing to build.
func buildOnce() (string, error) {
	built.once.Do(func() { built.path, built.err = buildInCheckout() })
	return built.path, built.err
}

func buildInCheckout() (string, error) {
	root, err := checkout()
	if err != nil {
		return "", errors.New("cannot find gc-daemon in $" + assetsVariable + " or the PATH. " + waysToInstall)
	}
	path, err := build(root)
	if err != nil {
		return "", fmt.Errorf("cannot build gc-daemon in %s: %w\n%s", root, err, waysToInstall)
	}
	return path, nil
}

// checkout returns the directory of the repository that contains this module.
func checkout() (string, error) {
	module, err := packageDirectory()
	if err != nil {
		return "", err
	}
	root := filepath.Join(module, "..", "..")
	if _, err := os.Stat(filepath.Join(root, "gc-daemon", "Cargo.toml")); err != nil {
		return "", errors.New("this module is not in a checkout of gc-daemon's repository")
	}
	return root, nil
}

func packageDirectory() (string, error) {
	if _, file, _, ok := runtime.Caller(0); ok && filepath.IsAbs(file) {
		return filepath.Dir(file), nil
	}
	// With -trimpath, the program does not contain the path of this file.
	path := reflect.TypeOf(options{}).PkgPath()
	directory, err := exec.Command("go", "list", "-find", "-f", "{{.Dir}}", path).Output()
	if err != nil {
		return "", fmt.Errorf("go list %s: %w", path, err)
	}
	return string(bytes.TrimSpace(directory)), nil
}

// build builds gc-daemon and returns the path of the program. It shows cargo's progress on standard error, because the
// first build takes minutes.
func build(root string) (string, error) {
	cargo := exec.Command("cargo", "build", "--locked", "--package", "gc-daemon", "--message-format", "json-render-diagnostics")
	cargo.Dir = root
	var messages, progress bytes.Buffer
	cargo.Stdout = &messages
	cargo.Stderr = io.MultiWriter(os.Stderr, &progress)
	if err := cargo.Run(); err != nil {
		return "", fmt.Errorf("cargo build: %w\n%s", err, progress.Bytes())
	}
	path, err := executableIn(&messages)
	if err != nil {
		return "", fmt.Errorf("cannot read the output of cargo: %w", err)
	}
	return path, nil
}

// executableIn finds the path of gc-daemon in cargo's messages, because the target directory can be configured.
func executableIn(messages io.Reader) (string, error) {
	decoder := json.NewDecoder(messages)
	for {
		var message struct {
			Target     struct{ Name string }
			Executable string
		}
		if err := decoder.Decode(&message); err != nil {
			return "", err
		}
		if message.Target.Name == "gc-daemon" && message.Executable != "" {
			return message.Executable, nil
		}
	}
}
