//! A deletion behind a gateway that rejects a tenth of all requests, however few they are.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use gc_client::Propagation;
use gc_tests::random::Random;

use super::STOP_DEADLINE;
use super::play::{WARM_UP, delete};
use super::tenant::Tenant;
use crate::differential::side::Side;
use crate::support::failure::Result;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::threads::lock;
use crate::support::{interrupt, kubeconfig, net};

pub const DESCRIPTION: &str = "gateway: Background, 200 pods, a tenth of all requests get a 429";
const LATENCY: Duration = Duration::from_millis(200);
const REJECTION: &str = "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 1\r\nContent-Type: text/plain\r\n\
                         Content-Length: 0\r\nConnection: close\r\n\r\n";

/// Returns the time of the deletion. Without `daemon`, the reference collects.
pub fn play(side: &Side, daemon: Option<&Path>) -> Result<Duration> {
    let tenant = Tenant::create(side.api(), "gateway".into(), 1, 200)?;
    // The gateway speaks plain HTTP, and kubectl adds TLS and the credentials.
    let port = net::ReservedPort::new()?;
    let upstream = port.address();
    let mut command = tied("kubectl");
    command
        .args(["proxy", "--port", &upstream.port().to_string(), "--kubeconfig"])
        .arg(side.kubeconfig_of_collector());
    let _kubectl = Process::start("kubectl proxy", command, &side.file("kubectl-proxy.log"))?;
    eventually("kubectl listens", STOP_DEADLINE, || {
        Ok(TcpStream::connect(upstream)
            .map_or_else(|error| Poll::NotYet(error.to_string()), |_| Poll::Done(())))
    })?;
    let random = Mutex::new(Random::new(1));
    let gateway = net::Server::start("gateway", move |client| {
        let is_rejected = lock(&random).below(10) == 0;
        serve(&client, upstream, is_rejected)
    })?;
    let file = side.file("gateway.kubeconfig");
    kubeconfig::write(&file, &format!("http://{}", gateway.address), None, None)?;
    let collector = side.start_collector(daemon, file)?;
    interrupt::sleep(WARM_UP)?;

    let time = delete(std::slice::from_ref(&tenant), Propagation::Background)?;
    collector.stop(STOP_DEADLINE)?;
    tenant.remove_all()?;
    Ok(time)
}

/// Rejects or forwards one request. Each connection has only one, so that the gateway need not parse bodies.
fn serve(mut client: &TcpStream, upstream: SocketAddr, is_rejected: bool) -> io::Result<()> {
    let mut request = BufReader::new(client);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if request.read_line(&mut head)? == 0 {
            return Ok(());
        }
    }
    thread::sleep(LATENCY);
    if is_rejected {
        client.write_all(REJECTION.as_bytes())?;
        // Closing with an unread body would reset the connection.
        return io::copy(&mut request, &mut io::sink()).map(drop);
    }
    let mut server = &TcpStream::connect(upstream)?;
    write!(server, "{}\r\nConnection: close\r\n\r\n", head.trim_end())?;
    let requests = move || io::copy(&mut request, &mut server).map(drop);
    net::relay([client, server], requests, move || io::copy(&mut server, &mut client).map(drop))
}
