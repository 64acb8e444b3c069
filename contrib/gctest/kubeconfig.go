package gctest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// The name of the cluster, the user and the context.
const kubeconfigName = "gctest"

type kubeconfigFile struct {
	dir, path string
}

func (f kubeconfigFile) remove() {
	_ = os.RemoveAll(f.dir)
}

func writeKubeconfig(config *api.Config) (kubeconfigFile, error) {
	dir, err := os.MkdirTemp("", "gctest-")
	if err != nil {
		return kubeconfigFile{}, fmt.Errorf("cannot create a directory for the kubeconfig: %w", err)
	}
	file := kubeconfigFile{dir: dir, path: filepath.Join(dir, "kubeconfig")}
	if err := clientcmd.WriteToFile(*config, file.path); err != nil {
		file.remove()
		return kubeconfigFile{}, fmt.Errorf("cannot write the kubeconfig: %w", err)
	}
	return file, nil
}

// kubeconfigOf returns a kubeconfig with the same server and credentials as a rest.Config.
func kubeconfigOf(cfg *rest.Config) (*api.Config, error) {
	if cfg == nil {
		return nil, errors.New("the rest.Config is nil; call Start after env.Start()")
	}
	if cfg.Transport != nil || cfg.Dial != nil || cfg.Proxy != nil {
		return nil, errors.New("a rest.Config with Transport, Dial or Proxy has no equivalent in a kubeconfig; pass one without them")
	}
	tls := cfg.TLSClientConfig
	usesTLS := tls.Insecure || len(tls.CAData) > 0 || tls.CAFile != "" || len(tls.CertData) > 0 || tls.CertFile != ""
	server, _, err := rest.DefaultServerURL(cfg.Host, "", schema.GroupVersion{}, usesTLS)
	if err != nil {
		return nil, fmt.Errorf("rest.Config.Host %q: %w", cfg.Host, err)
	}
	cluster := &api.Cluster{
		Server:                   server.String(),
		InsecureSkipTLSVerify:    tls.Insecure,
		TLSServerName:            tls.ServerName,
		CertificateAuthorityData: tls.CAData,
	}
	user := &api.AuthInfo{
		ClientCertificateData: tls.CertData,
		ClientKeyData:         tls.KeyData,
		Token:                 cfg.BearerToken,
		Username:              cfg.Username,
		Password:              cfg.Password,
		Impersonate:           cfg.Impersonate.UserName,
		ImpersonateUID:        cfg.Impersonate.UID,
		ImpersonateGroups:     cfg.Impersonate.Groups,
		ImpersonateUserExtra:  cfg.Impersonate.Extra,
		Exec:                  cfg.ExecProvider,
		AuthProvider:          cfg.AuthProvider,
	}
	files := []struct {
		from string
		to   *string
	}{
		{tls.CAFile, &cluster.CertificateAuthority},
		{tls.CertFile, &user.ClientCertificate},
		{tls.KeyFile, &user.ClientKey},
		{cfg.BearerTokenFile, &user.TokenFile},
	}
	for _, file := range files {
		if file.from == "" {
			continue
		}
		// In a kubeconfig, paths are relative to the kubeconfig.
		if *file.to, err = filepath.Abs(file.from); err != nil {
			return nil, fmt.Errorf("rest.Config: cannot resolve the path %s: %w", file.from, err)
		}
	}
	const name = kubeconfigName
	return &api.Config{
		Clusters:       map[string]*api.Cluster{name: cluster},
		AuthInfos:      map[string]*api.AuthInfo{name: user},
		Contexts:       map[string]*api.Context{name: {Cluster: name, AuthInfo: name}},
		CurrentContext: name,
	}, nil
}
