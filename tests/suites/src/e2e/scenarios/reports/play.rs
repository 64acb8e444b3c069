//! Plays the controllers of a report while its advice is followed. They use only the API, so that RBAC and admission
//! apply.

use serde_json::{Value, json};

use super::control_plane;
use super::files::{Play, Report};
use super::objects::{Builder, Place};
use super::stage::{Stage, copies};
use crate::support::api::Api;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kubeconfig;

pub struct Controllers<'a> {
    builder: &'a Builder,
    /// The objects of the report.
    places: Vec<Place>,
    /// Each play, with a client that has the permissions of its controller.
    plays: Vec<(&'a Play, Api)>,
}

impl<'a> Controllers<'a> {
    pub fn new(stage: &'a Stage, report: &Report, plays: &'a [Play]) -> Result<Controllers<'a>> {
        let builder = &stage.builder;
        let places = report.objects.iter().flat_map(copies).map(|it| builder.locate(&it.object));
        let plays = plays.iter().map(|play| {
            // A misspelled object would count as gone.
            for object in play.if_gone.iter().chain([&play.object]) {
                let exists = builder.api.get(&builder.locate(object)?.path())?.is_some();
                ensure(exists, || format!("follow: there is no {object}"))?;
            }
            Ok((play, play.by.as_ref().map_or_else(|| Ok(builder.api.clone()), |by| log_in(stage, by))?))
        });
        Ok(Controllers {
            builder,
            places: places.collect::<Result<_>>()?,
            plays: plays.collect::<Result<_>>()?,
        })
    }

    /// Reconciles until no object of the report changes any more. Returns why controllers cannot go on.
    pub fn settle(&self) -> Result<Vec<String>> {
        let versions = || -> Vec<Option<String>> {
            let objects = self.places.iter().map(|place| self.builder.api.get(&place.path()).ok().flatten());
            objects.map(|object| Some(object?.meta("resourceVersion").into())).collect()
        };
        loop {
            let (before, obstacles) = (versions(), self.reconcile()?);
            if versions() == before {
                return Ok(obstacles);
            }
        }
    }

    /// Lets each controller try once. Returns why some have failed.
    pub fn reconcile(&self) -> Result<Vec<String>> {
        let mut results = Vec::new();
        for (play, api) in &self.plays {
            let place = self.builder.locate(&play.object)?;
            results.push(self.act(play, api, &place).map_err(|failure| failure.context(&play.object)));
        }
        let api = &self.builder.api;
        results.extend(self.places.iter().map(|place| control_plane::reconcile(api, place, &self.places)));
        Ok(results.into_iter().filter_map(|result| Some(result.err()?.to_string())).collect())
    }

    fn act(&self, play: &Play, api: &Api, place: &Place) -> Result<()> {
        let Some(mut object) = self.builder.api.get(&place.path())? else { return Ok(()) };
        self.check_preconditions(play, &object)?;
        let is_terminating = !object.meta("deletionTimestamp").is_empty();
        match (&play.removes, play.evicts) {
            (Some(finalizer), false) => {
                ensure(is_terminating, || "it is not terminating".into())?;
                let all = object["metadata"]["finalizers"].elements();
                let others: Value = all.filter(|it| *it != finalizer).cloned().collect();
                ensure(others != object["metadata"]["finalizers"], || format!("it has no {finalizer}"))?;
                object["metadata"]["finalizers"] = others;
                api.update(&place.path(), &object)
            }
            (None, true) if is_terminating => Ok(()),
            (None, true) => {
                let eviction = json!({ "apiVersion": "policy/v1", "kind": "Eviction", "metadata": { "name": place.name } });
                api.create(&format!("{}/eviction", place.path()), &eviction).map(drop)
            }
            _ => Err(Failure::new("a play needs either removes or evicts")),
        }
    }

    fn check_preconditions(&self, play: &Play, object: &Value) -> Result<()> {
        let read = |object: &str| self.builder.api.get(&self.builder.locate(object)?.path());
        if let Some(by) = &play.by {
            let runs = read(by)?.is_some_and(|workload| workload["spec"]["replicas"] != 0);
            ensure(runs, || format!("{by} does not run"))?;
        }
        if let Some(key) = &play.unless_annotated {
            ensure(object["metadata"]["annotations"][key].is_null(), || {
                format!("it has the annotation {key}")
            })?;
        }
        play.if_gone.iter().try_for_each(|other| ensure(read(other)?.is_none(), || format!("{other} exists")))
    }
}

/// A client with a token of the service account of `workload`.
fn log_in(stage: &Stage, workload: &str) -> Result<Api> {
    let (api, place) = (&stage.builder.api, stage.builder.locate(workload)?);
    let stored =
        api.get(&place.path())?.ok_or_else(|| Failure::new(format!("follow: there is no {workload}")))?;
    let account = stored["spec"]["template"]["spec"]["serviceAccountName"].text();
    let token = api.create_token(&place.namespace, account, &json!({}))?;
    let file = stage.rig.dir().join("controller.kubeconfig");
    kubeconfig::change(&stage.rig.admin_kubeconfig(), &file, |it| {
        it["users"][0]["user"]["token"] = json!(token);
    })?;
    Api::load(&file)
}
