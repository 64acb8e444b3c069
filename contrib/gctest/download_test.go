package gctest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	ownPlatform = runtime.GOOS + "-" + runtime.GOARCH
	ownArchive  = "gc-daemon-" + ownPlatform + ".tar.gz"
)

// fakeRelease serves the files of one version, and gives the test an empty cache.
type fakeRelease struct {
	*httptest.Server
	cache     string
	files     map[string][]byte
	isCut     bool
	downloads atomic.Int32
	// How many of the next requests get a 503.
	refusals atomic.Int32
}

func setDuration(t *testing.T, variable *time.Duration, value time.Duration) {
	earlier := *variable
	*variable = value
	t.Cleanup(func() { *variable = earlier })
}

func newRelease(t *testing.T) *fakeRelease {
	r := &fakeRelease{cache: t.TempDir(), files: map[string][]byte{}}
	t.Setenv("HOME", r.cache)
	t.Setenv("XDG_CACHE_HOME", r.cache)
	t.Setenv(binaryVariable, "")
	setDuration(t, &firstRetryPause, 0)
	r.pack("gc-daemon")
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

func (r *fakeRelease) pack(name string) {
	var archive bytes.Buffer
	zipped := gzip.NewWriter(&archive)
	files := tar.NewWriter(zipped)
	for _, file := range []string{"LICENSE", name} {
		_ = files.WriteHeader(&tar.Header{Name: file, Size: int64(len(file))})
		_, _ = files.Write([]byte(file))
	}
	files.Close()
	zipped.Close()
	r.files[ownArchive] = archive.Bytes()
	r.files[checksumsFile] = []byte(fmt.Sprintf("00  gc-daemon-plan9-arm.tar.gz\n%x  %s\n", sha256.Sum256(archive.Bytes()), ownArchive))
}

func (r *fakeRelease) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if r.refusals.Add(-1) >= 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	name := strings.TrimPrefix(request.URL.Path, "/v"+version+"/")
	content, ok := r.files[name]
	if !ok {
		http.NotFound(w, request)
		return
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(content)))
	if name == ownArchive {
		r.downloads.Add(1)
		if r.isCut {
			content = content[:20]
		}
	}
	_, _ = w.Write(content)
}

func TestOneDownloadServesAllCallers(t *testing.T) {
	r := newRelease(t)
	find := func(address string) {
		binary, err := findBinary(options{release: &address})
		if content, _ := os.ReadFile(binary); err != nil || string(content) != "gc-daemon" {
			t.Errorf("got %q, %v", content, err)
		}
	}
	var callers sync.WaitGroup
	for i := 0; i < 8; i++ {
		callers.Add(1)
		go func() {
			defer callers.Done()
			find(r.URL)
		}()
	}
	callers.Wait()
	r.Close()
	find(r.URL + "/v" + version + "/")
	if count := r.downloads.Load(); count != 1 {
		t.Errorf("%d downloads", count)
	}
}

func TestFailedDownloadLeavesNoProgram(t *testing.T) {
	for cause, damage := range map[string]func(*fakeRelease){
		"was cut after 20 bytes":     func(r *fakeRelease) { r.isCut = true },
		"has the checksum":           func(r *fakeRelease) { r.files[ownArchive] = []byte("another") },
		"SHA256SUMS: 404":            func(r *fakeRelease) { delete(r.files, checksumsFile) },
		"names no archive":           func(r *fakeRelease) { r.files[checksumsFile] = []byte("<html>Sign in</html>") },
		"only for plan9-arm":         func(r *fakeRelease) { r.files[checksumsFile] = []byte("00  gc-daemon-plan9-arm.tar.gz") },
		"does not contain gc-daemon": func(r *fakeRelease) { r.pack("kubectl-gc") },
	} {
		r := newRelease(t)
		damage(r)
		if _, err := downloadedBinary(r.URL); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want %s", err, cause)
		}
		_ = filepath.WalkDir(r.cache, func(path string, entry fs.DirEntry, _ error) error {
			if !entry.IsDir() && entry.Name() != "lock" {
				t.Errorf("%s: %s is left", cause, path)
			}
			return nil
		})
	}
}

func TestAddressOfAReleaseIsChecked(t *testing.T) {
	for address, want := range map[string]string{
		"https://example.com/download/":       "https://example.com/download/v" + version,
		"https://example.com/download/v9.8.7": "https://example.com/download/v9.8.7",
		"http://user:secret@example.com":      "http://user:xxxxx@example.com must begin with https://",
		"example.com/download":                "the address is no URL",
		"":                                    "the address is no URL",
	} {
		release, err := releaseURL(address)
		if got := fmt.Sprint(release); got != want && !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%q: got %s, %v", address, got, err)
		}
	}
}

func TestDamagedProgramIsDownloadedAgain(t *testing.T) {
	r := newRelease(t)
	for run := 1; run <= 2; run++ {
		binary, err := downloadedBinary(r.URL)
		if content, _ := os.ReadFile(binary); err != nil || string(content) != "gc-daemon" {
			t.Fatalf("run %d: got %q, %v", run, content, err)
		}
		if err := os.Truncate(binary, 3); err != nil {
			t.Fatal(err)
		}
	}
	r.Close()
	if _, err := downloadedBinary(r.URL); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("without a server, got %v", err)
	}
}

func TestUnavailableServerIsAskedAgain(t *testing.T) {
	r := newRelease(t)
	r.refusals.Store(attemptsMax)
	if _, err := downloadedBinary(r.URL); err == nil || !strings.Contains(err.Error(), "503 Service Unavailable (4 attempts)") {
		t.Errorf("got %v", err)
	}
	r.refusals.Store(attemptsMax - 1)
	if _, err := downloadedBinary(r.URL); err != nil {
		t.Error(err)
	}
}

func TestStalledDownloadEnds(t *testing.T) {
	setDuration(t, &stallTimeout, 20*time.Millisecond)
	for _, sendsHeader := range []bool{false, true} {
		newRelease(t)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
			if sendsHeader {
				w.(http.Flusher).Flush()
			}
			<-request.Context().Done()
		}))
		t.Cleanup(server.Close)
		if _, err := downloadedBinary(server.URL); err == nil || !strings.Contains(err.Error(), "received nothing for 20ms (4 attempts)") {
			t.Errorf("got %v", err)
		}
	}
}

func TestUnusableDownloadDoesNotAdviseADownload(t *testing.T) {
	binary, err := downloadedBinary(newRelease(t).URL)
	if err != nil {
		t.Fatal(err)
	}
	if err := checkVersion(binary); err == nil || !strings.Contains(err.Error(), "Check the address in WithDownload") ||
		strings.Contains(err.Error(), waysToInstall) {
		t.Errorf("got %v", err)
	}
}
