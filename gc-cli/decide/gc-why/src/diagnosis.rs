//! The answer to one question. `wording` makes text and JSON of it.

use std::collections::BTreeMap;

use gc_api::ObjectId;

use crate::Outlook;
use crate::ancestors::Ancestor;
use crate::facts::{Losses, Owners};
use crate::finding::{Cause, Evidence, Finding, Request, TrashState};

/// The result of [`diagnose`](crate::diagnose).
#[derive(Clone, Debug)]
pub struct Diagnosis {
    pub(crate) object: ObjectId,
    pub(crate) name: String,
    pub(crate) verdict: Verdict,
    pub(crate) causes: Vec<Finding>,
    /// What is worth knowing, but is no cause.
    pub(crate) notes: Vec<Finding>,
    /// The data that the deletion destroys.
    pub(crate) data: Option<Losses>,
    pub(crate) view: View,
}

/// What the wording depends on, besides the findings.
#[derive(Clone, Debug)]
pub(crate) struct View {
    /// The namespace that names omit.
    pub(crate) namespace: String,
    /// Whether to name all objects, instead of the first few.
    pub(crate) is_wide: bool,
    pub(crate) now_s: i64,
    /// The objects whose data the user may not keep, each with the request that is denied.
    pub(crate) unkeepable: BTreeMap<ObjectId, Request>,
}

#[derive(Clone, Debug)]
pub(crate) enum Verdict {
    Terminating {
        since_s: i64,
        outlook: Outlook,
    },
    Living {
        fate: Fate,
        should_be_deleted: bool,
        /// For [`Fate::Owned`]: the object above whose deletion it waits for.
        ancestor: Option<Box<Ancestor>>,
        owners: Owners,
    },
    Gone,
    Unconvertible,
    /// The object was in a list, but could not be read afterwards.
    Unread {
        is_gone: bool,
    },
    Everything {
        /// False if only one namespace was searched.
        is_whole_cluster: bool,
        count: usize,
    },
}

/// What becomes of an object that is not terminating.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Fate {
    /// Its namespace is being deleted.
    Doomed,
    /// It is a released volume with the policy Delete.
    Reclaimed {
        is_stuck: bool,
    },
    /// It is a volume whose claim is gone, or a claim that waits for one.
    Trash(TrashState),
    AfterHook,
    MissesPods,
    Ownerless,
    /// The same, and it is a hook of a Helm release.
    Hook,
    /// The same, and Helm is told to keep it.
    KeptByHelm,
    Owned,
    Orphaned,
    PartlyOrphaned,
    /// An owner is in the orphan record of gc-daemon.
    Recorded,
    /// Garbage that cannot be changed, while no orphan record can be read.
    PerhapsRecorded,
    /// A pod that is garbage, but that the collector does not look at.
    LateUser,
    Garbage,
    Unclear,
}

impl Diagnosis {
    /// For a volume, the error in which its CSI driver says that something does not exist. That is no proof: the driver
    /// can mean the node, or look in the wrong account.
    pub(crate) fn absent_disk_error(&self) -> Option<&str> {
        if !self.object.is("", "PersistentVolume") {
            return None;
        }
        // A pod has other volumes too, whose errors do not count.
        let mut errors = self.causes.iter().chain(&self.notes).flat_map(|finding| {
            finding.evidence.iter().filter_map(|evidence| match evidence {
                Evidence::Message { message, objects } => {
                    let is_of_pod = finding.objects.iter().chain(objects).any(|id| id.is("", "Pod"));
                    (!is_of_pod || message.text.contains(&self.object.name)).then_some(&*message.text)
                }
                _ => None,
            })
        });
        errors.find(|text| text.contains("code = NotFound"))
    }

    pub(crate) fn new(
        object: &ObjectId,
        name: &str,
        verdict: Verdict,
        findings: Vec<Finding>,
        view: View,
    ) -> Diagnosis {
        let is_note = |finding: &Finding| match (&finding.cause, &verdict) {
            // A protected object that nobody wants to delete needs no attention.
            (Cause::Protected { .. }, Verdict::Living { should_be_deleted, .. }) => !should_be_deleted,
            (Cause::UnservedOwner(_), Verdict::Living { .. }) => true,
            (cause, _) => cause.is_note(),
        };
        let (mut notes, causes): (Vec<Finding>, _) = findings.into_iter().partition(is_note);
        notes.retain(|it| {
            !it.steps.is_empty() || it.evidence.iter().any(|it| !matches!(it, Evidence::LastWarning(_)))
        });
        Diagnosis { object: object.clone(), name: name.into(), verdict, causes, notes, data: None, view }
    }

    /// The outlook, if the object is terminating.
    pub fn outlook(&self) -> Option<Outlook> {
        if let Verdict::Terminating { outlook, .. } = self.verdict { Some(outlook) } else { None }
    }

    /// Whether something is terminating, should be deleted, cannot be deleted, or is left in a missing namespace.
    pub fn needs_attention(&self) -> bool {
        match self.verdict {
            Verdict::Terminating { .. } | Verdict::Unconvertible => true,
            Verdict::Living { should_be_deleted, .. } => should_be_deleted || !self.causes.is_empty(),
            Verdict::Everything { count, .. } => 0 < count || !self.causes.is_empty(),
            Verdict::Gone => self.causes.iter().any(|it| it.cause == Cause::LeftBehind),
            Verdict::Unread { .. } => false,
        }
    }

    /// Whether a cause was found.
    pub fn has_cause(&self) -> bool {
        !self.causes.is_empty()
    }

    /// Whether the cause is an event of the garbage collector: the object's owner was in another namespace.
    pub fn has_owner_elsewhere(&self) -> bool {
        self.causes.iter().any(|it| it.cause == Cause::InvalidOwner)
    }

    /// Whether there is nothing to say, because the object is gone and has left no events.
    pub fn is_empty(&self) -> bool {
        let is_gone = matches!(self.verdict, Verdict::Gone | Verdict::Unread { is_gone: true });
        is_gone && self.causes.is_empty() && self.notes.is_empty()
    }
}
