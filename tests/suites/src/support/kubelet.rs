//! A kubelet that only forwards ports, so that the plugin reaches a gc-daemon through the real API server.

use std::io::{self, BufRead, BufReader};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::json;

use crate::support::api::Api;
use crate::support::extension::tls;
use crate::support::failure::Result;
use crate::support::{kinds, net};

/// The name of its node.
pub const NODE: &str = "forwarding";

/// Registers the node. A port-forward to one of its pods leads to the address in the file `NAMESPACE.POD.address` of
/// `directory`.
pub fn start(api: &Api, directory: &Path) -> Result<net::Server> {
    let (config, _) = tls(vec![NODE.into()])?;
    let config = Arc::new(config);
    let directory = PathBuf::from(directory);
    let server =
        net::Server::start("kubelet", move |client| forward(client, Arc::clone(&config), &directory))?;
    let node = json!({
        "metadata": { "name": NODE },
        "status": {
            "addresses": [{ "type": "InternalIP", "address": server.address.ip() }],
            "daemonEndpoints": { "kubeletEndpoint": { "Port": server.address.port() } },
        },
    });
    api.create(&kinds::node().path("", ""), &node)?;
    Ok(server)
}

fn forward(client: TcpStream, config: Arc<ServerConfig>, directory: &Path) -> io::Result<()> {
    client.set_nodelay(true)?;
    let mut stream = StreamOwned::new(ServerConnection::new(config).map_err(io::Error::other)?, client);
    // The client sends nothing else before it has the response, so the buffer loses nothing.
    let lines = BufReader::new(&mut stream).lines().map_while(io::Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let pod = head.iter().find_map(|line| line.strip_prefix("GET /portForward/")?.split_once("?port=10262 "));
    let key = head.iter().find_map(|line| line.strip_prefix("Sec-Websocket-Key: "));
    let (Some((pod, _)), Some(key)) = (pod, key) else { return Err(io::ErrorKind::InvalidInput.into()) };
    let address = std::fs::read_to_string(directory.join(format!("{}.address", pod.replace('/', "."))))?;
    gc_tests::port_forward::serve(stream, key, address.trim().parse().map_err(io::Error::other)?)
}
