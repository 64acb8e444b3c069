//! Requests that fail, missing permissions, and closed pipes.
//!
//! In the namespace `attic`, the Secret `held` is being deleted, and the ConfigMap `owner` owns the Secret `dependent`.

use crate::e2e::scenarios::kubectl::relay::{Fault, Reply};
use crate::e2e::scenarios::kubectl::row::Outcome::{Exits, Selects};
use crate::e2e::scenarios::kubectl::row::{Row, row};

const LIST: &str = "kubectl get secrets -o name";
/// The first line must say that something is missing.
const SAYS_SO_FIRST: &str = "head -n 1 out | grep -i incomplete";

pub const ROWS: &[Row] = &[
    retried("stuck after one 429", Reply::RetryAfter(429, 1)),
    retried("stuck after one 503 with Retry-After", Reply::RetryAfter(503, 0)),
    retried("stuck after a closed connection", Reply::Close),
    row("preview delete after one 429")
        .fault(once("/secrets", Reply::RetryAfter(429, 1)))
        .commands(LIST, "kubectl-gc preview delete cm/owner -o json")
        .typed("-n attic")
        .outcomes(Exits(0, "secret/dependent"), Selects("attic/configmap/owner attic/secret/dependent")),
    row("one 429 in discovery").fault(once("/apis", Reply::RetryAfter(429, 0))),
    row("one 429 for the object").fault(once("/configmaps/a", Reply::RetryAfter(429, 0))),
    incomplete("stuck with a permanent 500", "kubectl-gc stuck"),
    incomplete("stuck with a permanent 429", "kubectl-gc stuck")
        .fault(always("/secrets", Reply::RetryAfter(429, 0))),
    incomplete("stuck with a list that exceeds --request-timeout", "kubectl-gc stuck")
        .fault(always("/secrets", Reply::Silence))
        .typed("-n attic --request-timeout 2s 2>&1")
        .outcomes(Exits(1, "timeout|deadline"), Exits(1, "secrets")),
    incomplete("preview delete with a permanent 500", "kubectl-gc preview delete cm/owner"),
    incomplete("tree with a permanent 500", "kubectl-gc tree cm/owner"),
    incomplete("orphans with a permanent 500", "kubectl-gc orphans"),
    incomplete("lint with a permanent 500", "kubectl-gc lint"),
    incomplete("-o name with a permanent 500", "kubectl-gc stuck -o name"),
    incomplete("-o json with a permanent 500", "kubectl-gc stuck -o json").check(""),
    row("a permanent 500 for the object")
        .fault(always("/configmaps/a", Reply::Status(500)))
        .refused("injected fault", "injected fault"),
    row("a permanent 500 for the list of a selector")
        .fault(always("/secrets", Reply::Status(500)))
        .typed("cm,secrets --all")
        .outcomes(Exits(1, "injected fault"), Exits(1, "injected fault"))
        .by_anyone(),
    row("permission for two kinds only").user("token: $READER").by("reader"),
    row("no permission").user("token: $NOBODY").refused("forbidden", "forbidden").by("nobody"),
    row("no permission for the list of a selector")
        .user("token: $READER")
        .typed("cm,secrets --all")
        .refused("forbidden", "forbidden|may not"),
    row("an unknown token").user("token: unknown").refused("logged in", "unauthorized"),
    closed_pipe("a closed pipe keeps the exit status 2").outcomes(Exits(141, ""), Exits(2, "")),
    closed_pipe("a closed pipe with -o json")
        .typed("-n attic -o json >&4")
        .outcomes(Exits(141, ""), Exits(2, "")),
    closed_pipe("a closed pipe keeps the exit status 0")
        .typed("-n shop >&4")
        .outcomes(Exits(141, ""), Exits(0, "")),
    closed_pipe("a closed pipe keeps the exit status 1")
        .fault(always("/secrets", Reply::Status(500)))
        .typed("-n shop >&4")
        .outcomes(Exits(1, ""), Exits(1, ""))
        .by_anyone()
        .check(""),
];

const fn once(path: &'static str, reply: Reply) -> Fault {
    Fault { path, reply, is_once: true }
}

const fn always(path: &'static str, reply: Reply) -> Fault {
    Fault { path, reply, is_once: false }
}

const fn retried(name: &'static str, reply: Reply) -> Row {
    row(name)
        .fault(once("/secrets", reply))
        .commands(LIST, "kubectl-gc stuck -o name")
        .typed("-n attic")
        .outcomes(Exits(0, "secret/held"), Exits(2, "secret/held"))
}

const fn incomplete(name: &'static str, plugin: &'static str) -> Row {
    row(name)
        .fault(always("/secrets", Reply::Status(500)))
        .commands(LIST, plugin)
        .typed("-n attic 2>&1")
        .outcomes(Exits(1, "injected fault"), Exits(1, "secrets"))
        .by_anyone()
        .checks("", SAYS_SO_FIRST)
}

const fn closed_pipe(name: &'static str) -> Row {
    row(name)
        .setup("close_pipe")
        .commands(LIST, "kubectl-gc stuck")
        .typed("-n attic >&4")
        .check("test ! -s err")
        .differs("SIGPIPE ends kubectl; the plugin's exit status still says what it found")
}
