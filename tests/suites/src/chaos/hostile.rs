//! A fake API server whose lists are much larger than what the client asked for.

use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use serde_json::json;

use crate::chaos::scenario_run::{Figures, Setup};
use crate::support::collector::{Launcher, Program};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::interrupt::sleep;
use crate::support::kubeconfig;
use crate::support::net;
use crate::support::poll::{Poll, eventually};
use crate::support::process::check_log;

const LIST_BYTES: u64 = 300 << 20;
/// The UID of the first object in `List::OfManyObjects`. That object owns every object in the list, including itself.
/// The owner references make the test harder, because they need memory in the graph.
const OWNER: &str = "00000000-0000-4000-8000-000000000000";
/// Makes each object in `List::OfManyObjects` about as large as a real object with its managed fields.
const FILLER_BYTES: usize = 1_600;
/// How long gc-daemon may take to read or reject a list. It usually needs only seconds.
const DEADLINE: Duration = Duration::from_secs(120);
/// The maximum CPU time that gc-daemon may use to read a list.
const LIST_CPU_MAX: Duration = Duration::from_secs(60);
const IDLE: Duration = Duration::from_secs(3);

/// The list that the server sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum List {
    /// About 200,000 objects in a single page, although the client asked for smaller pages.
    OfManyObjects,
    /// One object with an extremely long string.
    OfOneObject,
}

/// Checks that gc-daemon's memory stays bounded when it receives a 300 MiB list. gc-daemon must keep only the metadata
/// that the graph needs, and must reject an object that is too large.
pub fn long_list(setup: &mut Setup<'_>) -> Result<Figures> {
    let mut figures = Figures::default();
    for list in [List::OfManyObjects, List::OfOneObject] {
        let server = Arc::new(Server::default());
        let serving = Arc::clone(&server);
        let address = net::serve("hostile", move |stream| serving.serve(&stream, list))?;
        let dir = setup.dir.join(format!("{list:?}"));
        std::fs::create_dir(&dir).doing(|| format!("cannot create {}", dir.display()))?;
        let config = dir.join("kubeconfig");
        kubeconfig::write(&config, &format!("http://{address}"), None, None)?;
        let mut launcher = Launcher::new(Program::Daemon(setup.daemon.into()), config, &dir);
        let start = Instant::now();
        let mut collector = launcher.spawn()?;
        eventually("the list has been sent", DEADLINE, || {
            collector.process.check_alive()?;
            let sent = server.sent.load(Ordering::Relaxed);
            let is_listed = server.is_watched.load(Ordering::Relaxed);
            Ok(match list {
                List::OfManyObjects if is_listed => Poll::Done(()),
                List::OfOneObject if server.is_refused.load(Ordering::Relaxed) => Poll::Done(()),
                _ => Poll::NotYet(format!("{sent} bytes sent")),
            })
        })?;
        let (took, cpu) = (start.elapsed(), collector.process.cpu()?);
        figures.recovered = figures.recovered.max(Some((took, DEADLINE)));
        figures.notes.push(format!(
            "{list:?}: {} MiB in {:.1} s, {:.1} s of CPU, peak {} MiB",
            server.sent.load(Ordering::Relaxed) >> 20,
            took.as_secs_f64(),
            cpu.as_secs_f64(),
            collector.process.peak_bytes()? >> 20
        ));
        ensure(!setup.limits_cpu || cpu <= LIST_CPU_MAX, || format!("a list cost {cpu:?}"))?;
        sleep(IDLE)?;
        let share = collector.process.cpu_share(IDLE)?;
        figures.peak_bytes = figures.peak_bytes.max(collector.process.peak_bytes()?);
        collector.process.check_alive()?;
        check_log(&collector.process.log)?;
        // gc-daemon keeps retrying the list with the oversized object, so it is idle only after this one.
        if list == List::OfManyObjects {
            figures.idle_cpu = Some(share);
            setup.check_idle(share)?;
        }
    }
    Ok(figures)
}

