//! `kubectl gc wait`: waits until objects are deleted, and prints a line whenever their blockers change.

use std::time::{Duration, Instant};
use std::{io, thread};

use gc_api::{Target, is_built_in};
use gc_client::Error;
use gc_graph::Uid;
use gc_print::{Block, age};
use serde_json::json;

use crate::args::{Format, Objects, SelectorFlags};
use crate::cluster::objects::read_metadata;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::json::{self, Document};
use crate::output::report::{Report, describe_failures};
use crate::output::style::Style;
use crate::output::text::{and_more, contents_namespace};
use crate::select::selector::{Selection, manifest_filter, select};

/// The initial polling interval. It doubles after each poll, up to `PAUSE_MAX`, because polls can be expensive: waiting
/// for a namespace lists all of its objects each time.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// If the object's state does not change for this long, `wait` prints a hint to run `kubectl gc why`.
const HINT_AFTER: Duration = Duration::from_secs(120);

/// An object that the command waits for.
struct Awaited {
    target: Target,
    /// The UID that the object had at first. An object with the same name and another UID is a new one.
    uid: Uid,
    /// The last state that was printed, and when.
    last: String,
    written: Instant,
}

/// Polls until all selected objects are gone, and prints what blocks each deletion whenever that changes.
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
        last: String::new(),
        written: start,
    });
    let (mut awaited, mut pause): (Vec<Awaited>, _) = (awaited.collect(), PAUSE_MIN);
    loop {
        awaited = poll(cluster, program, awaited, start, out)?;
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
        thread::sleep(pause.min(left));
        pause = (2 * pause).min(PAUSE_MAX);
    }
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

/// Reads the objects and writes what has changed. Returns the objects that still exist.
fn poll(
    cluster: &mut ClusterView,
    program: &str,
    awaited: Vec<Awaited>,
    start: Instant,
    out: &mut Report<'_>,
) -> Result<Vec<Awaited>, Failure> {
    cluster.forget();
    let targets: Vec<Target> = awaited.iter().map(|it| it.target.clone()).collect();
    let replies = read_metadata(&cluster.client, &targets);
    for (target, reply) in targets.iter().zip(&replies) {
        if let Ok(Some(meta)) = reply {
            cluster.observe(&target.resource, meta);
        }
    }
    let mut remaining = Vec::new();
    for (mut object, reply) in awaited.into_iter().zip(replies) {
        let Awaited { target, uid, last, written } = &mut object;
        let shown = cluster.target_name(target);
        let meta = match reply {
            Ok(meta) => meta.filter(|meta| Uid::new(&meta.uid) == *uid),
            Err(Error::Status(status)) if status.code == 404 && is_definition_gone(cluster, target) => None,
            Err(error) => return Err(error.into()),
        };
        let Some(meta) = meta else {
            write(cluster, target, start, &format!("{shown} is gone"), true, out)?;
            continue;
        };
        let state = if meta.being_deleted {
            blockers(cluster, target, uid, out.style)
        } else {
            "is not being deleted yet".into()
        };
        let text = format!("{shown} {state}");
        if text != *last {
            write(cluster, target, start, &text, false, out)?;
            (*last, *written) = (text, Instant::now());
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
        remaining.push(object);
    }
    Ok(remaining)
}

/// Whether the CustomResourceDefinition of `target` is gone. The server then no longer knows the path of the object.
fn is_definition_gone(cluster: &Cluster, target: &Target) -> bool {
    let Some(definitions) = cluster.built_in("apiextensions.k8s.io", "customresourcedefinitions") else {
        return false;
    };
    let name = target.resource.to_string();
    let is_absent =
        |error| matches!(error, Error::Status(status) if status.proves_absent(definitions, &name));
    !is_built_in(&target.resource.group) && cluster.client.read(definitions, "", &name).is_err_and(is_absent)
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
fn blockers(cluster: &mut ClusterView, target: &Target, uid: &Uid, style: &Style) -> String {
    cluster.list_holders(uid);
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
