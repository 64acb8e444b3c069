//! The data of `/ui/why`: the answer of `kubectl gc stuck` or `kubectl gc why`, in the form that the live page shows.

use std::io;

use gc_api::ObjectId;
use gc_why::Subject;
use serde_json::{Value, json};

use crate::args::Format;
use crate::cluster::connection::Connection;
use crate::cluster::{Cluster, ClusterView};
use crate::diagnosis::{diagnose_fully, new_facts};
use crate::output::failure::Failure;
use crate::output::progress::Indicator;
use crate::output::report::{Report, describe_failures};
use crate::output::style::Style;

/// If `asked` has no name, the answer is about all terminating objects of its namespace, which is empty for all.
pub(super) fn read(connection: &Connection, asked: &ObjectId, style: &Style) -> Result<Value, Failure> {
    // The filter of the page replaces `-n`, so that no command names the objects of another namespace.
    let mut connection = connection.clone();
    connection.namespace = Some(asked.namespace.clone());
    connection.all_namespaces &= asked.namespace.is_empty();
    connection.drop_unused_namespace();
    // A view keeps the objects that it has listed, so each search needs its own.
    let mut cluster = ClusterView::new(Cluster::connect(&connection, Indicator::default())?);
    let subject = if asked.name.is_empty() {
        cluster.list_all()?;
        Subject::Terminating(cluster.searched_namespace().to_owned())
    } else {
        read_object(&mut cluster, asked)?
    };

    let mut facts = new_facts(&cluster);
    let mut unused_output = io::sink();
    let mut unused_errors = io::sink();
    let mut report = Report::new(Format::Json, style, &mut unused_output, &mut unused_errors);
    let diagnoses = diagnose_fully(&mut cluster, &connection, &mut facts, &[subject], &mut report)?;
    let diagnosis = diagnoses.first().ok_or_else(|| Failure::new("bug: there is no diagnosis"))?;

    let mut gaps = report.new_footer(&cluster);
    gaps.extend(
        describe_failures(&cluster, style).map(|it| format!("This answer is incomplete, because {it}.")),
    );
    let mut page = diagnosis.to_sections(style.for_diagnosis());
    page["gaps"] = json!(gaps);
    Ok(page)
}

/// Adds the object to the inventory, where the diagnosis looks for it.
fn read_object(cluster: &mut ClusterView, asked: &ObjectId) -> Result<Subject, Failure> {
    let target = cluster.locate(&asked.reference())?;
    let name = asked.shown("");
    match cluster.read(&target.resource, &target.namespace, &target.name) {
        Ok((meta, _)) => {
            let api_version = target.resource.api_version();
            let id = ObjectId::new(&api_version, &asked.kind, &target.namespace, &target.name, &meta.uid);
            Ok(Subject::Object(id, name))
        }
        Err(error) if cluster.proves_absent(&target.resource, &target.name, &error) => {
            Ok(Subject::Gone(asked.clone(), name))
        }
        Err(error) => Err(error.into()),
    }
}
