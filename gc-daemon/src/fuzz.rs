//! Fuzz tests for the daemon's inputs: the command line and the `--ttl-config` file. A normal test run
//! tries a few hundred cases of each input; `cargo xtask fuzz` runs for longer.

use std::os::unix::ffi::OsStringExt;

use gc_tests::fuzz::{self, Memory, Plan, Target, ensure, ensure_one_line, outline};

use crate::flags::Flags;

const FLAGS: Target = Target {
    name: "flags",
    promise: "a command line is accepted, or rejected with one line and exit code 2",
    corpus: || {
        let lines = [
            "--kubeconfig\0/etc/kubeconfig\0--context\0dev\0-v\x002",
            "--concurrent-gc-syncs=20\0--gc-ignored-resources=deployments.apps,pods\0--log-format=json",
            "--kube-api-qps\x0020.5\0--kube-api-burst\x0030\0--leader-elect=false\0--metrics-bind-address\x00127.0.0.1:0",
            "--leader-elect\0--help\0--version\0--metrics-bind-address=[::1]:10262",
        ];
        lines.map(|line| line.as_bytes().to_vec()).to_vec()
    },
    words: &[
        b"\0",
        b"--",
        b"\0--",
        b"=",
        b"-v",
        b"--v=",
        b"--help",
        b",",
        b"\n",
        b"-1",
        b"NaN",
        b"inf",
        b"1e39",
        b"localhost:",
        b":",
        b"[::]",
        b"0",
        b"true",
        b"-",
        b"\xff",
        b"\x1b[31m",
        b"--kube",
        b"--no-such-flag",
        b"--kubeconfig=",
        b"--gc-ignored-resources=",
        b"--context=",
        b"--verbosity",
    ],
    memory: Memory { fixed_bytes: 4 << 20, per_input_byte: 400 },
    check: |input| {
        let arguments = input.split(|b| *b == 0).map(|word| std::ffi::OsString::from_vec(word.to_vec()));
        match Flags::from_args(std::iter::once("gc-daemon".into()).chain(arguments)) {
            Ok(flags) => Ok(format!("understood: {}", outline(&format!("{flags:?}")))),
            Err(exit) if exit.code == 0 => Ok("help".into()),
            Err(exit) => {
                ensure(exit.code == 2, || format!("code {}", exit.code))?;
                ensure_one_line(&exit.text)?;
                ensure(exit.text.starts_with("gc-daemon: "), || exit.text.clone())?;
                ensure(exit.text.len() <= 4 << 10, || format!("a line of {} bytes", exit.text.len()))?;
                Ok(outline(&exit.text))
            }
        }
    },
};

const TTL_CONFIG: Target = Target {
    name: "ttl-config",
    promise: "a file of profiles is accepted, or rejected with a one-line error",
    corpus: || {
        let examples = include_str!("../../docs/ttl.md").split("```yaml\n").skip(1);
        examples.filter_map(|rest| rest.split("```").next()).map(|text| text.as_bytes().to_vec()).collect()
    },
    words: &[
        b"profiles:\n",
        b"- ",
        b"  ",
        b": ",
        b"ttl",
        b"seconds: ",
        b"finished: {",
        b"conditions: a.b",
        b"phase: a.b",
        b"min: -1",
        b"9223372036854775807",
        b"{success: 1}",
        b"null",
        b"&a ",
        b"*a",
        b"\"",
        b"[",
        b"]",
        b"\n",
        b"!!binary ",
    ],
    memory: Memory { fixed_bytes: 4 << 20, per_input_byte: 4_000 },
    check: |input| {
        let Ok(text) = std::str::from_utf8(input) else { return Ok("no text".into()) };
        match gc_controllers::ttl::config::parse(text, None).map_err(|e| e.to_string()) {
            Ok(profiles) => Ok(format!("{} profiles", profiles.len())),
            Err(what) => {
                ensure_one_line(&what)?;
                Ok(outline(&what))
            }
        }
    },
};

#[test]
fn r7_fuzzed_input_causes_no_panic() {
    fuzz::check(&[FLAGS, TTL_CONFIG], &Plan { cases: 400, ..Plan::default() }, &|work| {
        work();
        0
    });
}
