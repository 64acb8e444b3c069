//! `kubectl gc wait`: waits until objects are deleted, and prints a line whenever their blockers change.

use std::io;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use gc_api::Target;
use gc_client::{ListQuery, ObjectMeta};
use gc_graph::Uid;
use gc_print::{Block, age};
use gc_read::{Events, Reader, read_metadata};
use serde_json::json;

use crate::args::{Format, Objects, SelectorFlags};
use crate::cluster::ClusterView;
use crate::output::failure::Failure;
use crate::output::json::{self, Document};
use crate::output::report::{Report, describe_failures};
use crate::output::style::Style;
use crate::output::text::{and_more, contents_namespace};
use crate::select::selector::{Selection, manifest_filter, select};

/// The pause between two reads of the objects. It doubles while nothing goes. A watch ends it early.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// The first pause between two searches for blockers, which doubles too. Each takes a list of every resource.
const SEARCH_PAUSE_MIN: Duration = Duration::from_secs(1);
/// If the object's state does not change for this long, `wait` prints a hint to run `kubectl gc why`.
const HINT_AFTER: Duration = Duration::from_secs(120);

/// An object that the command waits for.
struct Awaited {
    target: Target,
    /// The UID that the object had at first. An object with the same name and another UID is a new one.
    uid: Uid,
    /// As it was last read.
    meta: ObjectMeta,
    /// The last state that was printed, and when.
    last: String,
    written: Instant,
}

/// Waits until all selected objects are gone, and prints what blocks each deletion whenever that changes.
pub(crate) fn wait(
    cluster: &mut ClusterView,
    program: &str,
    objects: &Objects,
    timeout: Option<Duration>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let selection = select_awaited(cluster, objects, out)?;
    if out.has_failed() {
        return Ok(());
    }
    // A category has fewer types while an API is not available, so the selection can lack objects.
    if let Some(failures) = describe_failures(cluster, out.style) {
        return Err(Failure::incomplete(format!("the selection is incomplete, because {failures}")));
    }
    let start = Instant::now();
    // A missing object is not an error: the deletion may have finished before this command started.
    for (target, _) in &selection.missing {
        write(cluster, target, start, &format!("{} does not exist", cluster.target_name(target)), true, out)?;
    }
    let awaited = selection.found.into_iter().map(|it| Awaited {
        target: it.target,
        uid: Uid::new(&it.meta.uid),
        meta: it.meta,
        last: String::new(),
        written: start,
    });
    let (mut awaited, mut pause): (Vec<Awaited>, _) = (awaited.collect(), PAUSE_MIN);
    let mut search_pause = SEARCH_PAUSE_MIN;
    let mut next_search = start;
    let reader = Arc::clone(cluster.reader());
    loop {
        let before = awaited.len();
        awaited = poll(cluster, awaited, start, out)?;
        if awaited.len() < before {
            pause = PAUSE_MIN;
        }
        // The watch begins before the search, so that it also shows a deletion during that.
        let limit = timeout.map_or(pause, |timeout| timeout.saturating_sub(start.elapsed()).min(pause));
        let events = awaited.first().and_then(|first| watch(&*reader, &first.target, limit));
        if next_search <= Instant::now() {
            describe(cluster, program, &mut awaited, start, out)?;
            next_search = Instant::now() + search_pause;
            search_pause = (2 * search_pause).min(PAUSE_MAX);
        }
        let Some(first) = awaited.first() else {
            // The objects are gone, so it no longer matters what could not be listed.
            cluster.forget();
            return Ok(());
        };
        out.print(cluster)?;
        let left = timeout.map_or(pause, |timeout| timeout.saturating_sub(start.elapsed()));
        if left.is_zero() {
            let exist = if awaited.len() == 1 { "exists" } else { "exist" };
            let names = and_more(cluster.target_name(&first.target), awaited.len() - 1);
            return Err(Failure::new(format!("timed out; {names} still {exist}")));
        }
        await_deletion(events, pause.min(left));
        pause = (2 * pause).min(PAUSE_MAX);
    }
}

/// Watches one object for about `limit`. `None` if there is no time left, or the watch fails.
fn watch<'r>(
    reader: &'r dyn Reader,
    Target { resource, namespace, name }: &Target,
    limit: Duration,
) -> Option<Events<'r>> {
    if limit.is_zero() {
        return None;
    }
    let query = ListQuery { namespace, name, is_metadata_enough: true, ..ListQuery::default() };
    reader.watch(resource, query, limit.as_secs() + 1, limit).ok()
}

