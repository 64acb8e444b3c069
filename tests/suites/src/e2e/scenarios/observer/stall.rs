//! The watch cache of a real API server stalls, because a proxy holds back the events of its watch of etcd.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::{Arc, Mutex};

use gc_client::Config;
use serde_json::json;

use super::{alerts, launcher, wait_for_line, wait_for_metric};
use crate::e2e::world::{DEADLINE, World};
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result};
use crate::support::poll::{Poll, eventually};
use crate::support::proxy::{Mode, Proxy};
use crate::support::threads::{self, lock};
use crate::support::{kinds, kubeconfig, net};

/// The prefix of the keys of PodTemplates, which no other scenario needs.
const KEY: &[u8] = b"/podtemplates/";

pub fn is_reported(world: &mut World<'_>) -> Result<()> {
    let (rig, dir) = (world.cluster().as_rig()?, RunDir::new("gc-stall")?);
    let stall = Arc::new(Stall::default());
    let (etcd, of_proxy) = (rig.etcd_address(), Arc::clone(&stall));
    let replica =
        rig.start_replica(net::serve("etcd-proxy", move |client| of_proxy.forward(client, etcd))?)?;
    eventually("the second API server is ready", 2 * DEADLINE, || {
        Ok(Poll::done_if_ok(replica.api.text("/readyz")))
    })?;
    let config = Config::load(Some(&rig.dir().join("replica-admin.kubeconfig")), None)?;
    let server = config.server().trim_start_matches("https://").parse::<SocketAddr>();
    let proxy = Proxy::start(server.doing(|| "the address of the second API server".into())?, 0)?;
    let file = dir.file("kubeconfig");
    kubeconfig::redirect(&rig.daemon_kubeconfig(), &file, proxy.address)?;
    // A dry run leaves the objects of other scenarios alone.
    let daemon = launcher(world, file, &dir)?.start_with(|settings| settings.add_flags(&["--dry-run"]))?;
    let before = daemon.page("/metrics")?;

    stall.is_on.store(true, SeqCst);
    let template = json!({ "spec": { "containers": [{ "name": "a", "image": "a" }] } });
    let path = kinds::namespaced("", "v1", "podtemplates", "PodTemplate").path(world.namespace(), "");
    world.api().create(&path, &json!({ "metadata": { "name": "unseen" }, "template": template }))?;
    // gc-daemon checks the cache when a watch has been silent for minutes, or at once when it has failed.
    proxy.set(Mode::Cut);
    wait_for_line(&daemon, &["no API server responds"])?;
    proxy.set(Mode::Pass);
    wait_for_metric(&daemon, "gc_watch_cache_stalled", "", 1)?;
    let after = daemon.page("/metrics")?;
    world.wait_for_instance_page(&daemon, "/status", "podtemplates since ")?;

    stall.end().doing(|| "cannot pass the events on".into())?;
    wait_for_metric(&daemon, "gc_watch_cache_stalled", "", 0)?;
    alerts::check_one(&before, &after, 11, "GcDaemonDegraded")
}

type Connection = Arc<Mutex<TcpStream>>;

/// A proxy for the HTTP/2 connections to etcd. It holds back the data of watches of [`KEY`], but not that of lists.
#[derive(Default)]
struct Stall {
    is_on: AtomicBool,
    /// The frames that are held back, each with the connection to which it belongs.
    held: Mutex<Vec<(Connection, Vec<u8>)>>,
}

impl Stall {
    fn forward(self: &Arc<Self>, mut client: TcpStream, etcd: SocketAddr) -> io::Result<()> {
        let mut server = TcpStream::connect(etcd)?;
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        // The ID of the stream of the watch. A watch is the only request that leaves its stream open.
        let watch = Arc::new(AtomicU32::new(0));
        let (stall, of_responses) = (Arc::clone(self), Arc::clone(&watch));
        let (mut responses, to_client) = (server.try_clone()?, Arc::new(Mutex::new(client.try_clone()?)));
        let respond = move || -> io::Result<()> {
            loop {
                let frame = read_frame(&mut responses)?;
                let mut held = lock(&stall.held);
                if stall.is_on.load(SeqCst) && data_stream(&frame) == Some(of_responses.load(SeqCst)) {
                    held.push((Arc::clone(&to_client), frame));
                } else {
                    drop(held);
                    lock(&to_client).write_all(&frame)?;
                }
            }
        };
        threads::spawn("etcd-proxy", respond).map_err(|failure| io::Error::other(failure.to_string()))?;
        let mut preface = [0; 24];
        client.read_exact(&mut preface)?;
        server.write_all(&preface)?;
        let forwarded = (|| loop {
            let frame = read_frame(&mut client)?;
            let stays_open = frame[4] & 1 == 0;
            if let Some(stream) = data_stream(&frame).filter(|_| stays_open)
                && frame.windows(KEY.len()).any(|it| it == KEY)
            {
                watch.store(stream, SeqCst);
            }
            server.write_all(&frame)?;
        })();
        server.shutdown(std::net::Shutdown::Both).and(forwarded)
    }

    fn end(&self) -> io::Result<()> {
        let mut held = lock(&self.held);
        self.is_on.store(false, SeqCst);
        held.drain(..).try_for_each(|(client, frame)| lock(&client).write_all(&frame))
    }
}

/// Reads a frame with its header of nine bytes: length, type, flags and stream.
fn read_frame(from: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; 9];
    from.read_exact(&mut frame)?;
    frame.resize(9 + u32::from_be_bytes([0, frame[0], frame[1], frame[2]]) as usize, 0);
    from.read_exact(&mut frame[9..])?;
    Ok(frame)
}

/// The stream of a DATA frame.
fn data_stream(frame: &[u8]) -> Option<u32> {
    (frame[3] == 0).then(|| u32::from_be_bytes([frame[5], frame[6], frame[7], frame[8]]))
}
