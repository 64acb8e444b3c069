package gctest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"k8s.io/client-go/rest"
)

// env.Stop takes up to this much longer if the collector still runs.
const monitorInterval = 100 * time.Millisecond

// serverMonitor notices when the API server stops, and when it is back. A stopping kube-apiserver first closes its
// listener, and then waits for open requests, including watches.
type serverMonitor struct {
	url       string
	client    http.Client
	transport *http.Transport
}

func newServerMonitor(cfg *rest.Config, server string) (*serverMonitor, error) {
	cfg = rest.CopyConfig(cfg)
	// A test may count or break its own requests there.
	cfg.WrapTransport = nil
	tls, err := rest.TLSConfigFor(cfg)
	if err != nil {
		return nil, fmt.Errorf("rest.Config: %w", err)
	}
	transport := &http.Transport{TLSClientConfig: tls, Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}
	authenticated, err := rest.HTTPWrappersForConfig(cfg, transport)
	if err != nil {
		return nil, fmt.Errorf("rest.Config: %w", err)
	}
	return &serverMonitor{
		url:       strings.TrimSuffix(server, "/") + "/readyz",
		client:    http.Client{Transport: authenticated, Timeout: 5 * time.Second},
		transport: transport,
	}, nil
}

// start calls setDown after each change, until stop is called.
func (m *serverMonitor) start(setDown func(isDown bool)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer m.transport.CloseIdleConnections()
		for isDown := false; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(monitorInterval):
			}
			status, err := m.probe(ctx)
			if next := isDownAfter(isDown, status, err); next != isDown && ctx.Err() == nil {
				isDown = next
				setDown(isDown)
			}
		}
	}()
	return func() {
		cancel()
		<-ended
	}
}

func (m *serverMonitor) probe(ctx context.Context) (status int, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.url, nil)
	if err != nil {
		return 0, err
	}
	response, err := m.client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode, nil
}

// isDownAfter keeps the state if the server is only slow or not ready, because gc-daemon handles that itself.
func isDownAfter(wasDown bool, status int, err error) bool {
	var failed *net.OpError
	switch {
	case errors.As(err, &failed) && failed.Op == "dial" && !failed.Timeout():
		return true
	case err == nil && status < http.StatusInternalServerError:
		return false
	}
	return wasDown
}