/// Returns when the watch shows a deletion, and after `limit` at the latest. The caller reads the object again in any
/// case, so without a watch this is only a pause.
fn await_deletion(events: Option<Events<'_>>, limit: Duration) {
    let start = Instant::now();
    if let Some(events) = events {
        let mut events = events.map_while(Result::ok).take_while(|_| start.elapsed() < limit);
        if events.any(|event| event.kind == "DELETED") {
            return;
        }
    }
    thread::sleep(limit.saturating_sub(start.elapsed()));
}

/// Unlike `kubectl delete`, `kubectl wait -f` applies `-l` to the labels in the cluster, not to those in the manifests.
fn select_awaited(
    cluster: &mut ClusterView,
    objects: &Objects,
    out: &mut Report<'_>,
) -> Result<Selection, Failure> {
    if !objects.flags.has_manifests() {
        return select(cluster, objects, out);
    }
    let labels = manifest_filter(&objects.flags, out)?;
    let flags = SelectorFlags { selector: String::new(), ..objects.flags.clone() };
    let mut selection = select(cluster, &Objects { words: objects.words.clone(), flags }, out)?;
    selection.found.retain(|it| it.object.as_ref().is_some_and(|object| labels.matches(object)));
    Ok(selection)
}

/// Reads the objects, and names those that have gone. Returns the others.
fn poll(
    cluster: &mut ClusterView,
    awaited: Vec<Awaited>,
    start: Instant,
    out: &mut Report<'_>,
) -> Result<Vec<Awaited>, Failure> {
    let targets: Vec<Target> = awaited.iter().map(|it| it.target.clone()).collect();
    let mut remaining = Vec::new();
    for (object, read) in awaited.into_iter().zip(read_metadata(cluster, &targets)) {
        if let Some(meta) = read?.filter(|meta| Uid::new(&meta.uid) == object.uid) {
            remaining.push(Awaited { meta, ..object });
        } else {
            let text = format!("{} is gone", cluster.target_name(&object.target));
            write(cluster, &object.target, start, &text, true, out)?;
        }
    }
    Ok(remaining)
}

/// Searches for the blockers of all objects together, and writes what has changed.
fn describe(
    cluster: &mut ClusterView,
    program: &str,
    awaited: &mut [Awaited],
    start: Instant,
    out: &mut Report<'_>,
) -> io::Result<()> {
    cluster.forget();
    for object in awaited.iter() {
        cluster.observe(&object.target.resource, &object.meta);
    }
    let terminating = awaited.iter().filter(|it| it.meta.being_deleted).map(|it| it.uid.clone());
    cluster.list_holders(&Vec::from_iter(terminating));
    for Awaited { target, uid, meta, last, written } in awaited {
        let shown = cluster.target_name(target);
        let state = if meta.being_deleted {
            blockers(cluster, target, uid, out.style)
        } else {
            "is not being deleted yet".into()
        };
        let text = format!("{shown} {state}");
        if text != *last {
            write(cluster, target, start, &text, false, out)?;
            *last = text;
            *written = Instant::now();
        } else if HINT_AFTER <= written.elapsed() {
            write(
                cluster,
                target,
                start,
                &format!("nothing has changed; see `{program} why {shown}`"),
                false,
                out,
            )?;
            *written = Instant::now();
        }
    }
    Ok(())
}

/// Writes one line about `target`. `start` is when the wait began.
fn write(
    cluster: &ClusterView,
    target: &Target,
    start: Instant,
    text: &str,
    is_gone: bool,
    out: &mut Report<'_>,
) -> io::Result<()> {
    let mut change = json!({"time": json::time(cluster.now_s()), "isGone": is_gone, "state": text});
    if cluster.selects_many {
        change["object"] = json::target(target);
    }
    let elapsed = i64::try_from(start.elapsed().as_secs()).unwrap_or(i64::MAX);
    match out.format {
        Format::Text => out.hanging(&format!("{:<8}", age(elapsed)), &" ".repeat(8), text),
        Format::Name if is_gone => out.lines("", &cluster.target_name(target)),
        Format::Json => out.push(Block::Verbatim(Document::new(cluster, change).to_line()? + "\n")),
        Format::Yaml => {
            out.push(Block::Verbatim(format!("---\n{}", Document::new(cluster, change).to_yaml()?)));
        }
        _ => {}
    }
    Ok(())
}

/// Describes what blocks the deletion of a terminating object.
fn blockers(cluster: &ClusterView, target: &Target, uid: &Uid, style: &Style) -> String {
    let causes = cluster.inventory.causes(std::slice::from_ref(uid));
    let titles: Vec<String> = causes
        .iter()
        .map(|found| {
            gc_why::Reason::from(&found.cause)
                .title(&style.list(&cluster.all_names(&found.objects, contents_namespace(target))))
        })
        .collect();
    format!("is being deleted. {}", titles.join(". "))
}
