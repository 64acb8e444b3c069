//! Certificates that tests replace while they are in use.

use std::cell::Cell;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair,
    SanType,
};

use crate::support::failure::{Doing, Result};
use crate::support::rig::DAEMON_USER;

/// Two server CAs and two client CAs, so that tests can rotate between them.
pub struct Pki {
    dir: PathBuf,
    servers: [Authority; 2],
    clients: [Authority; 2],
    /// The index of the CA that signed the current server certificate.
    pub server_index: Cell<usize>,
    /// The index of the client CA that the server trusts.
    pub client_index: Cell<usize>,
}

type Authority = CertifiedIssuer<'static, KeyPair>;

impl Pki {
    /// Creates the four CAs, and a server certificate that is signed by the first server CA.
    pub fn new(dir: &Path) -> Result<Pki> {
        let servers = [authority("servers 0")?, authority("servers 1")?];
        let clients = [authority("clients 0")?, authority("clients 1")?];
        let pki =
            Pki { dir: dir.into(), servers, clients, server_index: Cell::new(0), client_index: Cell::new(0) };
        write(&pki.both_authorities(), &format!("{}{}", pki.servers[0].pem(), pki.servers[1].pem()))?;
        pki.set_server(0)?;
        pki.set_client_authority(0)?;
        Ok(pki)
    }

    /// The flags that make kube-apiserver use the generated server certificate and client CA.
    pub fn apiserver_flags(&self) -> Vec<String> {
        let flag = |name: &str, file: &str| format!("--{name}={}", self.dir.join(file).display());
        vec![
            flag("tls-cert-file", "server.crt"),
            flag("tls-private-key-file", "server.key"),
            flag("client-ca-file", "clients.crt"),
        ]
    }

    /// The path of the bundle with both server CAs.
    pub fn both_authorities(&self) -> PathBuf {
        self.dir.join("servers.crt")
    }

    /// The certificate of the server CA with index `which`, in PEM.
    pub fn authority(&self, which: usize) -> String {
        self.servers[which].pem()
    }

    /// Creates a server certificate that is signed by the CA with index `which`. The server uses it after its next
    /// start.
    pub fn set_server(&self, which: usize) -> Result<()> {
        self.server_index.set(which);
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, "kube-apiserver");
        params.subject_alt_names.push(SanType::IpAddress(IpAddr::from([127, 0, 0, 1])));
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        issue(&params, &self.servers[which], &self.dir.join("server.crt"), &self.dir.join("server.key"))
    }

    /// Chooses the client CA that the server trusts after its next start.
    pub fn set_client_authority(&self, which: usize) -> Result<()> {
        self.client_index.set(which);
        write(&self.dir.join("clients.crt"), &self.clients[which].pem())
    }

    /// Writes a client certificate and key for gc-daemon. The client CA with index `which` signs the certificate.
    pub fn write_client(&self, which: usize, certificate: &Path, key: &Path) -> Result<()> {
        let mut params = CertificateParams::default();
        // The common name is the user name, which alone determines gc-daemon's permissions.
        params.distinguished_name.push(DnType::CommonName, DAEMON_USER);
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth);
        issue(&params, &self.clients[which], certificate, key)
    }
}

fn issue(params: &CertificateParams, authority: &Authority, certificate: &Path, key: &Path) -> Result<()> {
    let pair = KeyPair::generate().doing(|| "cannot generate a key".into())?;
    let issued = params.signed_by(&pair, authority).doing(|| "cannot sign a certificate".into())?;
    write(key, &pair.serialize_pem())?;
    write(certificate, &issued.pem())
}

/// Replaces a file atomically, like Kubernetes does with mounted files, so that no reader sees an incomplete file.
pub fn write(path: &Path, text: &str) -> Result<()> {
    let new = path.with_extension("new");
    fs::write(&new, text)
        .and_then(|()| fs::rename(&new, path))
        .doing(|| format!("cannot write {}", path.display()))
}

fn authority(name: &str) -> Result<Authority> {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().doing(|| "cannot generate a key".into())?;
    CertifiedIssuer::self_signed(params, key).doing(|| "cannot make an authority".into())
}
