//! Keeps the other users of the machine out of a plain port (R13).

use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::{fs, io, process};

use crate::access::bearer_token;
use crate::peer;
use crate::request::{Query, parameter};

/// The parameter of a URL that carries the token.
pub(crate) const TOKEN_PARAMETER: &str = "token";
/// The reason of the 403 for everybody else.
pub const STRANGER: &str = "this page is only for root and for the user who has started the program; others \
    need ?token=TOKEN in the address, with the token that the program has logged or printed at its start";

const ROOT: u32 = 0;
/// Many services share this user, and a user namespace shows all users from outside as this one.
const NOBODY: u32 = 65_534;
/// The kubelet begins `/etc/hosts` with this line, unless the pod has the network of the node.
const HOSTS_OF_POD_NETWORK: &str = "# Kubernetes-managed hosts file.\n";

/// Decides who may use a plain port for more than health checks and metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guard {
    token: String,
    without_token: Trusted,
}

/// Who needs no token.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Trusted {
    Everybody,
    Users(Vec<u32>),
}

impl Guard {
    /// Admits root, the user of this process, and whoever has the new random token.
    ///
    /// # Errors
    ///
    /// The system gives no random numbers.
    pub fn for_user() -> io::Result<Guard> {
        Guard::trusting(root_and(own_user()))
    }

    /// Like [`Guard::for_user`], unless this is the main process of a container.
    ///
    /// # Errors
    ///
    /// The system gives no random numbers.
    pub fn for_daemon() -> io::Result<Guard> {
        if process::id() != 1 {
            return Guard::for_user();
        }
        Guard::trusting(in_container(&fs::read_to_string("/etc/hosts").unwrap_or_default()))
    }

    fn trusting(without_token: Trusted) -> io::Result<Guard> {
        let mut bytes = [0; 16];
        let random = gc_client::crypto_provider().secure_random;
        random.fill(&mut bytes).map_err(|_| io::Error::other("the system gives no random numbers"))?;
        Ok(Guard { token: format!("{:032x}", u128::from_be_bytes(bytes)), without_token })
    }

    /// Admits only whoever has the token, so that a test can be a stranger.
    #[cfg(test)]
    pub(crate) fn with_token_only() -> Guard {
        Guard::trusting(Trusted::Users(Vec::new())).unwrap()
    }

    /// Admits its bearer, as `?token=` or in the header `Authorization`.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Whether nobody needs the token.
    pub fn is_open(&self) -> bool {
        self.without_token == Trusted::Everybody
    }

    /// Whether the user of this process needs no token.
    pub fn admits_own_user(&self) -> bool {
        self.trusts(own_user)
    }

    /// Whether the client of `stream`, who has sent `token`, may read all pages.
    pub fn admits(&self, stream: &TcpStream, token: Option<&str>) -> bool {
        token.is_some_and(|token| self.is_token(token)) || self.trusts(|| peer::user_of(stream))
    }

    fn trusts(&self, find_user: impl FnOnce() -> Option<u32>) -> bool {
        match &self.without_token {
            Trusted::Everybody => true,
            Trusted::Users(users) => find_user().is_some_and(|user| users.contains(&user)),
        }
    }

    /// Takes the same time wherever the first difference is.
    fn is_token(&self, text: &str) -> bool {
        let differences = text.bytes().zip(self.token.bytes()).fold(0, |all, (a, b)| all | (a ^ b));
        text.len() == self.token.len() && differences == 0
    }
}

/// The token of a request, from its URL or its `Authorization` header.
pub fn sent_token<'r>(query: &'r Query, authorization: &'r [u8]) -> Option<&'r str> {
    parameter(query, TOKEN_PARAMETER).or_else(|| bearer_token(authorization))
}

fn root_and(user: Option<u32>) -> Trusted {
    Trusted::Users(user.filter(|user| *user != NOBODY).into_iter().chain([ROOT]).collect())
}

/// Only a port-forward and the pod's own containers reach loopback in a pod with its own network. On the node's
/// network, a port-forward comes from root, and the pods of many other images have the same user as this one.
fn in_container(hosts: &str) -> Trusted {
    if hosts.starts_with(HOSTS_OF_POD_NETWORK) { Trusted::Everybody } else { root_and(None) }
}

/// The user that the system names for a connection of this process. `None` if it names none.
fn own_user() -> Option<u32> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).ok()?;
    let client = TcpStream::connect(listener.local_addr().ok()?).ok()?;
    let _server = listener.accept().ok()?;
    // The other end belongs to this process, even if a stranger has connected first.
    peer::user_of(&client)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r13_pod_on_the_node_network_trusts_only_root() {
        assert_eq!(
            in_container("# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n"),
            Trusted::Everybody
        );
        for hosts in ["# Kubernetes-managed hosts file (host network).\n", "127.0.0.1 localhost\n", ""] {
            assert_eq!(in_container(hosts), Trusted::Users(vec![ROOT]), "{hosts}");
        }
    }

    #[test]
    fn r13_nobody_is_never_trusted() {
        assert_eq!(root_and(Some(NOBODY)), Trusted::Users(vec![ROOT]));
        assert_eq!(root_and(Some(1000)), Trusted::Users(vec![1000, ROOT]));
    }

    #[test]
    fn r13_each_guard_has_its_own_token() {
        let guard = Guard::with_token_only();
        assert!(guard.is_token(guard.token()));
        for other in
            ["", &guard.token()[..31], &format!("{}0", guard.token()), Guard::with_token_only().token()]
        {
            assert!(!guard.is_token(other), "{other}");
        }
    }
}
