//! The cluster with all operators, in which one report after the other is set up and removed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use gc_client::{Method, discover};
use serde_json::{Value, json};

use super::backend::{Answers, Backend};
use super::etcd::{Backup, Etcd};
use super::files::{Object, Operator, Part, Report, Symptom, User, merge, parse};
use super::kopf;
use super::objects::{Builder, Created};
use super::operators::{Installation, grant, grant_in};
use super::times::{self, Present};
use crate::e2e::world::DEADLINE;
use crate::support::failure::{Failure, Result};
use crate::support::flags::Servers;
use crate::support::json::ValueExt;
use crate::support::kubeconfig;
use crate::support::poll::{Poll, eventually};
use crate::support::rig::{self, Extras, Rig};
use crate::support::threads::{in_parallel, lock};

/// The name and the token of the user with few permissions.
const USER: &str = "developer";

/// How many operators are installed at the same time.
const INSTALLERS: usize = 6;

const APISERVER_FLAGS: [&str; 3] = [
    "--storage-media-type=application/json",
    // Call webhooks and aggregated APIs at their endpoints, which are on the loopback address.
    "--enable-aggregator-routing",
    "--kubelet-preferred-address-types=InternalIP",
];

pub struct Stage {
    pub builder: Builder,
    /// The contents of the operators' files.
    operators: BTreeMap<String, Value>,
    usual: UsualState,
    pub rig: Rig,
}

/// The state between two reports.
struct UsualState {
    backup: Backup,
    uids: BTreeMap<String, String>,
    answers: Answers,
}

impl Stage {
    /// Starts an API server, and installs all operators.
    pub fn start(files: BTreeMap<String, Value>) -> Result<Stage> {
        let operators: Vec<Operator> =
            files.iter().map(|(name, file)| parse(name, file)).collect::<Result<_>>()?;
        let apiserver_flags = APISERVER_FLAGS.map(String::from).into();
        let extras =
            Extras { apiserver_flags, users: format!("{USER},{USER},{USER}\n"), ..Extras::default() };
        let rig = Rig::start_with(rig::binaries_of(&Servers::default(), &[])?, extras)?;
        let backend = Backend::start(operators.iter().flat_map(Operator::host_names).collect())?;
        let kinds =
            discover(rig.api().client())?.resources.into_iter().filter(|it| it.preferred).map(|resource| {
                let has_group =
                    ["apiextensions.k8s.io", "apiregistration.k8s.io"].contains(&resource.group.as_str());
                (resource, has_group)
            });
        let (api, etcd) = (rig.api().clone(), Etcd::connect(&rig)?);
        let mut builder = Builder {
            api,
            etcd,
            backend,
            present: Present::now(),
            kinds: kinds.collect(),
            uids: BTreeMap::new(),
            fresh_leases: BTreeSet::new(),
        };
        for namespace in builder.api.list("/api/v1/namespaces")? {
            let key = builder.locate(&format!("Namespace {}", namespace.meta("name")))?.key;
            builder.uids.insert(key, namespace.meta("uid").into());
        }
        install(&mut builder, &operators)?;
        wait_for_api_services(&builder, &operators)?;
        let answers = lock(&builder.backend.answers).clone();
        let usual = UsualState { backup: builder.etcd.back_up()?, uids: builder.uids.clone(), answers };
        Ok(Stage { builder, operators: files, usual, rig })
    }

    /// Builds the world of a report. Returns the keys of the objects that go while the plugin runs.
    pub fn set_up(&mut self, report: &Report) -> Result<Vec<String>> {
        let (usual, changed) = self.operators_of(report)?;
        let builder = &mut self.builder;
        builder.present = Present::now();
        let (before, after) = (expand(builder, &usual)?, expand(builder, &changed)?);
        // Webhooks must work until the report's objects are created and deleted.
        replace(builder, &before, &after, |part| part < Part::Services)?;
        let objects = report.objects.iter().flat_map(copies).chain(permissions(report.user.as_ref())?);
        let (webhooks, objects): (Vec<Object>, Vec<Object>) =
            objects.partition(|object| object.object.contains("WebhookConfiguration "));
        let created: Vec<Created> =
            objects.iter().map(|object| builder.create(object)).collect::<Result<_>>()?;
        match &report.kopf {
            Some(kopf) => kopf::fail_to_delete(&self.rig, builder, kopf, &created)?,
            None => created.iter().try_for_each(|created| builder.delete(created))?,
        }
        created.iter().try_for_each(|created| builder.backdate(created))?;
        replace(builder, &before, &after, |part| part >= Part::Services)?;
        create_all(builder, &webhooks)?;
        let webhooks = changed.iter().flat_map(|operator| &operator.webhooks);
        let denials = webhooks.filter_map(|webhook| Some((webhook.name.clone(), webhook.denies.clone()?)));
        lock(&builder.backend.answers).denials = denials.collect();
        wait_for_api_services(builder, &changed)?;
        report.symptom.iter().try_for_each(|symptom| wait_for_symptom(builder, symptom, &created))?;
        Ok(created.into_iter().filter(|it| it.object.goes).map(|it| it.place.key).collect())
    }

