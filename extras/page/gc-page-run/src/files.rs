//! The static files of the page.

use gc_serve::{Answer, HTML};

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// Returns a static file of the page. These files are public, because they contain no cluster data.
pub fn file(path: &str) -> Option<Answer> {
    let (content_type, text) = match path {
        "/ui" => (HTML, include_str!("files/page.html")),
        "/ui/page.css" => ("text/css; charset=utf-8", include_str!("files/page.css")),
        "/ui/page.js" => (SCRIPT, include_str!("files/page.js")),
        "/ui/address.js" => (SCRIPT, include_str!("files/address.js")),
        "/ui/advice.js" => (SCRIPT, include_str!("files/advice.js")),
        "/ui/causes.js" => (SCRIPT, include_str!("files/causes.js")),
        "/ui/deletions.js" => (SCRIPT, include_str!("files/deletions.js")),
        "/ui/dom.js" => (SCRIPT, include_str!("files/dom.js")),
        "/ui/graph.js" => (SCRIPT, include_str!("files/graph.js")),
        "/ui/holds.js" => (SCRIPT, include_str!("files/holds.js")),
        "/ui/slow.js" => (SCRIPT, include_str!("files/slow.js")),
        "/ui/past.js" => (SCRIPT, include_str!("files/past.js")),
        "/ui/problems.js" => (SCRIPT, include_str!("files/problems.js")),
        "/ui/stuck.js" => (SCRIPT, include_str!("files/stuck.js")),
        "/ui/volumes.js" => (SCRIPT, include_str!("files/volumes.js")),
        "/ui/verdict.js" => (SCRIPT, include_str!("files/verdict.js")),
        "/ui/why.js" => (SCRIPT, include_str!("files/why.js")),
        "/ui/search.js" => (SCRIPT, include_str!("files/search.js")),
        "/ui/server.js" => (SCRIPT, include_str!("files/server.js")),
        _ => return None,
    };
    Some(Answer::ok(content_type, text.to_owned()))
}
