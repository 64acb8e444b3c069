//go:build !unix

package gctest

import "syscall"

// ownProcessGroup changes nothing on the systems on which gc-daemon does not run.
func ownProcessGroup() *syscall.SysProcAttr {
	return nil
}
