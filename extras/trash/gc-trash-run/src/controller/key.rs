//! Gets the public key from the Secret. The private key is read only if the Secret lacks the public one.

use std::sync::Arc;

use gc_api::{Reply, Target};
use gc_client::{ApiResource, Error, Writer};
use gc_controllers::{Context, send_merge_patch};
use gc_trash_store::{PrivateKey, PublicKey};
use log::{info, warn};

const ACCEPT_METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

#[derive(Default)]
pub(crate) struct Source {
    /// The last warning, which is not repeated.
    problem: String,
}

impl Source {
    /// Whether the last read has failed.
    pub(crate) fn has_problem(&self) -> bool {
        !self.problem.is_empty()
    }

    /// `secret` is `NAMESPACE/NAME`.
    pub(crate) fn read(&mut self, context: &Context, secret: &str) -> Option<PublicKey> {
        let (namespace, name) = secret.split_once('/')?;
        let resource =
            Arc::new(ApiResource { namespaced: true, ..ApiResource::new("", "v1", "secrets", "Secret") });
        let result =
            read_or_create(context, &Target { resource, namespace: namespace.into(), name: name.into() });
        let problem = result.as_ref().err().cloned().unwrap_or_default();
        if !problem.is_empty() && problem != self.problem && !context.is_stopping() {
            warn!("the trash cannot get its key from the Secret {secret}: {problem}");
        }
        self.problem = problem;
        result.ok()?
    }
}

/// `None` if the Secret has changed meanwhile, as when another instance has created the key.
fn read_or_create(context: &Context, target: &Target) -> Result<Option<PublicKey>, String> {
    let Target { resource, namespace, name } = target;
    let describe = |error| match error {
        Error::Status(status) if status.code == 404 => {
            format!(
                "it does not exist; restore it, or for a new key run: kubectl create secret generic {name} -n {namespace}"
            )
        }
        error => error.to_string(),
    };
    let response =
        context.client.read_response(resource, namespace, name, ACCEPT_METADATA).map_err(describe)?;
    let key = PublicKey::of_secret(&serde_json::from_slice(&response.body).unwrap_or_default());
    if key.is_some() {
        return Ok(key);
    }
    let secret = context.client.read_object(resource, namespace, name).map_err(describe)?;
    let patch =
        PrivateKey::complete(&secret).ok_or("it has other data; name an empty one in --trash-key-secret")?;
    // The leader may have no `--trash-dir`, so a standby creates the key too. With the patch's preconditions, one wins.
    let writer = context.writer.is_some().then(|| Writer::new(context.client.clone()));
    match send_merge_patch(writer.as_ref(), target, &patch.to_string(), "").reply {
        Reply::Object(_) => {
            info!("the key of the trash is in the Secret {namespace}/{name}; keep a copy of it");
        }
        Reply::DryRun => {
            let key = PrivateKey::of_secret(&secret)
                .ok_or("it is empty, and a dry run creates no key; see docs/trash.md")?;
            return Ok(Some(key.public()));
        }
        Reply::Refused(cause) | Reply::Failed(cause) => return Err(cause),
        _ => return Ok(None),
    }
    Ok(PublicKey::of_secret(&patch))
}
