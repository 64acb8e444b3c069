package gctest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"syscall"
	"time"
)

// This file reads one file of a release over HTTP.

const (
	downloadTimeout = 5 * time.Minute
	attemptsMax     = 4
)

// Tests change these.
var (
	// How long an attempt may receive nothing.
	stallTimeout = 15 * time.Second
	// The pause doubles after each attempt.
	firstRetryPause = time.Second
)

// transientError is a failure that another attempt may not have.
type transientError struct{ error }

func fetch(release *url.URL, name string) ([]byte, error) {
	pause := firstRetryPause
	for attempt := 1; ; attempt++ {
		content, err := fetchOnce(release, name)
		if !errors.As(err, &transientError{}) {
			return content, err
		}
		if attempt == attemptsMax {
			return nil, fmt.Errorf("%w (%d attempts); run the test again, or set %s to the path of gc-daemon",
				err, attempt, binaryVariable)
		}
		fmt.Fprintf(os.Stderr, "gctest: %v; trying again in %v\n", err, pause)
		time.Sleep(pause)
		pause *= 2
	}
}

func fetchOnce(release *url.URL, name string) ([]byte, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stall := time.AfterFunc(stallTimeout, cancel)
	defer stall.Stop()
	content, err := get(ctx, release, name, func() { stall.Reset(stallTimeout) })
	if err != nil && ctx.Err() != nil {
		return nil, transientError{fmt.Errorf("the download of %s received nothing for %v", name, stallTimeout)}
	}
	return content, err
}

func get(ctx context.Context, release *url.URL, name string, onProgress func()) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, release.JoinPath(name).String(), nil)
	if err != nil {
		return nil, err
	}
	client := http.Client{Timeout: downloadTimeout, CheckRedirect: checkRedirect}
	response, err := client.Do(request)
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return nil, transientError{err}
	}
	// Other errors, such as an unknown host, fail at once, so that a test without a network does not wait.
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if err := checkStatus(response, name); err != nil {
		return nil, err
	}
	content, err := io.ReadAll(progressReader{response.Body, onProgress})
	if os.IsTimeout(err) {
		return nil, fmt.Errorf("the download of %s took longer than %v; download it yourself, and set %s to the path of gc-daemon",
			name, downloadTimeout, binaryVariable)
	}
	if err != nil {
		return nil, transientError{fmt.Errorf("the download of %s was cut after %d bytes: %w", name, len(content), err)}
	}
	return content, nil
}

func checkStatus(response *http.Response, name string) error {
	err := fmt.Errorf("%s: %s", name, response.Status)
	switch code := response.StatusCode; {
	case code == http.StatusOK:
		return nil
	case code == http.StatusNotFound:
		return fmt.Errorf("%w; check the address, and that this version is released in public", err)
	case code == http.StatusRequestTimeout, code == http.StatusTooManyRequests, code >= http.StatusInternalServerError:
		return transientError{err}
	}
	return err
}

func checkRedirect(next *http.Request, earlier []*http.Request) error {
	const redirectsMax = 10
	if !isProtected(next.URL) {
		return errors.New("the redirect does not use https://")
	}
	if len(earlier) >= redirectsMax {
		return errors.New("there are too many redirects")
	}
	return nil
}

// progressReader calls onProgress after each read.
type progressReader struct {
	reader     io.Reader
	onProgress func()
}

func (r progressReader) Read(buffer []byte) (int, error) {
	defer r.onProgress()
	return r.reader.Read(buffer)
}
