//go:build unix

package gctest

import "syscall"

// ownProcessGroup keeps Ctrl-C from reaching gc-daemon. Ginkgo still runs the clean-up after it, which needs the collector.
func ownProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}