/// A fake server that serves only ConfigMaps.
#[derive(Default)]
struct Server {
    /// How many bytes of lists were sent.
    sent: AtomicU64,
    /// The client has read a list to its end and started a watch.
    is_watched: AtomicBool,
    /// The client has closed the connection before the end of a list.
    is_refused: AtomicBool,
}

impl Server {
    fn serve(&self, stream: &TcpStream, list: List) -> io::Result<()> {
        let mut reader = BufReader::new(stream);
        let mut writer = BufWriter::with_capacity(64 << 10, stream);
        loop {
            let (mut line, mut header) = (String::new(), String::from("-"));
            if reader.read_line(&mut line)? == 0 {
                return Ok(());
            }
            while !header.trim().is_empty() {
                header.clear();
                reader.read_line(&mut header)?;
            }
            let path = line.split(' ').nth(1).unwrap_or_default();
            let Some(query) = path.strip_prefix("/api/v1/configmaps?") else {
                discovery(&mut writer, path)?;
                continue;
            };
            // Lists and watches have no `Content-Length`, so closing the connection ends the response.
            writer.write_all(
                b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n",
            )?;
            if query.contains("watch=true") {
                writer.flush()?;
                self.is_watched.store(true, Ordering::Relaxed);
                return reader.read_line(&mut line).map(drop);
            }
            let sent = self.send_list(&mut writer, list).and_then(|()| writer.flush());
            self.is_refused.fetch_or(sent.is_err(), Ordering::Relaxed);
            return sent;
        }
    }

    fn send_list(&self, writer: &mut impl Write, list: List) -> io::Result<()> {
        let mut send = |bytes: &[u8]| {
            self.sent.fetch_add(bytes.len() as u64, Ordering::Relaxed);
            writer.write_all(bytes)
        };
        send(br#"{"kind":"ConfigMapList","apiVersion":"v1","metadata":{"resourceVersion":"9"},"items":["#)?;
        match list {
            List::OfManyObjects => {
                let filler = "x".repeat(FILLER_BYTES);
                let count = LIST_BYTES / FILLER_BYTES as u64;
                for number in 0..count {
                    let comma = if number == 0 { "" } else { "," };
                    send(
                        format!(
                            r#"{comma}{{"metadata":{{"name":"configmap-{number}","namespace":"n","uid":"00000000-0000-4000-8000-{number:012x}","resourceVersion":"8","ownerReferences":[{{"apiVersion":"v1","kind":"ConfigMap","name":"configmap-0","uid":"{OWNER}"}}],"annotations":{{"a":"{filler}"}}}}}}"#
                        )
                        .as_bytes(),
                    )?;
                }
            }
            List::OfOneObject => {
                send(br#"{"metadata":{"uid":"u","resourceVersion":"8","name":""#)?;
                let piece = [b'x'; 64 << 10];
                for _ in 0..LIST_BYTES / piece.len() as u64 {
                    send(&piece)?;
                }
                send(br#""}}"#)?;
            }
        }
        send(b"]}")
    }
}

fn discovery(writer: &mut impl Write, path: &str) -> io::Result<()> {
    let verbs = ["delete", "get", "list", "patch", "watch"];
    let config_maps =
        json!({ "name": "configmaps", "kind": "ConfigMap", "namespaced": true, "verbs": verbs });
    let (status, body) = match path {
        "/api" => ("200 OK", json!({ "kind": "APIVersions", "versions": ["v1"] })),
        "/apis" => ("200 OK", json!({ "kind": "APIGroupList", "groups": [] })),
        "/api/v1" => ("200 OK", json!({ "kind": "APIResourceList", "resources": [config_maps] })),
        _ => ("404 Not Found", json!({})),
    };
    let (body, json) = (body.to_string(), "Content-Type: application/json");
    write!(writer, "HTTP/1.1 {status}\r\n{json}\r\nContent-Length: {}\r\n\r\n{body}", body.len())?;
    writer.flush()
}
