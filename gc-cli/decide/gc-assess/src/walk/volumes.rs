//! From a claim to its volume and to the driver's object, and from that object back to the claims.

use gc_api::json::text;
use gc_api::{ObjectExt, Reference, claims_of};
use gc_claims::VolumeClaim;
use gc_graph::{Node, group_of};
use gc_loss::{Class, is_ephemeral_claim};
use gc_volumes::BACKENDS;
use gc_volumes::{Evidence, Reclaim, Volume, bound_claim, placeholder_reason};
use serde_json::Value;

use super::Walk;
use crate::assessment::{Claim, Loss, Remedy, Route};
use crate::facts::Question;

const VOLUME_DATA: &str = "the volume and its data";
const NOT_ERASED: &str = "the files stay until the next claim gets them, because the trash does not free this volume; to \
                          erase them, ask `kubectl gc why`";

impl<'a> Walk<'a> {
    /// A terminating claim goes as soon as no pod uses it.
    pub(super) fn visit_pod(&mut self, pod: Node<'a>) {
        let mut claims = self.terminating_claims.clone();
        claims.retain(|claim| claim.namespace() == pod.namespace());
        if claims.is_empty() {
            return;
        }
        let Some(read) = self.read(Question::Object(pod.uid())) else { return };
        // A pod that cannot be read may use any claim.
        if let Ok(object) = read {
            let uses = claims_of(object);
            claims.retain(|claim| uses.iter().any(|used| used.claim == claim.name()));
        }
        claims.iter().for_each(|claim| self.add_effect(pod, claim.uid(), Route::Unblocked, false));
    }

    pub(super) fn visit_claim(&mut self, claim: Node<'a>) {
        let Some(volumes) = self.ask(Question::Volumes) else { return };
        if let Err(error) = volumes {
            return self.visit_claim_without_volumes(claim, error);
        }
        let Some(volume) = self.volumes_by_claim.get(&claim.uid()).copied() else { return };
        if let Some(reason) = placeholder_reason(volume).filter(|_| !is_ephemeral_claim(claim)) {
            let loss = Loss { object: claim.uid(), doubt: Some(reason.into()), ..volume_loss(volume) };
            return self.result.losses.push(loss);
        }
        if self.survives(volume) {
            if volume.is_terminating() {
                self.add_effect(claim, volume.graph_uid(), Route::Unblocked, false);
            }
            return;
        }
        if Volume::new(volume).policy == Reclaim::Recycle {
            self.add_volume_loss(volume);
        } else {
            self.add_effect(claim, volume.graph_uid(), Route::Reclaim, false);
        }
    }

    /// For a claim that may go, or stay.
    pub(super) fn visit_doubtful_claim(&mut self, claim: Node<'a>, doubt: &str) {
        let Some(volumes) = self.ask(Question::Volumes) else { return };
        if let Err(error) = volumes {
            return self.visit_claim_without_volumes(claim, &format!("{doubt}, and {error}"));
        }
        if let Some(volume) = self.volumes_by_claim.get(&claim.uid()).copied()
            && !self.is_ephemeral(volume)
            && !self.survives(volume)
        {
            self.result.losses.push(Loss {
                doubt: Some(doubt.into()),
                remedy: Remedy::Retain,
                ..volume_loss(volume)
            });
        }
    }

    fn visit_claim_without_volumes(&mut self, claim: Node<'a>, error: &str) {
        let Some(object) = self.read(Question::Object(claim.uid())) else { return };
        let is_unbound = object.is_ok_and(|object| VolumeClaim::new(object).volume.is_none());
        if !is_unbound && !is_ephemeral_claim(claim) {
            let named = object.ok().map(|object| Claim {
                namespace: claim.namespace().into(),
                name: claim.name().into(),
                volume: VolumeClaim::new(object).volume.unwrap_or_default().into(),
                size: text(&object["status"]["capacity"]["storage"]).into(),
            });
            let loss = Loss::new(claim.uid(), Class::Volume, VOLUME_DATA);
            self.result.losses.push(Loss {
                doubt: Some(error.into()),
                claims: named.into_iter().collect(),
                ..loss
            });
        }
    }

    pub(super) fn visit_volume(&mut self, node: Node<'a>) {
        let volume = match self.volumes_by_uid.get(&node.uid()) {
            Some(volume) => Some(Ok(*volume)),
            None => self.read(Question::Object(node.uid())),
        };
        match volume {
            Some(Ok(volume)) if placeholder_reason(volume).is_some() => {}
            Some(Ok(volume)) if !self.survives(volume) && Volume::new(volume).policy == Reclaim::Delete => {
                self.add_volume_loss(volume);
                self.follow_driver(node, volume);
            }
            Some(Err(error)) => {
                let loss = Loss::new(node.uid(), Class::Volume, VOLUME_DATA);
                self.result.losses.push(Loss { doubt: Some(error.clone()), ..loss });
            }
            Some(Ok(_)) | None => {}
        }
    }

