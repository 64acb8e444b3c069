//! The sentence and the command for each step.

use gc_api::json::format_time;
use gc_api::stateful_set::WAKE_ANNOTATION;
use gc_api::{ObjectId, Propagation};
use gc_print::Command;
use gc_volumes::REUSE_WARNING;
use serde_json::json;

use super::command::{self, shell_word};
use super::names::only;
use super::row::Label::Fix;
use super::row::Row;
use super::standing::setting;
use crate::diagnosis::View;
use crate::finding::{Containers, HoldName, Program, Resort, Step};
use crate::marks::PROTECTION_LABEL;
use crate::signs::fault::Access;
use crate::signs::pause::{Mark, Pause};

/// The quote that can stand within a quoted word of the user's shell.
const INNER_QUOTE: char = if cfg!(windows) { '\'' } else { '"' };

const RETRIES: &str = "the controller retries by itself";

#[expect(clippy::too_many_lines, reason = "one arm for each step")]
pub(super) fn rows(view: &View, step: &Step) -> Vec<Row> {
    let on = |text: &str, words: &'static str, object: &ObjectId| Fix.runs(text, command::on(words, object));
    vec![match step {
        Step::Wait => Fix.says("wait"),
        Step::WaitOrReadLog => Fix.says("wait, or look at the controller's log"),
        Step::WaitForRetry => Fix.says("wait for the next attempt, which can take 17 minutes; if the same error stays, remove its cause"),
        Step::WaitForGracePeriod(end_s) => Fix.says(format!("wait until the end of the grace period at {}", format_time(*end_s))),
        Step::WaitForKubelet => Fix.says("wait; the kubelet needs some seconds to remove the pod"),
        Step::WaitForNamespaceController => {
            Fix.says("wait: no object is left, and the namespace controller tries again within some minutes")
        }
        Step::WaitForDeadline(end_s) => Fix.says(format!("or wait until {}, when the drain is forced", format_time(*end_s))),
        Step::WaitForTask(task) => on("wait for it, or look at what it does", "describe", task),
        Step::WaitOrTryDeletion(object) => {
            on("wait; if nothing changes, see whether the API server refuses the deletion", "delete --dry-run=server", object)
        }

        Step::ChangeVolume(volume, advice) => Fix.runs(advice.purpose(), command::on_volumes(&[volume], advice)),
        Step::FreeAtRisk(volume, advice) => {
            Fix.runs(format!("{} (warning: {REUSE_WARNING})", advice.purpose()), command::on_volumes(&[volume], advice))
        }
        Step::AskAboutVolumes(volumes) => Fix.runs(
            "to see whose data that is, and how to free it",
            volumes.iter().fold(Command::kubectl("gc why pv"), |command, volume| command.word(&volume.name)),
        ),

        Step::Undo(claim) => Fix.runs("to bring the claim back, with its data", Command::kubectl("gc undo").word(&claim.uid).namespace(&claim.namespace)),
        Step::RestoreClaimOf(volume) => Fix.runs(
            "to get the data back, restore the claim's saved file or manifest; without one",
            Command::kubectl("gc restore").word(&format!("pv/{}", volume.name)),
        ),
        Step::FinishRescue(volume) => Fix.runs(
            "when you have checked the data, finish the rescue",
            Command::kubectl("gc undo --finish").word(&format!("pv/{}", volume.name)),
        ),
        Step::AbandonRescue(volume) => Fix.runs(
            "to destroy the disk, its data and its snapshots",
            Command::kubectl("gc undo --finish").word(&format!("pv/{}", volume.name)).word("--allow-data-loss"),
        ),
        Step::BindAgain(claim) => Fix.runs(
            "and then, because the claim is Lost",
            command::on("annotate", claim).word("pv.kubernetes.io/bind-completed-"),
        ),

        Step::Hint(text) => Fix.says(*text),
        Step::FindProgram => Fix.says("find the program that uses this finalizer, and look at its log"),
        Step::FindCopy => Fix.says("find out which copy serves this object; if it is the one that is down, repair it"),
        Step::CheckAwaited => Fix.says("find out whether what the controller waits for still exists, and why it does not finish"),
        Step::CheckNamers(objects) => Fix.runs(
            "many controllers keep an object while others refer to it; change these, or see what would go if you deleted them",
            command::on_each("gc preview delete", &objects[..objects.len().min(10)]),
        ),
        Step::CheckCollector => Fix.says("if it stays, check that a garbage collector runs: kube-controller-manager or gc-daemon"),
        Step::CheckCollectorFlag => Fix.runs(
            "if it stays, and you run the control plane, look for -garbage-collector-controller in --controllers; \
             if it is there, start gc-daemon or remove that entry",
            Command::kubectl("describe pods -n kube-system -l component=kube-controller-manager"),
        ),
        Step::CheckDaemon => Fix.says("check that gc-daemon runs, because it has not renewed its Lease"),
        Step::CheckControllerManager { alternative: None } => Fix.says("check that kube-controller-manager runs"),
        Step::CheckControllerManager { alternative: Some(name) } => Fix.says(format!(
            "check that kube-controller-manager runs; on an API server for tests, gc-daemon can run the controller {name}{}",
            only(*name == "pv-protection", ", but not with --namespaces")
        )),
        Step::ReadControllerManagerLog => Fix.runs(
            "look for the namespace in the log of kube-controller-manager; if a provider manages it, ask the provider",
            Command::kubectl("logs -n kube-system -l component=kube-controller-manager --tail=1000"),
        ),
        Step::AskSomebody { namespace, may_see_some } => Fix.says(format!(
            "{} to run {}",
            if *may_see_some { "you may not list all of its contents; ask somebody who may" } else { "ask somebody who may list them" },
            command::on("gc why", namespace)
        )),
        Step::AskAgain => Fix.says("ask again when they are terminating"),
        Step::AskAbout(object) => on("if you mean that one, ask with its API group", "gc why", object),
        Step::AskAboutOwners(object) => on("see the state of all its owners", "gc why", object),
        Step::TryAgain => Fix.says("try again; if the error stays, repair the program that serves them"),
        Step::RepairStorage => Fix.says(
            "if it is encrypted, give all API servers its key again, in their EncryptionConfiguration or KMS; otherwise an \
             administrator has to restore it from a backup of etcd, or to give it up",
        ),
        Step::TryDeletion(object) => {
            on("see whether the API server refuses the deletion; if it does not, delete the object yourself", "delete --dry-run=server", object)
        }

        Step::ScaleUp(workload) => Fix.runs("scale it up", command::on("scale", workload).word("--replicas=1")),
        Step::FindPod(workload) => on("find out why it has no pod", "describe", workload),
        Step::Schedule(pod) => on("give its pod a node that accepts it", "describe", pod),
        Step::LetStart(pod) => on("correct what keeps its pod from starting", "describe", pod),
        Step::RaiseMemory(pod) => on("raise its memory limit", "describe", pod),
        Step::StopCrash(pod) => on("correct the cause of the crash", "describe", pod),
        Step::MakeReady(pod) => on("find out why its pod is not ready", "describe", pod),
        Step::Restart(workload) => on("restart it", "rollout restart", workload),
        Step::Start => Fix.says("start it"),
        Step::StartControlPlane => Fix.runs(
            "start it; if a provider manages the control plane, ask the provider",
            Command::kubectl("get pods -n kube-system"),
        ),
        Step::Install { name, closed, may_run_outside } => Fix.says(format!(
            "{}install {} again; it then finishes the deletion{}{}",
            only(*may_run_outside, "unless it runs outside of the cluster, "),
            name.as_deref().unwrap_or("the controller"),
            only(*may_run_outside, ", which can destroy what it has created"),
            closed.as_ref().map(|it| format!(" (only if it can run outside of {it}, which is being deleted)")).unwrap_or_default(),
        )),
        Step::InstallElsewhere(namespace) => {
            Fix.says(format!("it cannot be installed in {namespace} again while that namespace is being deleted"))
        }
        Step::Reinstall(it) => Fix.says(format!("install {} again", program(*it))),
        Step::Repair(it) => Fix.says(format!("repair {}", program(*it))),

        Step::Watch { workload, setting: it, namespace } => {
            on(&format!("add {namespace} to {}, and give the controller its permissions there", setting(it)), "edit", workload)
        }
        Step::WidenDaemon(namespace) if namespace.is_empty() => Fix.says("start gc-daemon without --namespaces"),
        Step::WidenDaemon(namespace) => Fix.says(format!("add {namespace} to gc-daemon's --namespaces")),
        Step::Permit { access, serves_others, is_closed } => permit(access, *serves_others, *is_closed),
        Step::CheckPermission(access) => Fix.runs("this then says yes", can_i(access)),
        Step::Bind { role, account: (home, account), namespace } => {
            let (text, words) = match namespace.as_str() {
                "" => ("bind the role that has its name; it then holds in all namespaces", "create clusterrolebinding"),
                _ => ("bind the role that has its name", "create rolebinding"),
            };
            let command = Command::kubectl(words).word(&format!("{role}-for-{account}")).namespace(namespace);
            Fix.runs(text, command.word(&format!("--clusterrole={role}")).word(&format!("--serviceaccount={home}:{account}")))
        }
        Step::Grant { access, name, is_closed } => return grant(access, name.as_deref(), *is_closed),
        Step::GrantWithCare(Access { user, verb, resource, .. }) => Fix.says(format!(
            "{user} may not {verb} {resource}; that permission reaches far, so grant it only if the controller's own \
             manifests do"
        )),
        Step::AlreadyGranted(object, version) => Fix.runs(
            "a role now gives the permission that the error names; the next attempt can take 17 minutes, but a change \
             may bring it forward",
            wake(object, version),
        ),
        Step::Unpause(pause) => Fix.runs("end the pause, so that the controller finishes the deletion", unpause(pause)),
        Step::RestartToLookAgain(workload) => on(
            "look at its log; if it has overlooked the deletion, a new pod looks at all objects again",
            "rollout restart",
            workload,
        ),
        Step::Touch(object, version) => {
            Fix.runs("if the controller has overlooked the deletion, a change makes it look again", wake(object, version))
        }

        Step::CorrectError { is_lasting: true } => {
            Fix.says(format!("to let the deletion finish, remove the cause of the error; {RETRIES}"))
        }
        Step::CorrectError { is_lasting: false } => {
            Fix.says(format!("if the error above comes again, remove the cause of the error; {RETRIES}"))
        }
        Step::CorrectNamespaceError => {
            Fix.says("remove the cause of this error; the namespace controller tries again by itself, within some minutes")
        }
        Step::Create { resource, name } => Fix.says(format!("to let the deletion finish, create or restore {resource} {name:?}; {RETRIES}")),
        Step::CannotCreate { resource, name } => {
            Fix.says(format!("{resource} {name:?} is missing, and nothing can be created in a namespace that is being deleted"))
        }
        Step::Restore(object) => Fix.says(format!("if the controller needs it to clean up, create {} again", view.name(object))),
        Step::InstallKind(kind) => {
            Fix.says(format!("install the definition (CRD) of {kind}, or a version of the controller that does not need it"))
        }
        Step::UpgradeAfterPanic => Fix.says("a panic is a bug of the controller; upgrade to a version that corrects it"),
        Step::UpgradeAfterNewFinalizer => Fix.says(
            "the controller tries to add a finalizer to a terminating object, which is a bug; use a version that corrects it",
        ),
        Step::ChangeSetting(object, setting) => on(
            &format!("only if it should really be deleted, change {setting}; the controller can then destroy its data"),
            "edit",
            object,
        ),
        Step::EndDeletionProtection => Fix.says(format!(
            "only if what the object stands for should really be deleted, with its data, turn off its deletion protection; {RETRIES}"
        )),
        Step::Vacate => Fix.says(format!(
            "find what still uses it or is in it, also outside of the cluster; if you no longer need that, detach it, or \
             delete it with its data; {RETRIES}"
        )),
        Step::CorrectCredentials => {
            Fix.says(format!("correct the credentials that the controller uses, or give them the permission that the error names; {RETRIES}"))
        }
        Step::Connect => Fix.says(format!("bring back the server that the error names, or the connection to it; {RETRIES}")),

        Step::RemoveRefusal => Fix.says("remove the cause of the refusal, and ask again if the object stays"),
        Step::CreateNamespace(name) => Fix.runs(
            "create the namespace again; all deletions in it then go on, and workloads that were left in it can start pods",
            Command::kubectl("create namespace").word(name),
        ),
        Step::AskAboutContents(namespace) => {
            Fix.runs("then see whether a deletion in it is still stuck", Command::kubectl("gc stuck").namespace(namespace))
        }
        Step::CorrectUpdateError => Fix.says("ask again; if the error stays, remove its cause before any other step"),
        Step::Obey => Fix.says("do what the refusal asks for"),
        Step::AwaitRetry => Fix.says("once the deletion is allowed, wait: gc-daemon tries again, usually within 17 minutes"),
        Step::DeleteChanging(object, policy) => on("delete it yourself; kubectl does not mind the changes", delete_with(*policy), object),
        Step::Exempt { configuration, is_own: true } => on(
            "keep the webhook from checking this object, for example with an objectSelector, until the object is gone",
            "edit",
            configuration,
        ),
        Step::Exempt { configuration, is_own: false } => on(
            "or, only if you accept what the webhook prevents, which can be a loss of data, keep it from checking that \
             one object, for example with an objectSelector",
            "edit",
            configuration,
        ),
        Step::Exclude { binding, object, rules } => Fix.runs(
            format!(
                "if the policy need not protect {}, exclude that name, which holds in all namespaces; remove this \
                 rule afterwards",
                view.name(object)
            ),
            Command::kubectl("patch validatingadmissionpolicybinding")
                .word(binding)
                .merge_patch(&json!({"spec": {"matchResources": {"excludeResourceRules": rules}}}).to_string()),
        ),
        Step::EditBinding(binding) => Fix.runs(
            "if the policy need not protect the object that it refuses, exclude that one object; without the whole \
             policy, all deletions that it holds back would finish",
            Command::kubectl("edit validatingadmissionpolicybinding").word(binding),
        ),
        Step::AskAboutProtected(None) => Fix.says(format!("the controller wants to delete an object with the label {PROTECTION_LABEL}=true; ask why about that object")),
        Step::AskAboutProtected(Some(object)) => Fix.runs(
            "the controller wants to delete a protected object, and does so when its label is removed; to see what is lost then",
            command::on("gc preview delete", object),
        ),
        Step::EditObject { object, is_second: false } => on("correct the fields that the reason names", "edit", object),
        Step::EditObject { object, is_second: true } => on("or, if the reason is about a value that you can correct, do that", "edit", object),
        Step::StopMutating { webhook, configuration, is_second } => on(
            &format!("{}if the webhook {webhook} changes these fields, remove UPDATE from its rules", only(*is_second, "or, ")),
            "edit",
            configuration,
        ),
        Step::FindWebhook => Fix.runs(
            "repair the program behind the webhook; if it was uninstalled, delete its configuration, which is one of these",
            Command::kubectl("get validatingwebhookconfigurations,mutatingwebhookconfigurations"),
        ),
        Step::FindDenyingWebhook(name) => Fix.runs(
            format!("ask whoever runs the webhook {name} to allow the request; its configuration is one of these"),
            Command::kubectl("get validatingwebhookconfigurations,mutatingwebhookconfigurations"),
        ),
        Step::CheckWebhook(configuration) => on(
            "check the webhook's certificate and caBundle, and that the API server can reach its port",
            "describe",
            configuration,
        ),
        Step::DeleteWebhooks { configurations, is_gone } => {
            let when = if *is_gone { "if it was uninstalled on purpose" } else { "if you no longer need the webhook" };
            let text = format!("{when}, delete its configuration; nothing checks or changes these objects any more then");
            Fix.runs(text, command::on_each("delete", configurations))
        }
        Step::RepairApi(name) => Fix.runs(
            "repair the program that serves the API, or the API server's connection to it",
            Command::kubectl("describe apiservice").word(name),
        ),
        Step::DeleteApi(name) => Fix.runs(
            "if it was uninstalled on purpose, remove the API; whatever uses it stops working",
            Command::kubectl("delete apiservice").word(name),
        ),
        Step::RepairConversion => Fix.says("repair the program that converts them, or the caBundle in the definition"),
        Step::EndConversion(resource) => Fix.runs(
            "only if all objects of this kind in the cluster should go, turn the conversion off; a change can then lose \
             fields that differ between versions",
            Command::kubectl("patch customresourcedefinition")
                .word(resource)
                .merge_patch(&json!({"spec": {"conversion": {"strategy": "None", "webhook": null}}}).to_string()),
        ),

        Step::StopOwner { owner, .. } => Fix.runs(
            format!("stop {}, whose pods come back if you delete them", view.name(owner)),
            command::on("scale", owner).word("--replicas=0"),
        ),
        Step::ChangeOwner { owner, user } => {
            on(&format!("change or delete {}, which would create {} again", view.name(owner), view.name(user)), "describe", owner)
        }
        Step::DeleteUsers { users, have_stopped } => {
            let text = match have_stopped {
                true => "delete the finished pods, which still count as users; their logs go with them",
                false => "if you no longer need what uses it, delete that",
            };
            // `kubectl gc delete` shows what goes with an object, and asks first.
            Fix.runs(text, command::on_each(if users.iter().all(|it| it.is("", "Pod")) { "delete" } else { "gc delete" }, users))
        }
        Step::LetOwnerGo(owner) => on("let the owner go first; its dependents are then deleted for good, also those that are still at work", "delete --cascade=background", owner),
        Step::LetOwnerGoUnfinished(owner) => on("or, if the Job need not finish, let the owner go, which deletes the Job", "delete --cascade=background", owner),
        Step::LetRecordedOwnerGo(owner) => on("or let the owner go; gc-daemon keeps what it could not release, but the built-in garbage collector would delete that", "delete --cascade=background", owner),
        Step::StopWaiting(owner) => on("or let the object go before any dependents", "delete --cascade=background", owner),
        Step::DeletePodWhenDone(pod) => on("once its work is done, delete the pod; the claim then goes too", "delete", pod),
        Step::LetPodGo(pod) => on("let the pod go first", "delete --cascade=background", pod),
        Step::RepairTask(task) => on("remove the cause of its failure", "describe", task),
        Step::DeleteJob(job) => on("then delete the Job, so that the next attempt can create it again", "delete", job),
        Step::SkipHooks { namespace, release } => Fix.runs(
            "or skip the hooks; what they would clean up stays",
            Command::helm("uninstall --no-hooks").word(release).namespace(namespace),
        ),

        Step::ReadKubeletLog { pod, node } if node.is_empty() => on("look at its events", "describe", pod),
        Step::ReadKubeletLog { pod, node } => on(
            &format!("look for the pod in the log of the kubelet and of the container runtime on {node}, and at its events"),
            "describe",
            pod,
        ),
        Step::FreeMount { node, uid } => Fix.says(format!(
            "on {node}, journalctl -u kubelet | grep {} shows why; for \"target is busy\", end the process or the \
             mount that uses the volume's directory, and allow two minutes for the next attempt",
            shell_word(uid)
        )),
        Step::CheckPreStop { pod, container } => Fix.runs(
            "the hook may hang; to see what it runs",
            command::on("get", pod).word("-o").word(&format!("jsonpath={{.spec.containers[?(@.name=={INNER_QUOTE}{container}{INNER_QUOTE})].lifecycle.preStop}}")),
        ),
        Step::EndPreStop { pod, container } => Fix.runs(
            "or kill the hook's process, on the node or in this shell, since a shorter grace period does not end it; the \
             program then stops, and loses what the hook has not handed over or saved",
            command::on("exec -it", pod).word("-c").word(container).running("sh"),
        ),
        Step::KillContainers(node) => Fix.says(format!(
            "or kill its containers on {node}, for example with crictl stop; they lose what they have not saved"
        )),
        Step::Force { pod, has_finalizers, containers } => {
            let force = command::on("delete --force --grace-period=0", pod);
            let text = match containers {
                Containers::Stopped => "or force the deletion",
                Containers::Running => "or, only if its containers may keep running for now, remove just the object",
                Containers::Unknown => "or, if you are sure that its containers no longer run, force the deletion",
            };
            // kubectl would wait for the finalizers, which forcing does not remove.
            Fix.runs(text, if *has_finalizers { force.word("--wait=false") } else { force })
        }
        Step::CheckNodeCleanUp => Fix.says("kube-controller-manager cleans up after a deleted node within minutes; check that it runs"),
        Step::BringNodeBack(node) => Fix.runs("bring the node back, or start its kubelet", Command::kubectl("describe node").word(node)),
        Step::TaintNode(node) => Fix.runs(
            "or, only if the machine is switched off, let Kubernetes remove all its pods and detach their volumes",
            Command::kubectl("taint node").word(node).word("node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"),
        ),
        Step::Detach(attachment) => on("or, if the machine no longer exists, let the driver detach the volume", "delete", attachment),
        Step::DeleteAttachment(attachment) => on("if no pod there needs the volume, delete the attachment", "delete", attachment),
        Step::FindMounts(node) => Fix.runs(
            "the attachment goes when no pod on that node needs the volume any more",
            Command::kubectl("get pods -A").word(&format!("--field-selector=spec.nodeName={node}")),
        ),
        Step::RepairBudgetPods(pod, namespace) => Fix.runs(
            "wait for the other pods of the budget, or repair those that are not ready",
            pod.as_ref().map_or_else(|| Command::kubectl("get pods").namespace(namespace), |it| command::on("describe", it)),
        ),
        Step::AddReplica(owner, replicas) => Fix.runs(
            "add a replica, so that one can be evicted",
            command::on("scale", owner).word(&format!("--replicas={replicas}")),
        ),
        Step::RelaxBudget { budget, is_second } => {
            on(&format!("{}if its application may be interrupted, relax the budget", only(*is_second, "or, ")), "edit", budget)
        }
        Step::AllowEviction(pods, key) => Fix.runs(
            "wait until it has finished; if it may be interrupted, remove the annotation",
            command::on_each("annotate", pods).word(&format!("{key}-")),
        ),

        Step::Unprotect { labelled, is_volume } => Fix.runs(
            format!("only if {} should really be deleted, remove the label", if *is_volume { "the claim" } else { "it" }),
            command::on_each("label", labelled).word(&format!("{PROTECTION_LABEL}-")),
        ),
        Step::ProtectVolume(volume) => Fix.runs(
            "the label of a claim does not cover its volume; label that too",
            command::on("label --overwrite", volume).word(&format!("{PROTECTION_LABEL}=true")),
        ),
        Step::Disown { object, owner_uid } => Fix.runs(
            "or, to keep it when its owner goes, remove the reference to that owner",
            command::on("gc release", object).word("--owner").word(owner_uid),
        ),
        Step::ReachDaemon => Fix.says(
            "these commands need access to gc-daemon's Lease, so you may have to ask an administrator; if the Lease is \
             full, confirm can need --daemon with the address of gc-daemon",
        ),
        Step::KeepHeld(hold) => Fix.runs("if the deletion is a mistake, keep the objects", decide("gc held keep", hold)),
        Step::ConfirmHeld(hold, _) => Fix.runs("if it is intended, confirm it", decide("gc held confirm", hold)),
        Step::RecreateWithoutOwner => Fix.says(
            "create it again without this owner reference, or in the namespace of its owner; if a controller adds the \
             reference, it has to use a label and a finalizer instead",
        ),
        Step::InstallOrDelete(object) => on(
            "install the definition of this kind again, or delete the object yourself if you no longer need it",
            "gc delete",
            object,
        ),
        Step::CorrectReference { object, index, uid, meant } => {
            let step = |op, key, value| json!({"op": op, "path": format!("/metadata/ownerReferences/{index}/{key}"), "value": value});
            let patch = json!([step("test", "uid", uid), step("replace", "apiVersion", &meant.api_version), step("replace", "kind", &meant.kind)]);
            Fix.runs(
                "correct the reference, also in the manifest or program that has written it",
                command::on("patch", object).word("--type=json").word("-p").word(&patch.to_string()),
            )
        }
        Step::ReleaseClaim { claim, pod } => Fix.runs(
            "to start the pods with their data, release the claims",
            command::on("gc release", claim).word("--owner").word(&format!("pod/{pod}")),
        ),
        Step::ConfirmClaims(hold, _) => Fix.runs("or, to start them without their data, confirm the hold", decide("gc held confirm", hold)),
        Step::Wake { set, version, after_deletion: false } => {
            Fix.runs("make the controller look again, which restarts no pod", wake(set, version))
        }
        Step::Wake { set, version, after_deletion: true } => Fix.runs(
            "or, to start them without their data, let the claims be deleted; when they are gone, make the controller look again",
            wake(set, version),
        ),

        Step::Release { objects, finalizer, resort: it, is_partial } => Fix.runs(
            format!("{}{}", resort(*it), only(*is_partial, "; ask again for the other objects")),
            command::on_each("gc release", objects).word("--finalizer").word(finalizer),
        ),
        Step::ReleaseOtherFirst(other) => Fix.says(format!("keep this finalizer; the controller waits for the removal of {other}")),
        Step::Finalize => Fix.says("or, if you are sure that it is empty, remove the finalizer through the subresource finalize"),
        Step::WaitForSpecFinalizer => Fix.says("let that program finish"),
        Step::KeepSpecFinalizer => {
            Fix.says("keep this finalizer until a complete list shows that the namespace is empty; then ask again, as a user who may list everything")
        }
        Step::FinalizeEmpty { namespace, version, others, is_ignored } => {
            let when = only(!is_ignored, "or, if that program is gone for good, ");
            Fix.runs(format!("{when}remove the finalizer; the namespace is empty"), command::finalize(namespace, version, others))
        }
        Step::RehearseDeletion(pod) => Fix.runs(
            "see whether a webhook refuses the deletion, and if so, exempt the pod from it; this dry run changes nothing",
            command::on("delete --dry-run=server --force --grace-period=0", pod),
        ),
    }]
}

