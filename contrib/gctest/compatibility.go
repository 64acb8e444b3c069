package gctest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// This file refuses a gc-daemon that does not fit gctest. Builds between two releases have the same version, so it also
// checks the flags and pages that gctest needs.

var versionPattern = regexp.MustCompile(`(?m)^gc-daemon ((\d+)\.(\d+)\.(\d+)\S*)`)

// release is a semantic version.
type release struct {
	text                string
	major, minor, patch int
}

// releaseIn reads the output of gc-daemon --version.
func releaseIn(output string) (release, bool) {
	parts := versionPattern.FindStringSubmatch(output)
	if parts == nil {
		return release{}, false
	}
	number := func(i int) int {
		n, _ := strconv.Atoi(parts[i])
		return n
	}
	return release{parts[1], number(2), number(3), number(4)}, true
}

// serves tells whether this gc-daemon has all interfaces of an earlier one. Before 1.0, a minor version may change them.
func (r release) serves(needed release) bool {
	if r.major != needed.major || r.major == 0 && r.minor != needed.minor {
		return false
	}
	return r.minor > needed.minor || r.minor == needed.minor && r.patch >= needed.patch
}

func checkVersion(binary string) error {
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	output, err := exec.CommandContext(ctx, binary, "--version").CombinedOutput()
	if err != nil {
		return misfit(binary, fmt.Sprintf("does not tell its version (%v, with the output %.200q)", err, output))
	}
	found, ok := releaseIn(string(output))
	if !ok {
		return misfit(binary, fmt.Sprintf("is not gc-daemon: --version prints %.200q", output))
	}
	if own, _ := releaseIn("gc-daemon " + version); !found.serves(own) {
		return misfit(binary, "has the version "+found.text+", which does not fit gctest")
	}
	return nil
}

// checkPages needs a running gc-daemon. It leaves other errors than a missing page to the assertions.
func (c *Collector) checkPages() error {
	for _, path := range []string{statusPath, journalPath, deletedPath} {
		var page any
		if err := c.readPage(path, url.Values{}, &page); errors.Is(err, errNoPage) {
			return misfit(c.launcher.binary, "is older than gctest and has no page "+path)
		}
	}
	return nil
}

// checkFlags compares the flags and controllers that gctest has passed with the help of a gc-daemon that has refused them.
func checkFlags(binary string, args []string) error {
	help, _ := exec.Command(binary, "--help").Output()
	if !strings.Contains(string(help), "Usage: gc-daemon") {
		return nil
	}
	if strings.Contains(string(help), "This build lacks the features") {
		return misfit(binary, "was built without features that gctest needs")
	}
	needed := []string{claimProtection, volumeProtection, nodelessPods, "--namespaces", "--namespace-finalize-delay", "--exit-with-stdin"}
	for _, name := range needed {
		if strings.Contains(strings.Join(args, " "), name) && !strings.Contains(string(help), name) {
			return misfit(binary, "is older than gctest and does not know "+name)
		}
	}
	return nil
}

// misfit returns an error with the commands that bring gctest and gc-daemon to the same version.
func misfit(binary, problem string) error {
	stamp := version
	if copiedFrom != "" {
		stamp += " (commit " + copiedFrom + ")"
	}
	if isDownloaded(binary) {
		return fmt.Errorf("%s %s. This gctest is from gc-daemon %s. Check the address in WithDownload and remove a version "+
			"at its end, or set %s to the path of another gc-daemon", binary, problem, stamp, binaryVariable)
	}
	message := fmt.Sprintf("%s %s. This gctest is from gc-daemon %s. %s\nIf the new program has another path, remove the old "+
		"one or set %s", binary, problem, stamp, waysToInstall, binaryVariable)
	if reflect.TypeOf(release{}).PkgPath() == modulePath {
		return errors.New(message)
	}
	directory, err := packageDirectory()
	if err != nil {
		directory = filepath.Join("internal", "gctest")
	}
	return fmt.Errorf("%s. To update this copy of gctest, run this with a clone in $REPO:\n  $REPO/contrib/gctest/copy-to %s",
		message, shellWord(directory))
}

func shellWord(text string) string {
	if regexp.MustCompile(`^[\w./@+-]+$`).MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
