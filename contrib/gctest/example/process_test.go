package example

import (
	"bufio"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"gc-daemon.invalid/gctest"
)

var address = regexp.MustCompile(`debug graph are at http://(\S+)`)

func TestDaemonEndsWhenTheTestProcessDies(t *testing.T) {
	child := childProcess(t, "TestInChildProcess")
	stdout, err := child.StdoutPipe()
	must(t, err)
	must(t, child.Start())
	t.Cleanup(func() { _ = child.Process.Kill() })
	daemon, output := "", ""
	for lines := bufio.NewScanner(stdout); daemon == "" && lines.Scan(); {
		output += lines.Text() + "\n"
		if found := address.FindStringSubmatch(lines.Text()); found != nil {
			daemon = found[1]
		}
	}
	if daemon == "" {
		t.Fatalf("the child process has not started gc-daemon:\n%s", output)
	}
	connection, err := net.Dial("tcp", daemon)
	must(t, err)
	connection.Close()

	must(t, child.Process.Kill())
	_ = child.Wait()
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		connection, err := net.Dial("tcp", daemon)
		if err != nil {
			return
		}
		connection.Close()
	}
	t.Error("gc-daemon still runs 30 s after the test process was killed")
}

// TestInChildProcess starts gc-daemon and waits to be killed.
func TestInChildProcess(t *testing.T) {
	t.Log(gctest.Start(t, childConfig(t)).Log())
	time.Sleep(time.Minute)
}

func TestErrorHasTheLastLinesOfTheDaemon(t *testing.T) {
	_, err := gctest.Run(&rest.Config{Host: "127.0.0.1:1"}, gctest.WithFlags("--concurrent-gc-syncs=none"))
	if err == nil || !strings.Contains(err.Error(), "--concurrent-gc-syncs none: must be a whole number") {
		t.Errorf("the error does not say which flag is wrong: %v", err)
	}
}
