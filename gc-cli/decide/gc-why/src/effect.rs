//! What each step does: the requests of its command, and its price. A new step does not compile until it has an effect.

use std::slice::from_ref;

use gc_api::ObjectId;

use crate::facts::{Deletion, Facts};
use crate::finding::{Destruction, Finding, Price, Request, Scope, Step, When, with_waiting};

const DEFINITIONS: &str = "customresourcedefinitions.apiextensions.k8s.io";
const APIS: &str = "apiservices.apiregistration.k8s.io";
const WEBHOOKS: &str = "validatingwebhookconfigurations.admissionregistration.k8s.io";
const BINDINGS: &str = "validatingadmissionpolicybindings.admissionregistration.k8s.io";

/// The requests leave out reads that the diagnosis has sent itself.
#[expect(clippy::large_enum_variant, reason = "effects are never stored")]
pub(crate) enum Effect {
    Harmless(Vec<Request>),
    /// The deletion goes on. The answer begins with its data, and the rule prices what else a controller does then.
    Unblocks(Vec<Request>),
    /// The step itself deletes something, or removes what protects it.
    Destroys(Vec<Request>, Price),
}

impl Effect {
    #[expect(clippy::too_many_lines, reason = "one arm for each step")]
    pub(crate) fn of(facts: &Facts, finding: &Finding, step: &Step) -> Effect {
        use Effect::{Destroys, Harmless, Unblocks};
        let each = |verb: &str, objects: &[ObjectId], subresource: &str| -> Vec<Request> {
            objects.iter().filter_map(|it| Request::on(facts, verb, it, subresource)).collect()
        };
        let patch = |object: &ObjectId| each("patch", from_ref(object), "");
        let scale = |object: &ObjectId| each("patch", from_ref(object), "/scale");
        let delete = |object: &ObjectId| each("delete", from_ref(object), "");
        let global = |verb: &str, resource: &str, name: &str| vec![Request::new(verb, resource, "", name)];
        let going = |when: When, objects: &[ObjectId]| {
            let all = objects.iter().flat_map(|id| {
                facts.read(id).map_or_else(|_| vec![id.clone()], |it| with_waiting(facts, it))
            });
            Price::deleting(when, all.collect())
        };
        match step {
            Step::Wait
            | Step::WaitOrReadLog
            | Step::WaitForRetry
            | Step::WaitForGracePeriod(_)
            | Step::WaitForKubelet
            | Step::WaitForNamespaceController
            | Step::WaitForDeadline(_)
            | Step::WaitForTask(_)
            | Step::WaitForSpecFinalizer
            | Step::KeepSpecFinalizer
            | Step::Hint(_)
            | Step::FindProgram
            | Step::FindCopy
            | Step::CheckDaemon
            | Step::CheckCollector
            | Step::CheckCollectorFlag
            | Step::CheckAwaited
            | Step::CheckNamers(_)
            | Step::CheckControllerManager { .. }
            | Step::AskSomebody { .. }
            | Step::AskAgain
            | Step::AskAbout(_)
            | Step::AskAboutOwners(_)
            | Step::AskAboutContents(_)
            | Step::TryAgain
            | Step::RepairStorage
            | Step::FindPod(_)
            | Step::CheckPermission(_)
            | Step::CannotCreate { .. }
            | Step::InstallElsewhere(_)
            | Step::AwaitRetry
            | Step::AskAboutProtected(_)
            | Step::ReadKubeletLog { .. }
            | Step::CheckPreStop { .. }
            | Step::CheckNodeCleanUp
            | Step::RepairBudgetPods(..)
            | Step::ReachDaemon
            | Step::RecreateWithoutOwner
            | Step::ReleaseOtherFirst(_)
            | Step::KeepHeld(_) => Harmless(Vec::new()),
            Step::WaitOrTryDeletion(object) | Step::RehearseDeletion(object) => Harmless(delete(object)),
            Step::ReadControllerManagerLog => {
                Harmless(vec![Request::new("get", "pods/log", "kube-system", "")])
            }
            Step::FindMounts(_) => Harmless(global("list", "pods", "")),
            Step::ProtectVolume(object)
            | Step::Disown { object, .. }
            | Step::ReleaseClaim { claim: object, .. }
            | Step::Wake { set: object, after_deletion: false, .. } => Harmless(patch(object)),

            Step::Schedule(_)
            | Step::LetStart(_)
            | Step::RaiseMemory(_)
            | Step::StopCrash(_)
            | Step::MakeReady(_)
            | Step::Start
            | Step::Install { .. }
            | Step::Reinstall(_)
            | Step::Repair(_)
            | Step::WidenDaemon(_)
            | Step::GrantWithCare(_)
            | Step::CorrectError { .. }
            | Step::CorrectNamespaceError
            | Step::Create { .. }
            | Step::Restore(_)
            | Step::UpgradeAfterPanic
            | Step::UpgradeAfterNewFinalizer
            | Step::EndDeletionProtection
            | Step::Vacate
            | Step::CorrectCredentials
            | Step::Connect
            | Step::RemoveRefusal
            | Step::CorrectUpdateError
            | Step::Obey
            | Step::CheckWebhook(_)
            | Step::RepairConversion
            | Step::RepairTask(_)
            | Step::FreeMount { .. }
            | Step::KillContainers(_)
            | Step::BringNodeBack(_) => Unblocks(Vec::new()),
            Step::Restart(object)
            | Step::RestartToLookAgain(object)
            | Step::Watch { workload: object, .. }
            | Step::AlreadyGranted(object, _)
            | Step::Touch(object, _)
            | Step::ChangeSetting(object, _)
            | Step::Exempt { configuration: object, .. }
            | Step::EditObject { object, .. }
            | Step::StopMutating { configuration: object, .. }
            | Step::RelaxBudget { budget: object, .. } => Unblocks(patch(object)),
            Step::Unpause(pause) => Unblocks(patch(&pause.on)),
            Step::ScaleUp(workload) | Step::AddReplica(workload, _) => Unblocks(scale(workload)),
            Step::TryDeletion(object)
            | Step::LetOwnerGo(object)
            | Step::LetOwnerGoUnfinished(object)
            | Step::LetRecordedOwnerGo(object)
            | Step::StopWaiting(object)
            | Step::DeleteAttachment(object)
            | Step::Detach(object) => Unblocks(delete(object)),
            Step::StartControlPlane => Unblocks(vec![Request::new("list", "pods", "kube-system", "")]),
            Step::Permit { access, is_closed, .. } | Step::Grant { access, is_closed, .. } => {
                let namespace = if *is_closed { "" } else { &access.namespace };
                // RBAC lets users pass on only what they may do themselves.
                Unblocks(vec![
                    binding(namespace),
                    Request::new(&access.verb, &access.resource, namespace, ""),
                ])
            }
            Step::Bind { namespace, .. } => Unblocks(vec![binding(namespace)]),
            Step::CreateNamespace(namespace) => {
                // The missing namespace may be all that keeps a terminating claim.
                let deletion = Deletion::Resumed { namespace: namespace.clone() };
                let otherwise = Some(Destruction::Perhaps("the data of all terminating objects in it"));
                let price = Price { otherwise, ..Price::of(When::NamespaceCreated, deletion) };
                Destroys(global("create", "namespaces", ""), price)
            }
            Step::InstallKind(_) => Unblocks(global("create", DEFINITIONS, "")),
            Step::Exclude { binding, .. } | Step::EditBinding(binding) => {
                Unblocks(global("patch", BINDINGS, binding))
            }
            Step::FindWebhook | Step::FindDenyingWebhook(_) => Unblocks(global("list", WEBHOOKS, "")),
            Step::RepairApi(name) => Unblocks(global("get", APIS, name)),
            Step::EndPreStop { pod, .. } => Unblocks(each("create", from_ref(pod), "/exec")),
            Step::Release { objects, .. } => Unblocks(each("patch", objects, "")),
            Step::Finalize => Unblocks(each("update", &finding.objects, "/finalize")),
            Step::FinalizeEmpty { namespace, .. } => {
                Unblocks(each("update", from_ref(namespace), "/finalize"))
            }

            Step::ChangeVolume(volume, advice) if !advice.destroys_data() => Harmless(patch(volume)),
            Step::ChangeVolume(volume, _) | Step::AbandonRescue(volume) => {
                let otherwise =
                    Some(Destruction::ByRule { destroys: "the disk and its data", is_certain: true });
                Destroys(patch(volume), Price { when: When::VolumeFreed, scope: Scope::Known, otherwise })
            }
            Step::FreeAtRisk(volume, _) => {
                let destroys =
                    "the disk and its data, and the data of any other claim that has the same storage";
                let otherwise = Some(Destruction::ByRule { destroys, is_certain: true });
                Destroys(patch(volume), Price { when: When::VolumeFreed, scope: Scope::Known, otherwise })
            }
            Step::BindAgain(object) => Harmless(patch(object)),
            Step::Undo(_) | Step::RestoreClaimOf(_) | Step::FinishRescue(_) | Step::AskAboutVolumes(_) => {
                Harmless(Vec::new())
            }
            Step::DeleteWebhooks { configurations, .. } => {
                Destroys(each("delete", configurations, ""), Price::unblocking(When::WebhookPasses))
            }
            Step::DeleteApi(name) => {
                Destroys(global("delete", APIS, name), Price::unblocking(When::ApiPasses))
            }
            Step::EndConversion(name) => {
                Destroys(global("patch", DEFINITIONS, name), Price::unblocking(When::WebhookPasses))
            }
            Step::StopOwner { owner, going } => {
                Destroys(scale(owner), Price::deleting(When::Stopped(owner.clone()), going.clone()))
            }
            Step::ChangeOwner { owner, user } => {
                Destroys(patch(owner), going(When::Deleted(owner.clone()), &[user.clone(), owner.clone()]))
            }
            Step::DeleteUsers { users, .. } => {
                Destroys(each("delete", users, ""), going(When::UsersDeleted, users))
            }
            Step::LetPodGo(pod) | Step::DeletePodWhenDone(pod) | Step::Force { pod, .. } => {
                Destroys(delete(pod), going(When::PodGone, from_ref(pod)))
            }
            Step::AllowEviction(pods, _) => Destroys(each("patch", pods, ""), going(When::PodGone, pods)),
            Step::DeleteJob(job) => {
                Destroys(delete(job), Price::deleting(When::TaskDeleted, vec![job.clone()]))
            }
            Step::SkipHooks { namespace, release } => {
                let deletion = Deletion::Release { namespace: namespace.clone(), name: release.clone() };
                Destroys(
                    vec![Request::new("delete", "secrets", namespace, "")],
                    Price::of(When::Uninstalled, deletion),
                )
            }
            Step::TaintNode(node) => {
                let pods = facts.select("pods", "", "", &format!("spec.nodeName={node}")).unwrap_or_default();
                let going = pods.iter().flat_map(|pod| with_waiting(facts, pod)).collect();
                Destroys(global("patch", "nodes", node), Price::deleting(When::NodeEmpty, going))
            }
            Step::Unprotect { labelled, .. } => {
                let namespaces =
                    finding.objects.iter().filter_map(|id| facts.closed_namespace(&id.namespace));
                let objects = namespaces.map(ObjectId::of).chain(finding.objects.clone()).collect();
                let price = Price::of(
                    When::Unprotected,
                    Deletion::Objects { objects, unprotected: finding.objects.clone() },
                );
                Destroys(each("patch", labelled, ""), Price { otherwise: Some(Destruction::Rest), ..price })
            }
            Step::ConfirmHeld(_, price) | Step::ConfirmClaims(_, price) => {
                Destroys(Vec::new(), price.clone())
            }
            Step::InstallOrDelete(object) | Step::DeleteChanging(object, _) => {
                Destroys(delete(object), Price::deleting(When::ObjectDeleted, vec![object.clone()]))
            }
            Step::CorrectReference { object, .. } => {
                Destroys(patch(object), Price::deleting(When::ObjectDeleted, vec![object.clone()]))
            }
            Step::Wake { set, after_deletion: true, .. } => {
                let (objects, unprotected) = (finding.objects.clone(), finding.objects.clone());
                Destroys(
                    patch(set),
                    Price::of(When::ClaimsDeleted, Deletion::Objects { objects, unprotected }),
                )
            }
        }
    }

