package gctest

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// client-go must read the same configuration from the kubeconfig.
func TestKubeconfigHasTheSameServerAndCredentials(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("content"), 0o600); err != nil {
		t.Fatal(err)
	}
	exec := &api.ExecConfig{
		APIVersion: "client.authentication.k8s.io/v1", Command: "/bin/token", Args: []string{"get"},
		Env: []api.ExecEnvVar{{Name: "A", Value: "b"}}, InteractiveMode: api.NeverExecInteractiveMode,
	}
	ca := rest.TLSClientConfig{CAData: []byte("ca")}
	tests := map[string]rest.Config{
		"certificate": {Host: "https://h:1", TLSClientConfig: rest.TLSClientConfig{
			CAData: []byte("ca"), CertData: []byte("cert"), KeyData: []byte("key"), ServerName: "other"}},
		"files":      {Host: "https://h:1", TLSClientConfig: rest.TLSClientConfig{CAFile: file, CertFile: file, KeyFile: file}},
		"token":      {Host: "https://h:1", BearerToken: "t", TLSClientConfig: ca},
		"password":   {Host: "https://h:1", Username: "u", Password: "p", TLSClientConfig: ca},
		"exec":       {Host: "https://h:1", ExecProvider: exec, TLSClientConfig: ca},
		"plain HTTP": {Host: "http://h:1"},
		"insecure":   {Host: "https://h:1", TLSClientConfig: rest.TLSClientConfig{Insecure: true}},
		"impersonation": {Host: "https://h:1", Impersonate: rest.ImpersonationConfig{
			UserName: "u", Groups: []string{"g"}, Extra: map[string][]string{"reason": {"test"}}}},
	}
	for name, want := range tests {
		t.Run(name, func(t *testing.T) {
			config, err := kubeconfigOf(&want)
			if err != nil {
				t.Fatal(err)
			}
			kubeconfig, err := writeKubeconfig(config)
			if err != nil {
				t.Fatal(err)
			}
			defer kubeconfig.remove()
			got, err := clientcmd.BuildConfigFromFlags("", kubeconfig.path)
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(*got, want) {
				t.Errorf("got %#v\nwant %#v", *got, want)
			}
		})
	}
}

// As in older versions of envtest.
func TestKubeconfigOfAHostWithoutScheme(t *testing.T) {
	for want, tls := range map[string]rest.TLSClientConfig{
		"https://127.0.0.1:1234": {CAData: []byte("ca")},
		"http://127.0.0.1:1234":  {},
	} {
		config, err := kubeconfigOf(&rest.Config{Host: "127.0.0.1:1234", TLSClientConfig: tls})
		if err != nil {
			t.Fatal(err)
		}
		if got := config.Clusters["gctest"].Server; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestNilConfigIsAnError(t *testing.T) {
	if _, err := Run(nil); err == nil || !strings.Contains(err.Error(), "env.Start()") {
		t.Errorf("got %v", err)
	}
}
