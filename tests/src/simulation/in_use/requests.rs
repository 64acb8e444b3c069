//! Carries the steps of an attempt to the server, as gc-client does, and injects faults.

use gc_api::{ApiResource, Field, ObjectFields, Reply, Request};
use gc_protection::{Answer, Attempt, Change, FieldPaths, Write};
use serde_json::{Value, json};

use super::Cluster;
use super::checks::{self, Times};
use crate::sim::{self, Effect, FaultRule, Response, object_meta};
use crate::simulation::link::{reply, to_wire};
use crate::simulation::{Mistake, Violation};

const AGENT: &str = "gc-protection";

impl Cluster<'_> {
    /// `may_deny` allows a 404 for an object that exists.
    pub(super) fn read(&mut self, request: &Request, paths: FieldPaths, may_deny: bool) -> Reply {
        let wire = to_wire(request, AGENT, None).accepting("application/json");
        let response = self.send(&wire, may_deny);
        match reply(request, &response) {
            Reply::Object(meta) if !paths.is_empty() => Reply::Fields(ObjectFields {
                meta,
                values: fields(&response.value(), paths),
                server_time_ms: None,
            }),
            reply => reply,
        }
    }

    pub(super) fn list(
        &mut self,
        resource: &ApiResource,
        paths: FieldPaths,
        attempt: &mut Attempt,
    ) -> Answer {
        let objects = self.server.objects(&resource.resource);
        let is_cut = self.has_faults && self.random.permille(100);
        let count = if is_cut { self.random.below(objects.len()) } else { objects.len() };
        for object in &objects[..count] {
            object_meta(object).lend(&fields(object, paths), |meta| attempt.add_listed(meta));
        }
        let is_whole = !is_cut || self.options.mistake == Some(Mistake::ReleaseAfterHalfList);
        Answer::Listed(if is_whole { Ok(()) } else { Err("the list was cut off".into()) })
    }

    pub(super) fn write(&mut self, write: &Write, times: Times) -> Result<Reply, Violation> {
        let mut wire = to_wire(&write.request, AGENT, None);
        if write.change == Change::EndGracePeriod {
            let mut options: Value = serde_json::from_slice(&wire.body).unwrap_or_default();
            options["gracePeriodSeconds"] = 0.into();
            if self.options.mistake == Some(Mistake::EndPodByName) {
                options["preconditions"] = json!({});
            }
            wire = wire.json(&options);
        }
        let version = self.server.resource_version();
        let response = self.send(&wire, true);
        let new = self.server.writes().filter(|write| version < write.resource_version);
        for write in new.filter(|write| write.user_agent == AGENT) {
            checks::after_write(&self.server, write, times).or_else(|violation| {
                if self.options.ignored.contains(&violation.check) { Ok(()) } else { Err(violation) }
            })?;
        }
        Ok(reply(&write.request, &response))
    }

    fn send(&mut self, wire: &sim::Request, may_deny: bool) -> Response {
        if self.has_faults && self.random.permille(200) {
            let effect = match self.random.below(5) {
                0 => Effect::CutBefore,
                1 => Effect::CutAfter,
                2 | 3 if may_deny => Effect::NotFound,
                _ => Effect::PlainNotFound,
            };
            self.server.faults.push(FaultRule::new("", effect));
        }
        let response = self.server.handle(self.time(), wire);
        self.server.faults.clear();
        response
    }
}

fn fields(object: &Value, paths: FieldPaths) -> Vec<Field> {
    let field = |path: &&[&str]| match path.iter().fold(object, |value, key| &value[key]) {
        Value::Null => Field::Absent,
        value => Field::Value(value.clone()),
    };
    paths.iter().map(field).collect()
}