    pub(crate) fn requests(self) -> Vec<Request> {
        let (Effect::Harmless(requests) | Effect::Unblocks(requests) | Effect::Destroys(requests, _)) = self;
        requests
    }

    pub(crate) fn price(self) -> Option<Price> {
        if let Effect::Destroys(_, price) = self { Some(price) } else { None }
    }
}

/// Whether `step` neither deletes something nor removes a finalizer or another safeguard.
pub(crate) fn is_gentle(facts: &Facts, finding: &Finding, step: &Step) -> bool {
    match Effect::of(facts, finding, step) {
        // This step makes sense only after the creation of a namespace, which can destroy data.
        Effect::Harmless(_) => !matches!(step, Step::AskAboutContents(_)),
        // A step has to be named here, so a new one counts as risky.
        Effect::Unblocks(_) => matches!(
            step,
            Step::ScaleUp(_)
                | Step::Schedule(_)
                | Step::LetStart(_)
                | Step::RaiseMemory(_)
                | Step::StopCrash(_)
                | Step::MakeReady(_)
                | Step::Start
                | Step::StartControlPlane
                | Step::Restart(_)
                | Step::RestartToLookAgain(_)
                | Step::Install { .. }
                | Step::InstallKind(_)
                | Step::Reinstall(_)
                | Step::Repair(_)
                | Step::RepairApi(_)
                | Step::RepairConversion
                | Step::RepairTask(_)
                | Step::Watch { .. }
                | Step::WidenDaemon(_)
                | Step::Permit { .. }
                | Step::Grant { .. }
                | Step::GrantWithCare(_)
                | Step::Bind { .. }
                | Step::AlreadyGranted(..)
                | Step::Touch(..)
                | Step::Unpause(_)
                | Step::CorrectError { .. }
                | Step::CorrectNamespaceError
                | Step::CorrectUpdateError
                | Step::CorrectCredentials
                | Step::Create { .. }
                | Step::Restore(_)
                | Step::UpgradeAfterPanic
                | Step::UpgradeAfterNewFinalizer
                | Step::Connect
                | Step::RemoveRefusal
                | Step::Obey
                | Step::EditObject { .. }
                | Step::FindWebhook
                | Step::CheckWebhook(_)
                | Step::FreeMount { .. }
                | Step::BringNodeBack(_)
                | Step::AddReplica(..)
        ),
        Effect::Destroys(..) => false,
    }
}

/// The creation of a binding in `namespace`, or for the cluster if it is empty.
fn binding(namespace: &str) -> Request {
    let scope = if namespace.is_empty() { "cluster" } else { "" };
    Request::new("create", &format!("{scope}rolebindings.rbac.authorization.k8s.io"), namespace, "")
}
