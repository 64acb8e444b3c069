package gctest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func settingsWith(opts ...Option) (settings, error) {
	var o options
	for _, opt := range opts {
		opt(&o)
	}
	return settingsOf(o)
}

func TestFlagOfTheUserReplacesOnlyItsDefault(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config.yaml")
	text := "controllers: ['*', -pv-protection]\nnamespace-finalize-delay: 3s\nv: 0\nleader-elect: true\nnamespaces: [a]\n"
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	const (
		protection = claimProtection + "," + volumeProtection
		all        = "--controllers=garbage-collector-controller,namespace-controller," + protection
		always     = " --leader-elect=false --v=2 "
		delay      = "--namespace-finalize-delay=1s"
	)
	tests := []struct {
		want string
		opts []Option
	}{
		{all + always + delay, nil},
		{all + always + delay + " --concurrent-gc-syncs=1", []Option{WithFlags("--concurrent-gc-syncs=1")}},
		{all + always + "--namespace-finalize-delay 0s", []Option{WithFlags("--namespace-finalize-delay", "0s")}},
		{all + " --leader-elect=false " + delay + " -v 4", []Option{WithFlags("-v", "4")}},
		{all + "," + nodelessPods + always + delay, []Option{WithNodelessPodDeletion()}},
		{"--namespaces=a,b-* " + all + always + delay, []Option{WithNamespaces("a"), WithNamespaces("b-*")}},
		{"--controllers=" + protection + always + delay + " --controllers *", []Option{WithFlags("--controllers", "*")}},
		{"--controllers=" + volumeProtection + always + "--controllers=*,-namespace,-pvc-protection",
			[]Option{WithFlags("--controllers=*,-namespace,-pvc-protection")}},
		{always[1:] + delay + " --controllers=namespace", []Option{WithFlags("--controllers=namespace")}},
		{"--controllers=" + nodelessPods + always + "--controllers=garbagecollector",
			[]Option{WithFlags("--controllers=garbagecollector"), WithNodelessPodDeletion()}},
		{"--controllers=" + garbageCollector + always + "--dry-run", []Option{WithFlags("--dry-run")}},
		{"--controllers=*,-" + volumeProtection + "," + claimProtection + " --config " + config, []Option{WithFlags("--config", config)}},
	}
	for _, test := range tests {
		s, err := settingsWith(test.opts...)
		if got := strings.Join(s.flags, " "); err != nil || got != test.want {
			t.Errorf("got  %s (%v)\nwant %s", got, err, test.want)
		}
	}

	s, _ := settingsWith(WithFlags("--config=" + config))
	if !s.covers("a") || s.covers("b") || !s.runs(garbageCollector) || s.runs(volumeProtection) || s.runs(nodelessPods) {
		t.Errorf("the settings differ from the file: %+v", s)
	}
}

func TestOnlyChosenNamespacesAreCovered(t *testing.T) {
	limited, _ := settingsWith(WithNamespaces("shop", "test-*"))
	unlimited, _ := settingsWith()
	for namespace, want := range map[string]bool{"shop": true, "shop-2": false, "test-": true, "test-1": true, "test": false, "": false} {
		if limited.covers(namespace) != want || !unlimited.covers(namespace) {
			t.Errorf("%q: got %v with a limit and %v without", namespace, limited.covers(namespace), unlimited.covers(namespace))
		}
	}
}

func TestInvalidOptionsAreErrors(t *testing.T) {
	for _, test := range []struct {
		want string
		opt  Option
	}{
		{"needs at least one name", WithNamespaces()},
		{"needs at least one name", WithNamespaces("")},
		{`"--context"`, WithFlags("--context", "other")},
		{`"--kubeconfig"`, WithFlags("--kubeconfig=other")},
	} {
		if _, err := settingsWith(test.opt); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want %s", err, test.want)
		}
	}
}
