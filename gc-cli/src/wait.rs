//! `kubectl gc wait`: waits until an object is deleted, and prints a line whenever its blockers change.

use std::io::Write;
use std::thread;
use std::time::{Duration, Instant};

use gc_client::Error;
use gc_core::Target;
use gc_core::explain::age;
use gc_graph::Uid;
use serde_json::json;

use crate::args::Format;
use crate::cluster::Cluster;
use crate::failure::Failure;
use crate::json;
use crate::text::{contents_namespace, printable, target_name};
use crate::why::title;

/// The initial polling interval. It doubles after each poll, up to `PAUSE_MAX`, because polls can be expensive: waiting
/// for a namespace lists all of its objects each time.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// If the object's state does not change for this long, `wait` prints a hint to run `kubectl gc why`.
const HINT_AFTER: Duration = Duration::from_secs(120);

/// Polls until the object is gone, and prints what blocks its deletion whenever that changes.
pub(crate) fn wait(
    cluster: &mut Cluster,
    program: &str,
    words: &[String],
    timeout: Option<Duration>,
    format: Format,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let target = cluster.target(words)?;
    let shown = target_name(&target);
    let uid = match cluster.read(&target.resource, &target.namespace, &target.name) {
        Ok((meta, _)) => Uid::new(&meta.uid),
        // Not an error: the deletion may have finished before this command started.
        Err(Error::Status(status)) if status.proves_absent(&target.resource, &target.name) => Uid::default(),
        Err(error) => return Err(error.into()),
    };
    let (start, start_s) = (Instant::now(), cluster.now_s());
    let mut write = |text: &str, is_gone: bool| -> Result<(), Failure> {
        let elapsed = i64::try_from(start.elapsed().as_secs()).unwrap_or(i64::MAX);
        match format {
            Format::Text => writeln!(out, "{:<8}{}", age(elapsed), printable(text))?,
            Format::Name if is_gone => writeln!(out, "{shown}")?,
            Format::Json | Format::Yaml => {
                let change = json!({"time": json::time(start_s + elapsed), "isGone": is_gone, "state": text});
                let is_yaml = format == Format::Yaml;
                let document =
                    if is_yaml { format!("---\n{}", json::yaml(&change)?) } else { format!("{change}\n") };
                write!(out, "{document}")?;
            }
            _ => {}
        }
        Ok(())
    };
    let (mut last, mut written, mut pause) = (String::new(), start, PAUSE_MIN);
    loop {
        let state = state(cluster, &target, &uid)?;
        let text = match &state {
            Some(state) => format!("{shown} {state}"),
            None if last.is_empty() => format!("{shown} does not exist"),
            None => format!("{shown} is gone"),
        };
        if text != last {
            write(&text, state.is_none())?;
            (last, written) = (text, Instant::now());
        } else if HINT_AFTER <= written.elapsed() {
            write(&format!("nothing has changed; see {program} why {shown}"), false)?;
            written = Instant::now();
        }
        if state.is_none() {
            return Ok(());
        }
        if timeout.is_some_and(|timeout| timeout <= start.elapsed()) {
            return Err(Failure::Other(format!("timed out; {shown} still exists")));
        }
        thread::sleep(pause);
        pause = (2 * pause).min(PAUSE_MAX);
    }
}

/// Describes what blocks the object's deletion. Returns `None` if the object is gone.
fn state(cluster: &mut Cluster, target: &Target, uid: &Uid) -> Result<Option<String>, Failure> {
    cluster.forget();
    let meta = match cluster.read(&target.resource, &target.namespace, &target.name) {
        Ok((meta, _)) if Uid::new(&meta.uid) == *uid => meta,
        Ok(_) => return Ok(None),
        Err(Error::Status(status)) if status.proves_absent(&target.resource, &target.name) => {
            return Ok(None);
        }
        Err(error) => return Err(error.into()),
    };
    if !meta.being_deleted {
        return Ok(Some("is not being deleted yet".into()));
    }
    cluster.list_holders(uid);
    let causes = cluster.inventory.causes(std::slice::from_ref(uid));
    let titles: Vec<String> = causes
        .iter()
        .map(|found| title(&found.cause, &cluster.names(&found.objects, contents_namespace(target))))
        .collect();
    Ok(Some(format!("is being deleted. {}", titles.join(". "))))
}
