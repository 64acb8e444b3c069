#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The port of `kubectl gc ui`. It passes requests on to a gc-daemon, and adds the pages that only the plugin can make.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::{self, Builder};
use std::time::{Duration, Instant};

use gc_api::{ObjectId, is_possible_name};
use gc_page_run::commands::{self, WriteCommand};
use gc_serve::socket::{Socket, WRITE_TIMEOUT, read_request, send};
use gc_serve::{
    Answer, EVENTS, FOREIGN_HOST, Guard, HEADERS_MAX, JSON, Query, STRANGER, is_local, parameter,
    parse_query, sent_token,
};
use gc_threads::STACK_BYTES;
use serde::Deserialize;
use serde_json::Value;

/// The deletions that the API server and the trash remember.
const PAST_PATH: &str = "/ui/past";
/// The answer of `kubectl gc stuck`, or that of `kubectl gc why` for one object.
const WHY_PATH: &str = "/ui/why";
/// Each thread serves one connection at a time. A browser opens six.
const THREADS: usize = 16;
/// The back-off after a failed `accept`.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Makes the page `/ui/past`, or says why that has failed.
pub type ReadPast = dyn Fn() -> Result<Value, String> + Send + Sync;

/// Makes the page `/ui/why`, or says why that has failed. An ID without a name stands for all terminating objects of
/// its namespace, which is empty for the whole cluster.
pub type ReadWhy = dyn Fn(ObjectId) -> Result<Value, String> + Send + Sync;

/// What only the plugin can add to the live page.
#[derive(Clone)]
pub struct PluginPages {
    /// Makes `/ui/past`.
    pub past: Arc<ReadPast>,
    /// Makes `/ui/why`.
    pub why: Arc<ReadWhy>,
    /// Writes the commands in gc-daemon's data as the plugin prints them.
    pub command: Arc<WriteCommand>,
}

/// Serves `listener` until the process ends. `connect` opens a connection to the plain port of a gc-daemon. Its reads
/// need a timeout, or a gc-daemon that hangs would keep all threads.
///
/// # Errors
///
/// A thread could not be started.
pub fn relay<Daemon: Read + Write>(
    listener: &TcpListener,
    guard: &Guard,
    connect: impl Fn() -> io::Result<Daemon> + Clone + Send + 'static,
    pages: &PluginPages,
) -> io::Result<()> {
    for number in 0..THREADS {
        let listener = listener.try_clone()?;
        let pages = pages.clone();
        let guard = guard.clone();
        let connect = connect.clone();
        let accept = move || {
            for stream in listener.incoming() {
                let Ok(stream) = stream else {
                    thread::sleep(ACCEPT_PAUSE);
                    continue;
                };
                // The client may close the connection at any time.
                if let Err(error) = serve(&stream, &guard, &connect, &pages) {
                    log::trace!("relaying a connection: {error}");
                }
            }
        };
        Builder::new().name(format!("relay-{number}")).stack_size(STACK_BYTES).spawn(accept)?;
    }
    Ok(())
}

fn serve<Daemon: Read + Write>(
    mut client: &TcpStream,
    guard: &Guard,
    connect: impl Fn() -> io::Result<Daemon>,
    pages: &PluginPages,
) -> io::Result<()> {
    client.set_write_timeout(Some(WRITE_TIMEOUT))?;
    let request = read_request(&mut Socket { stream: client, start: Instant::now() })?;
    if request.is_empty() {
        return Ok(());
    }
    if let Some(answer) = own_answer(&request, pages, &|token| guard.admits(client, token)) {
        send(&mut client, &answer.to_bytes())?;
    } else {
        let mut daemon = match connect() {
            Ok(daemon) => daemon,
            Err(error) => return send(&mut client, &Answer::error(502, &error.to_string()).to_bytes()),
        };
        send(&mut daemon, &request)?;
        if request.starts_with(b"GET /ui/") {
            pass_data(BufReader::new(daemon), &mut client, &*pages.command)?;
        } else {
            // gc-daemon closes each connection after one response.
            io::copy(&mut daemon, &mut client)?;
        }
    }
    client.shutdown(Shutdown::Write)
}

/// Passes a response to the live page on, with its commands rewritten.
fn pass_data(mut daemon: impl BufRead, client: &mut impl Write, write: &WriteCommand) -> io::Result<()> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if daemon.read_line(&mut head)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    let has_type = |content_type: &str| head.contains(&format!("\r\nContent-Type: {content_type}\r\n"));
    if has_type(JSON) {
        // containerd reports the end of a forwarded connection a second late, so this does not wait for it.
        let mut data = Value::deserialize(&mut serde_json::Deserializer::from_reader(daemon))?;
        commands::rewrite(&mut data, write);
        return send(client, &Answer::json(&data).to_bytes());
    }
    send(client, head.as_bytes())?;
    if !has_type(EVENTS) {
        return io::copy(&mut daemon, client).map(drop);
    }
    for line in daemon.lines() {
        if let Some(event) = line?.strip_prefix("data:") {
            let mut data = serde_json::from_str(event)?;
            commands::rewrite(&mut data, write);
            send(client, format!("data: {data}\n\n").as_bytes())?;
        }
    }
    Ok(())
}

