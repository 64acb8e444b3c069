//! Fuzz tests for HTTP requests. A normal test run tries a few hundred cases; `cargo xtask fuzz` runs for longer.

use gc_tests::fuzz::{self, Memory, Plan, Target, ensure, outline};

use crate::access::Viewer;
use crate::dispatch::answer;
use crate::server::tests::pages;

const HTTP_HEAD: Target = Target {
    name: "http-head",
    promise: "any request gets one response with a known status code and the correct Content-Length",
    corpus: || {
        let heads = [
            "GET /readyz?verbose HTTP/1.1\r\nHost: x\r\n\r\n",
            "HEAD /debug/controllers/garbage-collector-controller/graph?uid=a%20b&uid=c+d HTTP/1.0\r\n\r\n",
            "GET /metrics HTTP/1.1\r\nAccept: application/openmetrics-text;version=1.0.0,text/plain;q=0.5\r\nHost: x\r\n\r\n",
            "POST / HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc",
        ];
        heads.map(|head| head.as_bytes().to_vec()).to_vec()
    },
    words: &[
        b"\r\n",
        b"\r\n\r\n",
        b"\n\n",
        b" ",
        b"GET ",
        b"HEAD ",
        b" HTTP/1.1",
        b"%",
        b"%ff",
        b"%00",
        b"&uid=",
        b"?",
        b"&",
        b"=",
        b"/metrics",
        b"/healthz",
        b"/livez",
        b"/",
        b"Accept: a\r\n",
        b": ",
        b"\t",
        b"\0",
        b"http://x/healthz",
        b"/debug/journal?name=a",
        b"/ui/search?text=a",
        b"/ui/relatives?uid=a",
        b"Host: ",
        b"Host: [::1]:1\r\n",
        b"*",
    ],
    memory: Memory { fixed_bytes: 1 << 20, per_input_byte: 200 },
    check: |head| {
        let answered = answer(head, &pages(), &|_| true, &|_, _| Ok(Viewer::Unrestricted)).to_bytes();
        let text = String::from_utf8(answered).map_err(|_| "the answer is not valid UTF-8")?;
        let (head_of_answer, body) = text.split_once("\r\n\r\n").ok_or("the answer has no header")?;
        let length = head_of_answer.lines().find_map(|line| line.strip_prefix("Content-Length: "));
        let length = length.and_then(|length| length.parse::<usize>().ok());
        ensure(body.is_empty() || length == Some(body.len()), || format!("{text:?}"))?;
        let line = head_of_answer.lines().next().unwrap_or_default();
        let code = line.split(' ').nth(1).unwrap_or_default();
        ensure(["200", "400", "403", "404", "405", "431", "503"].contains(&code), || line.to_owned())?;
        Ok(format!("{code} {}", outline(body)))
    },
};

#[test]
fn r7_fuzzed_input_causes_no_panic() {
    fuzz::check(&[HTTP_HEAD], &Plan { cases: 400, ..Plan::default() }, &|work| {
        work();
        0
    });
}
