//! What another user of the machine gets from the plain port. Only root can act as another user; for all others, the
//! tests of gc-serve cover this.

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::process::Daemon;

/// Runs curl as `nobody`, and returns the body and the status code.
fn curl_as_nobody(method: &str, url: &str) -> String {
    let mut curl = Command::new("curl");
    curl.args(["-q", "-s", "--noproxy", "*", "-w", "%{http_code}", "-X", method, url]);
    String::from_utf8(curl.uid(65_534).gid(65_534).output().unwrap().stdout).unwrap()
}

#[test]
fn r13_other_users_get_only_health_and_metrics() {
    if !rustix::process::geteuid().is_root() {
        return;
    }
    let daemon = Daemon::start("http://127.0.0.1:9", &[]);
    assert_eq!(daemon.page("/status").0, 200);
    let base = format!("http://{}", daemon.address_if_known().unwrap());
    for path in ["/status", "/debug/journal", "/ui/search?text=a", "/configz"] {
        assert!(curl_as_nobody("GET", &format!("{base}{path}")).ends_with("403"), "{path}");
    }
    assert!(curl_as_nobody("PUT", &format!("{base}/debug/flags/v?to=4")).ends_with("403"));
    assert!(curl_as_nobody("GET", &format!("{base}/metrics")).ends_with("200"));
    assert!(curl_as_nobody("GET", &format!("{base}/readyz")).contains("failed: reason withheld"));

    daemon.wait_for_log("?token=");
    let token = daemon.first_line_with("?token=");
    assert!(curl_as_nobody("GET", &format!("{base}/debug/journal{token}")).ends_with("200"));
}

/// A search of the table of sockets would read a row of 150 bytes for each of them.
#[test]
#[cfg(target_os = "linux")]
fn r13_health_check_reads_no_table_of_sockets() {
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    let server = crate::process::SilentServer::start();
    let daemon = Daemon::start(&server.url(), &[]);
    assert_eq!(daemon.page("/readyz").0, 503);
    // The table begins with the sockets that listen.
    let listeners: Vec<TcpListener> = (0..200).map(|_| TcpListener::bind("127.0.0.1:0").unwrap()).collect();
    let before = daemon.bytes_read();
    for _ in 0..10 {
        let mut stream = TcpStream::connect(daemon.address_if_known().unwrap()).unwrap();
        stream.write_all(b"GET /readyz HTTP/1.1\r\n\r\n").unwrap();
        let answer = std::io::read_to_string(stream).unwrap();
        assert!(answer.contains("failed: ") && !answer.contains("withheld"), "{answer}");
    }
    let read = daemon.bytes_read() - before;
    assert!(read < listeners.len() * 150, "{read} bytes");
}