fn decide(words: &'static str, HoldName { key, lease: (namespace, name) }: &HoldName) -> Command {
    let flags = [("namespace", namespace), ("lease", name)].into_iter().filter(|(_, it)| !it.is_empty());
    flags.fold(Command::kubectl(words).word(key), |command, (flag, it)| {
        command.word(&format!("--daemon-{flag}={it}"))
    })
}

fn delete_with(policy: Propagation) -> &'static str {
    match policy {
        Propagation::Background => "delete",
        Propagation::Foreground => "delete --cascade=foreground",
        Propagation::Orphan => "delete --cascade=orphan",
    }
}

fn resort(resort: Resort) -> &'static str {
    match resort {
        Resort::Only => "clean up by hand, and remove the finalizer",
        Resort::Otherwise => "or clean up by hand, and remove the finalizer",
        Resort::GoneForGood => "or, if it is gone for good, clean up by hand and remove the finalizer",
        Resort::NeverServed => "or, if it has never served this object, remove the finalizer",
        Resort::NotWanted => {
            "or, if you no longer want the controller, clean up by hand and remove the finalizer"
        }
        Resort::Incorrigible => "if the error cannot be corrected, clean up by hand and remove the finalizer",
        Resort::AlreadyDeleted => {
            "or, if what the controller looks for is gone for good, clean up the rest by hand and remove the finalizer"
        }
        Resort::NoLongerUsed => "or, if its version no longer uses this finalizer, remove the finalizer",
        Resort::Stalled => "or, if it will never finish, clean up by hand and remove the finalizer",
        Resort::SkipTask => "if what it waits for cannot succeed, clean up by hand and remove the finalizer",
        Resort::KeepUsers => "to keep what it waits for instead, clean up by hand and remove the finalizer",
        Resort::Stale => {
            "remove only this finalizer; the controller then cleans up, which can destroy what it has created"
        }
        Resort::OwnPod => {
            "this is the controller's own pod, and no new one can remove its finalizer; remove it by hand"
        }
        Resort::Retained => "remove the finalizer; the disk stays, as the policy asks",
        Resort::Unused => "or, since nothing uses it, remove the finalizer",
    }
}