/// `None` for a request that is passed on. gc-daemon trusts this process, so no request of a stranger may be passed on,
/// except for the files of the page.
fn own_answer(
    bytes: &[u8],
    pages: &PluginPages,
    is_trusted: &dyn Fn(Option<&str>) -> bool,
) -> Option<Answer> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    if !request.parse(bytes).is_ok_and(|head| head.is_complete()) {
        return Some(Answer::error(400, "not a complete HTTP/1.1 request"));
    }
    let target = request.path.unwrap_or_default();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let query = parse_query(query);
    let authorization =
        request.headers.iter().find(|header| header.name.eq_ignore_ascii_case("authorization"));
    let token = sent_token(&query, authorization.map(|header| header.value).unwrap_or_default());
    if gc_page_run::file(path).is_none() && !is_trusted(token) {
        return Some(Answer::error(403, STRANGER));
    }
    if request.method != Some("GET") || ![PAST_PATH, WHY_PATH].contains(&path) {
        return None;
    }
    let mut hosts = request.headers.iter().filter(|header| header.name.eq_ignore_ascii_case("host"));
    if !hosts.all(|host| is_local(host.value)) {
        return Some(Answer::error(403, FOREIGN_HOST));
    }
    let page = match path {
        PAST_PATH => (pages.past)().map(|mut past| {
            commands::add_undo(&mut past["volumes"]);
            commands::rewrite(&mut past["volumes"], &*pages.command);
            past
        }),
        _ => match subject(&query) {
            Ok(subject) => (pages.why)(subject),
            Err(reason) => return Some(Answer::error(400, &reason)),
        },
    };
    Some(match page {
        Ok(page) => Answer::json(&page),
        Err(reason) => Answer::error(502, &reason),
    })
}

/// What the query of `/ui/why` asks about.
fn subject(query: &Query) -> Result<ObjectId, String> {
    let [api_version, kind, namespace, name] =
        ["apiVersion", "kind", "namespace", "name"].map(|key| parameter(query, key).unwrap_or_default());
    // Both become parts of a path on the API server.
    for part in [namespace, name] {
        if !part.is_empty() && !is_possible_name(part) {
            return Err(format!("no object or namespace can have the name {part:?}"));
        }
    }
    Ok(ObjectId::new(api_version, kind, namespace, name, ""))
}

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Answer, Arc, PluginPages, own_answer, parse_query, subject};

    fn pages() -> PluginPages {
        PluginPages {
            past: Arc::new(|| Ok(json!({}))),
            why: Arc::new(|_| Ok(json!({}))),
            command: Arc::new(str::to_owned),
        }
    }

    fn ask(path: &str, host: &str) -> Option<Answer> {
        let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n");
        own_answer(request.as_bytes(), &pages(), &|_| true)
    }

    #[test]
    fn x8_strangers_get_only_the_files_of_the_page() {
        let code = |request: &str| {
            own_answer(request.as_bytes(), &pages(), &|token| token == Some("t")).map(|answer| answer.code)
        };
        for line in ["GET /ui/past", "GET /ui/why?token=x", "HEAD /status", "PUT /debug/flags/v?to=4"] {
            assert_eq!(code(&format!("{line} HTTP/1.1\r\n\r\n")), Some(403), "{line}");
        }
        assert_eq!(code("GET /status HTTP/1.1\r\n"), Some(400));
        assert_eq!(code("GET /ui/page.js HTTP/1.1\r\n\r\n"), None);
        assert_eq!(code("GET /status?token=t HTTP/1.1\r\n\r\n"), None);
        assert_eq!(code("GET /ui/past HTTP/1.1\r\nAuthorization: Bearer t\r\n\r\n"), Some(200));
    }

    #[test]
    fn past_is_served_only_to_local_names() {
        let code = |path: &str, host: &str| ask(path, host).map(|answer| answer.code);
        assert_eq!(code("/ui/past", "127.0.0.1:80"), Some(200));
        assert_eq!(code("/ui/past", "rebound.example"), Some(403));
        assert_eq!(code("/ui/why", "rebound.example"), Some(403));
        assert_eq!(code("/ui/why?namespace=shop", "rebound.example"), Some(403));
        assert_eq!(code("/ui/status", "127.0.0.1:80"), None);
    }

    #[test]
    fn why_takes_only_possible_names() {
        let query = parse_query("apiVersion=apps%2Fv1&kind=Deployment&namespace=shop&name=web");
        let id = subject(&query).unwrap();
        assert_eq!(
            [id.api_version, id.kind, id.namespace, id.name],
            ["apps/v1", "Deployment", "shop", "web"]
        );
        for query in ["namespace=..", "name=a%2Fb", "name=%z"] {
            assert_eq!(ask(&format!("/ui/why?{query}"), "localhost").unwrap().code, 400, "{query}");
        }
    }
}
