//go:build !linux && !darwin

package gctest

// lockFile does nothing on the systems for which releases have no gc-daemon. Without it, each process would download its own.
func lockFile(string) (unlock func(), err error) {
	return func() {}, nil
}
