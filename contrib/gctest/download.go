package gctest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
)

// This file downloads gc-daemon from a release into the user's cache.

const (
	checksumsFile = "SHA256SUMS"
	// A program in the cache has its checksum beside it, in a file with this suffix.
	checksumSuffix = ".sha256"
)

var (
	releaseTag    = regexp.MustCompile(`^v\d+\.\d+\.\d+`)
	daemonArchive = regexp.MustCompile(`^gc-daemon-(.+)\.tar\.gz$`)
)

// downloadedBinary returns the path of gc-daemon in the cache, and downloads it first if it is missing or damaged.
func downloadedBinary(address string) (string, error) {
	release, err := releaseURL(address)
	if err != nil {
		return "", fmt.Errorf("WithDownload: %w", err)
	}
	binary, err := fromCache(release, runtime.GOOS+"-"+runtime.GOARCH)
	if err != nil {
		return "", fmt.Errorf("cannot download gc-daemon from %s: %w", release.Redacted(), err)
	}
	return binary, nil
}

// releaseURL returns the directory with the files of gctest's own version, unless the address names a version itself.
func releaseURL(address string) (*url.URL, error) {
	release, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || release.Host == "" {
		return nil, errors.New("the address is no URL such as https://github.com/OWNER/REPO/releases/download")
	}
	if !isProtected(release) {
		return nil, fmt.Errorf("%s must begin with https://, because the downloaded program is run", release.Redacted())
	}
	if releaseTag.MatchString(path.Base(release.Path)) {
		return release, nil
	}
	return release.JoinPath("v" + version), nil
}

// isProtected tells whether nobody on the way can replace the files. The checksums do not help, because they come the same way.
func isProtected(address *url.URL) bool {
	isLoopback := address.Hostname() == "localhost" || net.ParseIP(address.Hostname()).IsLoopback()
	return address.Scheme == "https" || address.Scheme == "http" && isLoopback
}

func fromCache(release *url.URL, platform string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("there is no cache directory: %w", err)
	}
	// Two addresses can have different programs under one version.
	source := sha256.Sum256([]byte(release.Redacted()))
	directory := filepath.Join(cache, "gctest", fmt.Sprintf("%s-%s-%x", path.Base(release.Path), platform, source[:6]))
	binary := filepath.Join(directory, "gc-daemon")
	if isIntact(binary) {
		return binary, nil
	}

	// `go test` runs each package in a process of its own. One of them downloads, and the others wait.
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return "", err
	}
	unlock, err := lockFile(filepath.Join(directory, "lock"))
	if err != nil {
		return "", err
	}
	defer unlock()
	if isIntact(binary) {
		return binary, nil
	}
	fmt.Fprintf(os.Stderr, "gctest: downloading gc-daemon from %s\n", release.Redacted())
	program, err := fetchProgram(release, platform)
	if err != nil && exists(binary) {
		return "", fmt.Errorf("%w; the earlier download %s is damaged", err, binary)
	}
	if err != nil {
		return "", err
	}
	return binary, installProgram(program, binary)
}

func isIntact(binary string) bool {
	expected, err := os.ReadFile(binary + checksumSuffix)
	if err != nil {
		return false
	}
	program, err := os.ReadFile(binary)
	if err != nil || checksum(program) != string(expected) {
		return false
	}
	// Some caches of CI systems lose the mode of a file.
	info, err := os.Stat(binary)
	return err == nil && info.Mode()&0o100 != 0
}

func isDownloaded(binary string) bool {
	return exists(binary + checksumSuffix)
}

func checksum(content []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(content))
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func fetchProgram(release *url.URL, platform string) ([]byte, error) {
	checksums, err := fetch(release, checksumsFile)
	if err != nil {
		return nil, err
	}
	expected, err := checksumOf(string(checksums), platform)
	if err != nil {
		return nil, err
	}
	name := "gc-daemon-" + platform + ".tar.gz"
	archive, err := fetch(release, name)
	if err != nil {
		return nil, err
	}
	if found := checksum(archive); found != expected {
		return nil, fmt.Errorf("%s has the checksum %s, but %s says %s", name, found, checksumsFile, expected)
	}
	program, err := unpackProgram(archive)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return program, nil
}

// checksumOf reads the output of sha256sum.
func checksumOf(checksums, platform string) (string, error) {
	var others []string
	for _, line := range strings.Split(checksums, "\n") {
		fields := strings.Fields(line)
		if len(fields) != 2 {
			continue
		}
		// An asterisk marks a file that was read in binary mode.
		archive := daemonArchive.FindStringSubmatch(strings.TrimPrefix(fields[1], "*"))
		if archive == nil {
			continue
		}
		if archive[1] == platform {
			return strings.ToLower(fields[0]), nil
		}
		others = append(others, archive[1])
	}
	if len(others) == 0 {
		return "", fmt.Errorf("%s names no archive of gc-daemon; check the address", checksumsFile)
	}
	return "", fmt.Errorf("the release has no gc-daemon for %s, only for %s; build one, and set %s to its path",
		platform, strings.Join(others, ", "), binaryVariable)
}

func unpackProgram(archive []byte) ([]byte, error) {
	unzipped, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	files := tar.NewReader(unzipped)
	for {
		file, err := files.Next()
		if err == io.EOF {
			return nil, errors.New("it does not contain gc-daemon")
		}
		if err != nil {
			return nil, err
		}
		if file.Typeflag == tar.TypeReg && path.Clean(file.Name) == "gc-daemon" {
			return io.ReadAll(files)
		}
	}
}

// installProgram gives the file its name last, so that a program in the cache is always complete.
func installProgram(program []byte, binary string) error {
	// A process that another test forks meanwhile would inherit the open file, and Linux refuses to run such a file.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	file, err := os.CreateTemp(filepath.Dir(binary), "partial-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = file.Write(program)
	if err := errors.Join(err, file.Chmod(0o755), file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.WriteFile(binary+checksumSuffix, []byte(checksum(program)), 0o644); err != nil {
		return err
	}
	return os.Rename(file.Name(), binary)
}