    /// All operators in their usual state, and in the state of the report.
    fn operators_of(&self, report: &Report) -> Result<(Vec<Operator>, Vec<Operator>)> {
        if let Some(name) = report.operators.keys().find(|name| !self.operators.contains_key(*name)) {
            return Err(Failure::new(format!("there is no operator {name}")));
        }
        let both = self.operators.iter().map(|(name, file)| {
            let mut changed = file.clone();
            report.operators.get(name).into_iter().for_each(|patch| merge(&mut changed, patch));
            Ok((parse::<Operator>(name, file)?, parse::<Operator>(name, &changed)?))
        });
        both.collect()
    }

    /// Renews the Leases that were fresh when they were created.
    pub fn renew_leases(&self) -> Result<()> {
        let now = times::with_microseconds(&Present::now().ago("0s")?);
        self.builder.etcd.edit_all("leases", |lease| {
            lease["spec"]["renewTime"] = json!(now);
            self.builder.fresh_leases.contains(lease.meta("uid"))
        })
    }

    /// The kubeconfig of the user who asks.
    pub fn kubeconfig(&self, report: &Report) -> Result<PathBuf> {
        let (admin, file) = (self.rig.admin_kubeconfig(), self.rig.dir().join("user.kubeconfig"));
        if report.user.is_none() {
            return Ok(admin);
        }
        kubeconfig::change(&admin, &file, |it| it["users"][0]["user"]["token"] = json!(USER))?;
        Ok(file)
    }

    /// Removes the world of a report.
    pub fn restore(&mut self) -> Result<()> {
        self.builder.uids.clone_from(&self.usual.uids);
        lock(&self.builder.backend.answers).clone_from(&self.usual.answers);
        self.builder.etcd.restore(&mut self.usual.backup)?;
        wait_for_api_services(&self.builder, &[])
    }
}

fn install(builder: &mut Builder, operators: &[Operator]) -> Result<()> {
    let mut definitions = Vec::new();
    for operator in operators {
        for line in &operator.definitions {
            let (resource, definition) = operator.definition(line, &builder.backend.ca_bundle)?;
            definitions.push((resource, builder.create(&definition)?));
        }
    }
    // The first list of a kind starts its watch cache, and is answered with "retry after one second".
    let count = definitions.len();
    in_parallel(count, count, |index| builder.api.wait_until_served(&definitions[index].0))?;
    for (resource, definition) in definitions {
        builder.backdate(&definition)?;
        builder.kinds.push((resource, true));
    }
    let installations = expand(builder, operators)?;
    for object in installations.iter().flat_map(Installation::values).flatten() {
        builder.create_namespace(&builder.locate(&object.object)?.namespace)?;
    }
    // Webhooks come last, so that the API server need not call them for the pods of the other operators.
    for parts in
        [Part::Objects..=Part::Objects, Part::Rbac..=Part::Services, Part::ApiServices..=Part::Webhooks]
    {
        let builders = in_parallel(INSTALLERS, installations.len(), |index| {
            let mut builder = builder.clone();
            let mut chosen = installations[index].iter().filter(|((part, _), _)| parts.contains(part));
            chosen.try_for_each(|(_, objects)| create_all(&mut builder, objects))?;
            Ok(builder)
        })?;
        for other in builders {
            builder.uids.extend(other.uids);
            builder.fresh_leases.extend(other.fresh_leases);
        }
    }
    Ok(())
}

fn expand(builder: &Builder, operators: &[Operator]) -> Result<Vec<Installation>> {
    operators.iter().map(|operator| operator.expand(&builder.backend.ca_bundle)).collect()
}