fn program(program: Program) -> &'static str {
    match program {
        Program::Webhook => "the program behind the webhook",
        Program::Api => "the program that serves the API",
        Program::Conversion => "the program that converts them",
        Program::Peer => "the program behind this Service",
    }
}

fn permit(access: &Access, serves_others: bool, is_closed: bool) -> Row {
    let text = match (is_closed, serves_others) {
        (true, _) => {
            "give the controller its role with a ClusterRoleBinding, because nothing can be created in a namespace that is \
             being deleted; this then says yes"
        }
        (false, true) => &format!("let it serve {} too, until this says yes", access.namespace),
        (false, false) => "apply the controller's roles and bindings again, until this says yes",
    };
    Fix.runs(text, can_i(access))
}

fn can_i(Access { user, verb, resource, namespace }: &Access) -> Command {
    Command::kubectl("auth can-i")
        .word(verb)
        .word(resource)
        .namespace(namespace)
        .word(&format!("--as={user}"))
}

fn grant(
    Access { user, verb, resource, namespace }: &Access,
    object: Option<&str>,
    is_closed: bool,
) -> Vec<Row> {
    let account = user.trim_start_matches("system:serviceaccount:");
    // A cache needs all three.
    let verbs = if ["list", "watch"].contains(&verb.as_str()) { "get,list,watch" } else { verb };
    let parts = [account.rsplit(':').next(), Some(verb), Some(object.unwrap_or(resource))];
    let name = parts.into_iter().flatten().collect::<Vec<_>>().join("-").replace('/', "-");
    let (place, [role, binding, flag], namespace) = match namespace.as_str() {
        _ if is_closed => (
            format!(
                " in all namespaces, because no role can be created in {namespace}; delete both objects afterwards"
            ),
            ["create clusterrole", "create clusterrolebinding", "clusterrole"],
            "",
        ),
        "" => (
            " in the whole cluster".into(),
            ["create clusterrole", "create clusterrolebinding", "clusterrole"],
            "",
        ),
        namespace => (format!(" in {namespace}"), ["create role", "create rolebinding", "role"], namespace),
    };
    let loss =
        only(verb.starts_with("delete"), "; it then deletes what the error names, with any data in it");
    let text = format!(
        "grant the service account {account} the permission to {verb} {resource}{}{place}{loss}",
        object.map(|it| format!(" {it:?}")).unwrap_or_default()
    );
    let create = |words: &'static str| Command::kubectl(words).word(&name).namespace(namespace);
    let role = create(role).word(&format!("--verb={verbs}")).word(&format!("--resource={resource}"));
    vec![
        Fix.runs(
            &text,
            object.into_iter().fold(role, |role, it| role.word(&format!("--resource-name={it}"))),
        ),
        Fix.runs(
            &text,
            create(binding).word(&format!("--{flag}={name}")).word(&format!("--serviceaccount={account}")),
        ),
    ]
}

pub(super) fn unpause(Pause { on, mark, .. }: &Pause) -> Command {
    match mark {
        Mark::Annotation(key, _) => command::on("annotate", on).word(&format!("{key}-")),
        Mark::Label(key, _) => command::on("label", on).word(&format!("{key}-")),
        Mark::Field(field) => {
            command::on("patch", on).merge_patch(&json!({"spec": {*field: false}}).to_string())
        }
    }
}

fn wake(object: &ObjectId, version: &str) -> Command {
    command::on("annotate --overwrite", object).word(&format!("{WAKE_ANNOTATION}={version}"))
}
