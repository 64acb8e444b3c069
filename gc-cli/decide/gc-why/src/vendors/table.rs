//! The products, and their habits.

use super::habit::Habit::*;
use super::habit::{Drain, Habit, Host, Source, Users};

const fn kept(
    kind: &'static str,
    finalizer: &'static str,
    resource: &'static str,
    path: &'static str,
) -> Habit {
    KeptForUsers(Users { kind, finalizer, resource, path })
}

const fn deployed(key: &'static str, noun: &'static str, condition: &'static str) -> Habit {
    DeployedBy(Source { key, noun, condition })
}

#[rustfmt::skip]
pub(super) static VENDORS: &[(&str, &[Habit])] = &[
    ("Argo CD", &[
        Deployer { manager: "argocd-controller", own: None },
        OtherOperation("operationState"),
        Parts("status.resources"),
        Remote { path: "spec.destination.server", local: &["https://kubernetes.default.svc"] },
        Remote { path: "spec.destination.name", local: &["in-cluster"] },
        kept("AppProject", "argocd", "applications.argoproj.io", "spec.project"),
        HookAnnotation("argocd.argoproj.io/hook"),
        RunsHooks { finalizer: "delete-finalizer.argocd", namespace: "spec.destination.namespace" },
        deployed("argocd.argoproj.io/tracking-id", "Argo CD Application", "heals itself"),
        deployed("argocd.argoproj.io/instance", "Argo CD Application", "heals itself"),
    ]),
    ("CloudNativePG", &[RunsIn(Host {
        finalizer: "cnpg.io/delete",
        kind: "Cluster",
        path: "spec.cluster.name",
        selector: "cnpg.io/instanceRole=primary,cnpg.io/cluster=",
        container: "postgres",
        stops: &[("cnpg.io/hibernation", "off"), ("cnpg.io/fencedInstances", "[]")],
    })]),
    ("Cluster API", &[
        PausedWith { label: "cluster.x-k8s.io/cluster-name", resource: "clusters.cluster.x-k8s.io" },
        Parts("spec.infrastructureRef"),
        Parts("spec.controlPlaneRef"),
        Parts("spec.bootstrap.configRef"),
        Machine { kind: "Machine", path: "status.nodeRef.name", label: "node" },
    ]),
    ("Crossplane", &[
        NamedAfterInstaller("crossplane.io"),
        Parts("spec.resourceRef"),
        Parts("spec.resourceRefs"),
        Parts("spec.crossplane.resourceRefs"),
        kept("ProviderConfig", "in-use.", "providerconfigusages.", "providerConfigRef.name"),
        Proxy("Usage"),
    ]),
    ("Elastic", &[Pause { domain: "elastic.co", name: "managed", value: "false" }]),
    ("External Secrets", &[
        kept("SecretStore", "secretstore.", "pushsecrets.external-secrets.io", "spec.secretStoreRefs"),
    ]),
    ("Fleet", &[Deployer { manager: "fleetagent", own: None }]),
    ("Flux", &[
        Deployer { manager: "kustomize-controller", own: Some("fluxcd.io") },
        Deployer { manager: "helm-controller", own: Some("fluxcd.io") },
        IgnoresPause("fluxcd.io"),
        ReleaseNamespaceLabel("helm.toolkit.fluxcd.io/namespace"),
        Remote { path: "spec.kubeConfig.secretRef.name", local: &[] },
        deployed("kustomize.toolkit.fluxcd.io/name", "Flux Kustomization", "is not suspended"),
        deployed("helm.toolkit.fluxcd.io/name", "HelmRelease", "is upgraded or corrects drift"),
    ]),
    ("Gardener", &[Parts("status.managedResources")]),
    ("Helm", &[Tool("helm"), HookAnnotation("helm.sh/hook")]),
    ("Karpenter", &[
        kept("NodeClass", "/termination", "nodeclaims.karpenter.sh", "spec.nodeClassRef.name"),
        Machine { kind: "NodeClaim", path: "status.nodeName", label: "" },
        Drains(Drain {
            finalizer: "karpenter.sh/termination",
            exemptions: &["karpenter.sh/do-not-disrupt", "karpenter.sh/do-not-evict"],
            deadline: "karpenter.sh/nodeclaim-termination-timestamp",
        }),
    ]),
    ("KEDA", &[IgnoresPause("keda.sh")]),
    ("Kopf", &[
        Library("kopf"),
        SharedFinalizer("kopf."),
        WatchesByFlag("kopf"),
        Progress("kopf.progress"),
    ]),
    ("Kubernetes and its projects", &[
        Tool("before-first-apply"),
        Part {
            path: "status.boundVolumeSnapshotContentName",
            api_version: "snapshot.storage.k8s.io/v1",
            kind: "VolumeSnapshotContent",
        },
        kept("PersistentVolume", "external-attacher/", "volumeattachments.storage.k8s.io", "spec.source.persistentVolumeName"),
        kept("PersistentVolumeClaim", "as-source-protection", "volumesnapshots.snapshot.storage.k8s.io", "spec.source.persistentVolumeClaimName"),
        kept("VolumeSnapshot", "as-source-protection", "persistentvolumeclaims", "spec.dataSource.name"),
        kept("VolumeAttributesClass", "vac-protection", "persistentvolumeclaims", "spec.volumeAttributesClassName"),
        kept("GatewayClass", "gateway-exists", "gateways.gateway.networking.k8s.io", "spec.gatewayClassName"),
    ]),
    ("OpenShift and OLM", &[
        Tool("oc"),
        NamespaceAnnotation("olm.targetNamespaces"),
        Parts("status.relatedObjects"),
        InstalledBy {
            group: "operators.coreos.com",
            kind: "ClusterServiceVersion",
            resource: "subscriptions.operators.coreos.com",
            path: "status.currentCSV",
        },
    ]),
    ("Strimzi", &[NamespaceVariable("STRIMZI_NAMESPACE")]),
    ("Other tools", &[
        Tool("terraform"), Tool("hashicorp"), Tool("pulumi-kubernetes"), Tool("kapp"), Tool("k9s"), Tool("mozilla"),
    ]),
    ("Client libraries", &[
        Library("go-http-client"), Library("openapi-generator"), Library("okhttp"), Library("node-fetch"),
        Library("fabric8"), Library("python"), Library("ansible-operator"), Library("helm-operator"),
    ]),
];