    /// Whether the data of a volume outlives its claim. Records why.
    fn survives(&mut self, volume: &Value) -> bool {
        if !Volume::new(volume).policy.destroys_data() {
            self.result.retained.push(volume.graph_uid());
        } else if self.options.keeps_volumes && !self.is_ephemeral(volume) {
            self.result.to_retain.push(volume.graph_uid());
        } else {
            return false;
        }
        true
    }

    fn is_ephemeral(&self, volume: &Value) -> bool {
        bound_claim(volume).and_then(|claim| self.cluster.graph().get(&claim)).is_some_and(is_ephemeral_claim)
    }

    fn add_volume_loss(&mut self, volume: &Value) {
        if self.is_ephemeral(volume) {
            return;
        }
        let parsed = Volume::new(volume);
        let is_never_freed = parsed.is_in_trash && parsed.has_recorded(Evidence::None);
        self.result.losses.push(Loss {
            doubt: is_never_freed.then(|| NOT_ERASED.into()),
            remedy: Remedy::Retain,
            is_selected: bound_claim(volume).is_some_and(|claim| self.options.selected.contains(&claim)),
            ..volume_loss(volume)
        });
    }

    /// If the driver's objects cannot be read, only their names are missing: the loss of the volume is known.
    fn follow_driver(&mut self, node: Node<'a>, volume: &Value) {
        for backend in BACKENDS.iter().filter(|backend| backend.goes_with_volume) {
            let Some(name) = backend.name_in(volume) else { continue };
            let objects = self.ask(Question::Kind(backend.kind, backend.group));
            let objects = objects.and_then(|answer| answer.as_deref().ok()).unwrap_or_default();
            for object in objects.iter().filter(|object| object.name() == name) {
                self.add_effect(node, object.graph_uid(), Route::Driver, false);
            }
        }
    }

    /// Returns the claims whose data is in a driver's object. They lose it whatever the policy of their volumes.
    pub(super) fn visit_backend(&mut self, node: Node<'a>) -> Vec<Claim> {
        let kind = (node.kind(), group_of(node.api_version()));
        let Some(backend) = BACKENDS.iter().find(|backend| (backend.kind, backend.group) == kind) else {
            return Vec::new();
        };
        self.volume_objects.extend(backend.goes_with_volume.then(|| node.uid()));
        self.ask(Question::Volumes);
        let volumes = self
            .volumes_by_uid
            .values()
            .copied()
            .filter(|volume| backend.name_in(volume) == Some(node.name()));
        let mut claims = Vec::new();
        for volume in volumes.collect::<Vec<_>>() {
            claims.extend(claim_of(volume));
            if backend.deletes_claim {
                self.add_effect(node, volume.graph_uid(), Route::Backend, false);
                self.follow_to_claim(node, volume);
            }
        }
        claims.sort_by(|a, b| (&a.namespace, &a.name).cmp(&(&b.namespace, &b.name)));
        claims
    }

    fn follow_to_claim(&mut self, node: Node<'a>, volume: &Value) {
        let Some(Claim { namespace, name, .. }) = claim_of(volume) else { return };
        let reference =
            Reference { group: String::new(), kind: "PersistentVolumeClaim".into(), namespace, name };
        let claim = self.read(Question::Named(reference)).and_then(Result::ok).map(Value::graph_uid);
        if let Some(claim) = claim.filter(|claim| bound_claim(volume).as_ref() == Some(claim)) {
            self.ask(Question::Family(claim.clone()));
            self.add_effect(node, claim, Route::Backend, false);
        }
    }
}

pub(super) fn volume_loss(volume: &Value) -> Loss {
    Loss {
        claims: claim_of(volume).into_iter().collect(),
        ..Loss::new(volume.graph_uid(), Class::Volume, VOLUME_DATA)
    }
}

pub(super) fn claim_of(volume: &Value) -> Option<Claim> {
    let claim = Volume::new(volume).claim.filter(|claim| !claim.name.is_empty())?;
    Some(Claim {
        namespace: claim.namespace.into(),
        name: claim.name.into(),
        volume: volume.name().into(),
        size: text(&volume["spec"]["capacity"]["storage"]).into(),
    })
}
