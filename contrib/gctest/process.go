package gctest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"time"

	"k8s.io/client-go/tools/clientcmd/api"
)

const (
	// gc-daemon is usually ready within a second. If it cannot list a resource, it starts without it after 30 s.
	readyTimeout = time.Minute
	// gc-daemon stops within 5 s. The rest is for busy machines.
	stopTimeout  = 15 * time.Second
	pollInterval = 5 * time.Millisecond
	// The exit code of gc-daemon for an invalid flag.
	exitInvalidFlag = 2
)

// launcher starts gc-daemon in the same way each time, even if the test changes its directory or environment.
type launcher struct {
	binary      string
	flags       []string
	directory   string
	environment []string
	kubeconfig  *api.Config
	log         *daemonLog
}

// process is one run of gc-daemon.
type process struct {
	command *exec.Cmd
	// gc-daemon stops when this pipe closes. If the test panics or is killed, the operating system closes it.
	stdin io.Closer
	log   *daemonLog
	// Closed when gc-daemon is ready or has failed to start. After that, address, token and startErr are set.
	started  chan struct{}
	address  string
	token    string
	startErr error
	// Closed when stop is called.
	stopping chan struct{}
	// Closed when the process has ended. After that, exitErr has its exit status.
	ended   chan struct{}
	exitErr error
}

// start starts gc-daemon, and does not wait until it is ready.
func (l *launcher) start() (*process, error) {
	kubeconfig, err := writeKubeconfig(l.kubeconfig)
	if err != nil {
		return nil, err
	}
	args := []string{"--kubeconfig", kubeconfig.path, "--exit-with-stdin", "--metrics-bind-address", "127.0.0.1:0"}
	p := &process{
		command:  exec.Command(l.binary, append(args, l.flags...)...),
		log:      l.log,
		started:  make(chan struct{}),
		stopping: make(chan struct{}),
		ended:    make(chan struct{}),
	}
	p.command.Dir, p.command.Env, p.command.Stderr = l.directory, l.environment, l.log
	p.command.SysProcAttr = ownProcessGroup()
	stdout, err := p.spawn()
	if err != nil {
		kubeconfig.remove()
		return nil, fmt.Errorf("cannot start %s: %w", l.binary, err)
	}
	go func() {
		p.address, p.token = p.readAddress(stdout)
		p.startErr = p.waitUntilReady()
		// gc-daemon reads the file only once. It contains the credentials of an administrator.
		kubeconfig.remove()
		close(p.started)
	}()
	return p, nil
}

func (p *process) spawn() (stdout io.Reader, err error) {
	if stdout, err = p.command.StdoutPipe(); err != nil {
		return nil, err
	}
	if p.stdin, err = p.command.StdinPipe(); err != nil {
		return nil, err
	}
	return stdout, p.command.Start()
}

// readAddress returns where gc-daemon serves its pages, and their token. If gc-daemon does not print that, the process
// ends.
func (p *process) readAddress(stdout io.Reader) (address, token string) {
	timeout := time.AfterFunc(readyTimeout, p.kill)
	defer timeout.Stop()
	var printed struct{ MetricsBindAddress, Token string }
	err := json.NewDecoder(stdout).Decode(&printed)
	go func() {
		// Wait closes the pipe, so it must be read to its end before.
		_, _ = io.Copy(io.Discard, stdout)
		p.exitErr = p.command.Wait()
		close(p.ended)
	}()
	if err != nil {
		// At the end of its output, gc-daemon is about to exit, and its exit code is needed.
		if err != io.EOF {
			p.kill()
		}
		<-p.ended
	}
	return printed.MetricsBindAddress, printed.Token
}

func (p *process) isServing() bool {
	return p != nil && isClosed(p.started) && !isClosed(p.ended) && p.address != ""
}

// get reads a page. gc-daemon needs the token where the system does not tell it who has connected.
func (p *process) get(client *http.Client, target string) (*http.Response, error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+p.address+target, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+p.token)
	return client.Do(request)
}

// waitUntilReady also returns nil if stop is called first.
func (p *process) waitUntilReady() error {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	reason := "no response"
	for deadline := time.Now().Add(readyTimeout); time.Now().Before(deadline); time.Sleep(pollInterval) {
		if isClosed(p.stopping) {
			return nil
		}
		if isClosed(p.ended) {
			return p.endedError()
		}
		response, err := p.get(&client, "/readyz")
		if err != nil {
			reason = err.Error()
			continue
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if response.StatusCode == http.StatusOK {
			return nil
		}
		reason = string(bytes.TrimSpace(body))
	}
	p.kill()
	<-p.ended
	return fmt.Errorf("gc-daemon is not ready after %v: %s\n%s", readyTimeout, reason, p.log)
}

// stop waits until the process has ended. It returns an error if it had ended before. Call it only once.
func (p *process) stop() error {
	hadEnded := isClosed(p.ended)
	close(p.stopping)
	// This fails only if the process has ended.
	_ = p.stdin.Close()
	timeout := time.AfterFunc(stopTimeout, p.kill)
	<-p.ended
	wasKilled := !timeout.Stop()
	<-p.started
	switch {
	case p.startErr != nil:
		return p.startErr
	case wasKilled:
		return fmt.Errorf("gc-daemon was killed, because it did not stop within %v:\n%s", stopTimeout, p.log)
	case hadEnded || p.exitErr != nil:
		return p.endedError()
	}
	return nil
}

// kill fails only if the process has already ended.
func (p *process) kill() {
	_ = p.command.Process.Kill()
}

// endedError may only be called after the process has ended.
func (p *process) endedError() error {
	if p.command.ProcessState.ExitCode() == exitInvalidFlag {
		if err := checkFlags(p.command.Path, p.command.Args[1:]); err != nil {
			return err
		}
	}
	return fmt.Errorf("gc-daemon ended unexpectedly (%v):\n%s", p.command.ProcessState, p.log)
}

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}