/// Replaces the chosen parts of the installations that differ.
fn replace(
    builder: &mut Builder,
    before: &[Installation],
    after: &[Installation],
    is_chosen: fn(Part) -> bool,
) -> Result<()> {
    for (before, after) in before.iter().zip(after) {
        let differs = |(name, _): &(&(Part, String), &Vec<Object>)| {
            is_chosen(name.0) && before.get(*name) != after.get(*name)
        };
        for object in before.iter().filter(differs).flat_map(|(_, objects)| objects).flat_map(copies) {
            let key = builder.locate(&object.object)?.key;
            // Several workloads can have one service account.
            if builder.uids.remove(&key).is_some() {
                builder.etcd.remove(&key)?;
            }
        }
        after.iter().filter(differs).try_for_each(|(_, objects)| create_all(builder, objects))?;
    }
    Ok(())
}

fn create_all(builder: &mut Builder, objects: &[Object]) -> Result<()> {
    objects.iter().flat_map(copies).try_for_each(|object| {
        let created = builder.create(&object)?;
        builder.backdate(&created)
    })
}

/// Expands `count`.
pub fn copies(object: &Object) -> impl Iterator<Item = Object> {
    (0..object.count.unwrap_or(1))
        .map(|index| Object { object: object.object.replace("$(n)", &index.to_string()), ..object.clone() })
}

fn permissions(user: Option<&User>) -> Result<Vec<Object>> {
    let Some(user) = user else { return Ok(Vec::new()) };
    let subject = json!({ "kind": "User", "name": USER });
    let mut objects = grant(&subject, USER, &user.rules, &[], &[])?;
    for (namespace, rules) in &user.local_rules {
        objects.extend(grant_in(&subject, namespace, USER, rules, &[])?);
    }
    parse("the user's permissions", &Value::Array(objects))
}

/// Waits until the API server has noticed which aggregated APIs answer, and backdates their outages.
fn wait_for_api_services(builder: &Builder, operators: &[Operator]) -> Result<()> {
    let outages: BTreeMap<&str, &str> = operators.iter().flat_map(Operator::failing_api_services).collect();
    let expected: BTreeSet<String> = outages.keys().map(|name| (*name).to_owned()).collect();
    eventually(&format!("exactly these API services fail: {expected:?}"), DEADLINE, || {
        let failed = discover(builder.api.client())?.failed.into_iter();
        let failed: BTreeSet<String> =
            failed.map(|(version, _)| version.rsplit('/').collect::<Vec<_>>().join(".")).collect();
        let mut services = builder.api.list("/apis/apiregistration.k8s.io/v1/apiservices")?;
        services.retain(|service| service["status"]["conditions"][0]["status"] != "True");
        let unavailable: BTreeSet<String> = services.iter().map(|it| it.meta("name").to_owned()).collect();
        let state = format!("discovery fails for {failed:?}; not available: {unavailable:?}");
        Ok(if failed == expected && unavailable == expected { Poll::Done(()) } else { Poll::NotYet(state) })
    })?;
    outages.iter().try_for_each(|(name, since)| {
        builder.etcd.edit(&builder.locate(&format!("APIService {name}"))?.key, |service| {
            service["status"]["conditions"][0]["lastTransitionTime"] = json!(builder.present.ago(since)?);
            Ok(())
        })
    })
}

fn wait_for_symptom(builder: &Builder, symptom: &Symptom, created: &[Created]) -> Result<()> {
    let dry_run = |object: &str| builder.locate(object).map(|place| place.path() + "?dryRun=All");
    let (method, path, content_type, body) = match symptom {
        Symptom { get: Some(path), .. } => (Method::GET, path.clone(), "", ""),
        Symptom { patch: Some(object), .. } => {
            (Method::PATCH, dry_run(object)?, "application/merge-patch+json", "{}")
        }
        Symptom { delete: Some(object), .. } => {
            (Method::DELETE, dry_run(object)? + "&gracePeriodSeconds=0", "", "")
        }
        _ => return Err(Failure::new("a symptom needs get, patch or delete")),
    };
    eventually(&format!("{method} {path} fails with {:?}", symptom.error), DEADLINE, || {
        let response =
            builder.api.send(method.clone(), &path, "application/json", content_type, body.as_bytes())?;
        let status: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let text =
            status["message"].as_str().map_or_else(|| String::from_utf8_lossy(&response.body), Into::into);
        if response.code >= 400 && text.contains(&symptom.error) {
            return Ok(Poll::Done(()));
        }
        // The watch cache hides a broken conversion webhook until an object changes.
        created.iter().try_for_each(|created| builder.etcd.edit(&created.place.key, |_| Ok(())))?;
        Ok(Poll::NotYet(format!("{}: {text:.300}", response.code)))
    })
}
