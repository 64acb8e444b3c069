//! Runs the diagnosis of gc-why, and answers its questions from the API server.

mod holders;
mod owners;
mod requests;

use std::time::{SystemTime, UNIX_EPOCH};

use gc_api::ObjectId;
use gc_client::{Client, Discovery, OwnerReference};
use gc_core::Class;
use gc_why::{Answer, Facts, Question, Style, Subject, diagnose};

use self::holders::Listing;
use self::requests::Server;

/// Describes each reference by which a garbage collector finds no owner. `namespace` is that of the dependent.
pub(crate) fn unfound_owners(
    client: &Client,
    discovery: &Discovery,
    references: &[OwnerReference],
    namespace: &str,
) -> Vec<String> {
    let server = Server::new(client, discovery);
    let describe = |reference: &OwnerReference| {
        let (class, state) = owners::classify(&server, reference, namespace);
        let OwnerReference { api_version, kind, name, uid, .. } = reference;
        let advice = match class {
            Some(Class::Dangling) => {
                "; check its kind, name and UID, and that it is in the namespace of the dependent"
            }
            None => "",
            _ => return None,
        };
        Some(format!("its owner {kind} {name} ({api_version}, UID {uid}) is {state}{advice}"))
    };
    references.iter().filter_map(describe).collect()
}

/// Says why an object exists.
pub(crate) fn explain(client: &Client, discovery: &Discovery, id: &ObjectId) -> String {
    let server = Server::new(client, discovery);
    // An object that is not terminating needs no lists.
    let mut listing = None;
    let mut answer = |question: &Question| match question {
        Question::Get { resource, namespace, name } => server.get(resource, namespace, name),
        Question::List { resource, namespace, labels, fields } => {
            server.list(resource, namespace, labels, fields)
        }
        Question::Update { resource, namespace, name } => server.check_update(resource, namespace, name),
        Question::Owners(id) => owners::read(&server, id),
        Question::Holders(id) => listing.get_or_insert_with(|| Listing::new(&server)).holders(id),
        Question::Dependents(id) => listing.get_or_insert_with(|| Listing::new(&server)).dependents(id),
        // An API server for tests has no containers with logs, and no data to lose.
        _ => Answer::Failed(0, "not available in a test".into()),
    };
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |it| it.as_secs().cast_signed());
    let subject = Subject::Object(id.clone(), id.shown(&id.namespace));
    let diagnosis = Facts::new(now_s, &discovery.resources).gather(
        |questions| questions.iter().map(&mut answer).collect(),
        |facts| diagnose(facts, &subject, false),
    );
    diagnosis.to_text(Style::default()).trim_end().to_owned()
}
