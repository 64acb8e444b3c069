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
