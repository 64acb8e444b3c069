package example

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"
)

// Go looks up no web page for a path with ".git".
const repository = "git.invalid/owner/repo.git"

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

// shell runs a script in a directory, with additional variables, and returns its output.
func shell(t *testing.T, directory, script string, variables ...string) string {
	t.Helper()
	command := exec.Command("/bin/sh", "-ec", script)
	command.Dir, command.Env = directory, append(os.Environ(), variables...)
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, output)
	}
	return strings.TrimSpace(string(output))
}

// publishModule commits gctest to a new repository, with the tag of a release. It returns the variables for Go and Git.
func publishModule(t *testing.T, tag string) []string {
	remote := t.TempDir()
	shell(t, "..", `mkdir -p "$REMOTE/contrib/gctest"
		cp ./*.go go.mod go.sum "$REMOTE/contrib/gctest"
		cd "$REMOTE"
		git init --quiet
		git add .
		git -c user.name=test -c user.email=test@git.invalid -c commit.gpgSign=false commit --quiet --message=release
		git tag contrib/gctest/`+tag, "REMOTE="+remote)
	// A cache of its own, because each run has another commit under the same version.
	downloaded := shell(t, ".", `echo "file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"`)
	return []string{
		"GOPRIVATE=git.invalid", "GOMODCACHE=" + t.TempDir(), "GOPROXY=" + downloaded, "GOFLAGS=-modcacherw -trimpath",
		"GIT_ALLOW_PROTOCOL=file:https", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://" + remote + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + strings.TrimSuffix(repository, ".git"),
	}
}

// publishProgram serves the gc-daemon under test like a release on GitHub.
func publishProgram(t *testing.T, tag string) *httptest.Server {
	site := t.TempDir()
	release := filepath.Join(site, "releases/download", tag)
	must(t, os.MkdirAll(release, 0o755))
	archive := "gc-daemon-" + runtime.GOOS + "-" + runtime.GOARCH + ".tar.gz"
	shell(t, "../../..", `cp "${GC_DAEMON_BINARY:-target/debug/gc-daemon}" "$RELEASE/gc-daemon"
		cd "$RELEASE"
		tar -cf - gc-daemon | gzip -1 > `+archive, "RELEASE="+release)
	checksums := fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(read(t, filepath.Join(release, archive)))), archive)
	must(t, os.WriteFile(filepath.Join(release, "SHA256SUMS"), []byte(checksums), 0o644))
	server := httptest.NewServer(http.FileServer(http.Dir(site)))
	t.Cleanup(server.Close)
	return server
}

// withoutRust returns the variables of a user who has only Go, Git and the servers of envtest.
func withoutRust(t *testing.T) []string {
	programs := t.TempDir()
	shell(t, programs, `ln -s "$(go env GOROOT)/bin/go" "$(command -v git)" .`)
	buildCache := shell(t, ".", "go env GOCACHE")
	return []string{"PATH=" + programs, "GC_DAEMON_BINARY=", "XDG_CACHE_HOME=" + t.TempDir(), "GOCACHE=" + buildCache, "CGO_ENABLED=0"}
}

// This takes the import, the call and the commands from the section "Install" of docs/envtest.md.
func TestNewModuleFollowsTheManual(t *testing.T) {
	tag := "v" + regexp.MustCompile(`version = "(.*)"`).FindStringSubmatch(read(t, "../version.go"))[1]
	release := publishProgram(t, tag)
	variables := append(publishModule(t, tag), withoutRust(t)...)
	placeholders := strings.NewReplacer("https://HOST/OWNER/REPO", release.URL, "HOST/OWNER/REPO", repository, "VERSION", tag)
	manual := placeholders.Replace(read(t, "../../../docs/envtest.md"))
	firstBlock := func(language string) string {
		return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(manual)[1]
	}
	imported, call, _ := strings.Cut(strings.TrimPrefix(firstBlock("go"), "import "), "\n")

	// An operator that has controller-runtime, and a test with envtest.
	module := t.TempDir()
	ownLines := regexp.MustCompile(`(?m)^(\t|replace )gc-daemon\.invalid/gctest .*\n`)
	manualsLines := strings.NewReplacer(`"gc-daemon.invalid/gctest"`, imported, "collector := gctest.Start(t, cfg)", call,
		"gc-daemon.invalid/gctest/example", "example.com/operator")
	for _, name := range []string{"go.mod", "go.sum", "operator.go", "cascade_test.go"} {
		text := manualsLines.Replace(ownLines.ReplaceAllString(read(t, name), ""))
		must(t, os.WriteFile(filepath.Join(module, name), []byte(text), 0o600))
	}

	began := time.Now()
	commands := regexp.MustCompile(`(?m)^\$ `).ReplaceAllString(firstBlock("console"), "")
	if output := shell(t, module, commands, variables...); !strings.Contains(output, "ok  \texample.com/operator") {
		t.Fatalf("the test has not run:\n%s", output)
	}
	t.Logf("from the first command until the test has passed: %v", time.Since(began))

	// This fails for a module whose path has no dot.
	shell(t, module, "go mod verify", variables...)

	// Without the option, nothing is downloaded, and the error names both ways.
	test := filepath.Join(module, "cascade_test.go")
	withOption := read(t, test)
	must(t, os.WriteFile(test, []byte(strings.Replace(withOption, call, "collector := gctest.Start(t, cfg)", 1)), 0o600))
	output := shell(t, module, "! go test .", variables...)
	if !strings.Contains(output, "gctest.WithDownload(") || !strings.Contains(output, "cargo install --locked --git URL gc-daemon") {
		t.Errorf("got:\n%s", output)
	}
}
