package gctest

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// gctest cannot read why a test has failed. But the API server counts the DELETE requests that it has answered with
// NotFound, so its metrics can show that the test has met none.

const serverCounter = "apiserver_request_total"

var metricLabel = regexp.MustCompile(`(\w+)="([^"]*)"`)

// notFoundCounts has the numbers of such requests since the start of the API server.
type notFoundCounts struct {
	isKnown bool
	// The keys are like "deployments.apps". These include the requests of gc-daemon.
	byResource map[string]float64
	// All resources together, without the requests of gc-daemon.
	ofOthers float64
	// The creations that were answered with NotFound or Forbidden, as in a namespace that is deleted.
	refusedCreations float64
}

// notFoundHistory keeps the counts of the last test that has failed or has had changes. Reading them at the start of each
// test would slow all tests down.
type notFoundHistory struct {
	mutex  sync.Mutex
	counts notFoundCounts
}

func (h *notFoundHistory) last() notFoundCounts {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return h.counts
}

func (c *Collector) countNotFound() notFoundCounts {
	reader, err := newReader(c.config)
	if err != nil {
		return notFoundCounts{}
	}
	metrics, err := reader.discovery.RESTClient().Get().AbsPath("/metrics").DoRaw(context.Background())
	if err != nil {
		return notFoundCounts{}
	}
	counts := notFoundCounts{isKnown: true, byResource: countRequests(string(metrics), serverCounter, "DELETE", "404")}
	for _, code := range []string{"403", "404"} {
		for resource, count := range countRequests(string(metrics), serverCounter, "POST", code) {
			// Controllers record Events about the objects that go with a namespace.
			if !strings.HasPrefix(resource, "events") {
				counts.refusedCreations += count
			}
		}
	}
	for _, count := range counts.byResource {
		counts.ofOthers += count
	}
	for _, count := range countRequests(c.daemonMetrics(), "gc_requests_total", "DELETE", "404") {
		counts.ofOthers -= count
	}
	c.notFound.mutex.Lock()
	defer c.notFound.mutex.Unlock()
	c.notFound.counts = counts
	return counts
}

// daemonMetrics returns "" after any failure. The requests of gc-daemon then count as those of the test.
func (c *Collector) daemonMetrics() string {
	address, _ := c.daemonAddress()
	if address == "" {
		return ""
	}
	client := http.Client{Timeout: requestTimeout}
	response, err := client.Get("http://" + address + "/metrics")
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	metrics, _ := io.ReadAll(response.Body)
	return string(metrics)
}

// countRequests sums the samples of a counter of requests, by resource.
func countRequests(metrics, counter, verb, code string) map[string]float64 {
	counts := map[string]float64{}
	for _, line := range strings.Split(metrics, "\n") {
		series, value, _ := strings.Cut(line, "} ")
		if !strings.HasPrefix(series, counter+"{") {
			continue
		}
		labels := map[string]string{}
		for _, label := range metricLabel.FindAllStringSubmatch(series, -1) {
			labels[label[1]] = label[2]
		}
		count, err := strconv.ParseFloat(value, 64)
		if err == nil && labels["verb"] == verb && labels["code"] == code {
			counts[strings.TrimSuffix(labels["resource"]+"."+labels["group"], ".")] += count
		}
	}
	return counts
}

// hasGrownSince returns false for a resource only if no client but gc-daemon can have met NotFound meanwhile.
func (now notFoundCounts) hasGrownSince(earlier notFoundCounts) func(resource string) bool {
	return func(resource string) bool {
		// A restart of either program resets its counts, so any difference counts.
		return !now.isKnown || now.ofOthers != earlier.ofOthers && now.byResource[resource] != earlier.byResource[resource]
	}
}
