//! What the claim that a volume names means for the volume.

use gc_api::NamespaceFilter;
use gc_core::scratch::Exemptions;
use serde_json::Value;

/// With `true`, the volume of this claim is kept whatever its class and the exemptions say.
const ALWAYS_ANNOTATION: &str = "gc-daemon/keep-volume";
/// How many levels of owners are read. Beyond them, the data counts as worth keeping.
const DEPTH_MAX: usize = 6;

/// The state of the claim with the name in a volume's `claimRef`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claim {
    /// It was not read, or the read has failed.
    Unknown,
    /// No claim has the name, or the one that has it uses another volume.
    Absent,
    /// It may be going, or it is a new one that may be waiting for the volume.
    Unsettled,
    /// It is bound to the volume, and is not being deleted.
    Live,
    /// The same, and it asks to be kept.
    Precious,
    /// It is ephemeral, or has scratch data.
    Scratch,
}

/// What is needed to judge a claim, besides itself.
pub struct Surroundings<'a> {
    /// The settings of the `--scratch` flags.
    pub exemptions: &'a Exemptions,
    /// The claim's whole namespace, or null if it cannot be read.
    pub namespace: &'a Value,
    /// Reads the object that an owner reference names.
    pub owner: &'a dyn Fn(&Value) -> Option<Value>,
}

impl Claim {
    /// Judges a whole claim that has the name in the whole `volume`.
    pub fn of(claim: &Value, volume: &Value, around: &Surroundings<'_>) -> Claim {
        let (metadata, used) = (&claim["metadata"], text(&claim["spec"]["volumeName"]));
        let stays = |object: &Value| object.is_object() && object["metadata"]["deletionTimestamp"].is_null();
        if metadata["uid"] != volume["spec"]["claimRef"]["uid"] {
            return if used.is_empty() || volume["metadata"]["name"] == used {
                Claim::Unsettled
            } else {
                Claim::Absent
            };
        }
        let is_precious = metadata["annotations"][ALWAYS_ANNOTATION] == "true";
        match stays(claim) && stays(around.namespace) {
            _ if !is_precious && around.is_scratch(claim) => Claim::Scratch,
            false => Claim::Unsettled,
            true if is_precious => Claim::Precious,
            true => Claim::Live,
        }
    }
}

impl Surroundings<'_> {
    /// The rules of `gc_core::scratch`, without the graph, which only the garbage collector has.
    fn is_scratch(&self, claim: &Value) -> bool {
        let is_ephemeral = matches!(owners(claim), [pod] if pod["apiVersion"] == "v1" && pod["kind"] == "Pod"
            && text(&claim["metadata"]["name"]).starts_with(&format!("{}-", text(&pod["name"]))));
        is_ephemeral
            || NamespaceFilter::matches(&self.exemptions.namespaces, text(&claim["metadata"]["namespace"]))
            || self.has_label(self.namespace)
            || self.is_exempt(claim, 0)
    }

    fn is_exempt(&self, object: &Value, depth: usize) -> bool {
        let Exemptions { labels, owners: kinds, .. } = self.exemptions;
        let can_inherit =
            depth < DEPTH_MAX && (!labels.is_empty() || kinds.iter().any(|kind| !kind.is_direct));
        let is_exempt_owner = |reference: &Value| {
            let mut kinds = kinds.iter().filter(|kind| depth == 0 || !kind.is_direct);
            let owner =
                || (self.owner)(reference).filter(|owner| owner["metadata"]["uid"] == reference["uid"]);
            kinds.any(|kind| kind.matches(text(&reference["apiVersion"]), text(&reference["kind"])))
                || can_inherit && owner().is_some_and(|owner| self.is_exempt(&owner, depth + 1))
        };
        self.has_label(object) || !owners(object).is_empty() && owners(object).iter().all(is_exempt_owner)
    }

    fn has_label(&self, object: &Value) -> bool {
        let labels = &object["metadata"]["labels"];
        self.exemptions.labels.iter().any(|label| match label.split_once('=') {
            Some((key, value)) => labels[key] == value,
            None => labels[label].is_string(),
        })
    }
}

fn owners(object: &Value) -> &[Value] {
    object["metadata"]["ownerReferences"].as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
