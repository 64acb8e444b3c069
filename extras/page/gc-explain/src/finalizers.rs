//! Well-known finalizers: which controller removes them, and the consequences of removing them by hand.

use gc_loss::{FINALIZERS, Rule, matches};

/// What is known about a finalizer. The texts are sentence fragments without a full stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownFinalizer {
    /// The name, in which `*` matches any text.
    pub pattern: &'static str,
    /// The controller that removes the finalizer when its work is done.
    pub controller: &'static str,
    /// How to find out whether the controller runs.
    pub found_by: FoundBy,
    /// The consequences of removing the finalizer by hand.
    pub loss: &'static str,
    /// What to look at or do if the controller cannot finish.
    pub fix: &'static str,
    /// True if this entry is based on the controller's code or documentation, false if only on the finalizer's name.
    pub is_certain: bool,
}

/// How to find out whether a controller runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FoundBy {
    /// The controller runs inside the API server.
    ApiServer,
    /// The controller holds one of these Leases: a comma-separated list of `NAMESPACE/NAME`.
    Leases(&'static str),
    /// The names of the controller's pods, or of its Lease, contain one of these comma-separated words.
    Pods(&'static str),
    /// There is no reliable way to detect the controller.
    Nothing,
}

impl KnownFinalizer {
    /// Looks up a finalizer. An exact name takes precedence over patterns, and a longer pattern over a shorter one.
    ///
    /// ```
    /// use gc_explain::KnownFinalizer;
    /// let found = KnownFinalizer::find("external-attacher/ebs-csi-aws-com");
    /// assert_eq!(found.map(|it| it.pattern), Some("external-attacher/*"));
    /// ```
    pub fn find(name: &str) -> Option<KnownFinalizer> {
        FinalizerEntry::best(name, |it| it.group.is_empty()).map(|it| it.known)
    }
}

/// A row of gc-loss's table: a [`KnownFinalizer`], what its controller destroys, and the names of that controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FinalizerEntry {
    /// The controller, the consequences of removing the finalizer by hand, and advice.
    pub known: KnownFinalizer,
    /// What the controller destroys when the finalizer does run, such as "the resources that the Application deployed".
    /// Empty if it destroys nothing that a user would miss.
    pub destroys: &'static str,
    /// The API group, or `Kind.group`, to which the row is limited. Empty for a general row.
    group: &'static str,
    workloads: &'static str,
    leases: &'static str,
    may_run_outside: bool,
    runs_beside: bool,
}

impl FinalizerEntry {
    /// Looks up a finalizer of an object of the API group `group`. A row for that group wins over a general row.
    pub fn find(finalizer: &str, group: &str) -> Option<FinalizerEntry> {
        let entry = FinalizerEntry::best(finalizer, |it| it.group.is_empty() || it.group == group)?;
        Some(entry.with_destroys(finalizer, "", group))
    }

    /// Like [`FinalizerEntry::find`], but a row for this kind wins, where one finalizer has several meanings.
    pub fn find_for_kind(finalizer: &str, kind: &str, group: &str) -> Option<FinalizerEntry> {
        let of_kind = FinalizerEntry::best(finalizer, |it| it.group.split_once('.') == Some((kind, group)));
        let entry = of_kind.or_else(|| FinalizerEntry::find(finalizer, group))?;
        Some(entry.with_destroys(finalizer, kind, group))
    }

    /// The part of the advice that begins with "check". It presumes nothing about the object, unlike the part before
    /// it, which may point to a condition or to users that the object does not have.
    ///
    /// ```
    /// use gc_explain::FinalizerEntry;
    ///
    /// let check = |finalizer| FinalizerEntry::find(finalizer, "")?.check();
    /// assert_eq!(check("finalizer.keda.sh"), Some("check that KEDA's webhook answers"));
    /// assert_eq!(check("gateway-exists-finalizer.gateway.networking.k8s.io"), None);
    /// ```
    pub fn check(&self) -> Option<&'static str> {
        self.known.fix.get(self.known.fix.find("check ")?..)
    }

    /// Whether a Deployment, StatefulSet or DaemonSet with this name is the controller.
    pub fn is_workload(&self, name: &str) -> bool {
        self.workloads().any(|pattern| matches(pattern, name))
    }

    /// The names of the controller's workload, the most usual first. `*` matches any text, such as a Helm release.
    pub fn workloads(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.workloads.split_terminator(',')
    }

    /// Whether this is the Lease of the controller's leader election.
    pub fn is_lease(&self, namespace: &str, name: &str) -> bool {
        self.leases().any(|pattern| match pattern.split_once('/') {
            Some((namespaces, names)) => matches(namespaces, namespace) && matches(names, name),
            None => matches(pattern, name),
        })
    }

    /// The names of the controller's Lease, as `NAME` or `NAMESPACE/NAME`. `*` matches any text.
    pub fn leases(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.leases.split_terminator(',')
    }

    /// True if the controller often runs where a user cannot see its pods, so that a missing workload proves nothing.
    pub fn may_run_outside(&self) -> bool {
        self.may_run_outside
    }

    /// True if the controller can run only in the namespace of its objects.
    pub fn runs_beside(&self) -> bool {
        self.runs_beside
    }

    fn best(finalizer: &str, applies: impl Fn(&FinalizerEntry) -> bool) -> Option<FinalizerEntry> {
        // A diagnosis of many objects does this thousands of times, so only the matching rows are parsed.
        let rows = FinalizerEntry::rows()
            .filter(|row| row.split_once('\t').is_some_and(|(pattern, _)| matches(pattern, finalizer)));
        rows.filter_map(FinalizerEntry::parse)
            .filter(applies)
            .max_by_key(|it| (!it.group.is_empty(), it.known.pattern == finalizer, it.known.pattern.len()))
    }

    fn with_destroys(self, finalizer: &str, kind: &str, group: &str) -> FinalizerEntry {
        let destroys = Rule::of_finalizer(finalizer, kind, group).map_or("", |rule| rule.destroys);
        FinalizerEntry { destroys, ..self }
    }

    fn rows() -> impl Iterator<Item = &'static str> {
        FINALIZERS.lines().skip(1)
    }

    fn parse(line: &'static str) -> Option<FinalizerEntry> {
        let mut columns = line.split('\t');
        let [pattern, group, _class, _destroys, _unless, _keep, _checked] =
            core::array::from_fn(|_| columns.next());
        let [controller, found_by, workloads, leases, runs, loss, fix, certainty] =
            core::array::from_fn(|_| columns.next());
        let found_by = match found_by?.split_once(' ') {
            Some(("lease", names)) => FoundBy::Leases(names),
            Some(("pod", names)) => FoundBy::Pods(names),
            Some(("API", _)) => FoundBy::ApiServer,
            _ => FoundBy::Nothing,
        };
        Some(FinalizerEntry {
            known: KnownFinalizer {
                pattern: pattern?,
                controller: controller?,
                found_by,
                loss: loss?,
                fix: fix?,
                is_certain: certainty? == "known",
            },
            destroys: "",
            group: group?,
            workloads: workloads?,
            leases: leases?,
            may_run_outside: runs? == "outside",
            runs_beside: runs? == "beside",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn x1_finalizers_are_found_by_name_and_pattern() {
        let found = |name| KnownFinalizer::find(name).map(|it| it.pattern);
        assert_eq!(found("foregroundDeletion"), Some("foregroundDeletion"));
        assert_eq!(found("controller.cattle.io/namespace-auth"), Some("controller.cattle.io/namespace-auth"));
        assert_eq!(found("controller.cattle.io/other"), Some("controller.cattle.io/*"));
        assert_eq!(found("finalizers.s3.services.k8s.aws/Bucket"), Some("finalizers.*.services.k8s.aws/*"));
        assert_eq!(found("cephfilesystem.ceph.rook.io"), Some("*.ceph.rook.io"));
        assert_eq!(found("percona.com/delete-mysql-pvc"), Some("percona.com/delete-*"));
        assert_eq!(found("ceph.rook.io.example.com"), None);
        assert_eq!(found("kubernetes.io"), None);
    }

    #[test]
    fn x1_known_finalizers_have_all_columns() {
        let with_controller = || FINALIZERS.lines().filter(|line| 7 < line.split('\t').count());
        for line in with_controller() {
            let columns: Vec<&str> = line.split('\t').collect();
            assert_eq!(columns.len(), 15, "{line}");
            assert!([0, 7, 11, 12, 13, 14].iter().all(|&i| !columns[i].is_empty()), "{line}");
            assert!(["runs", "beside", "inside", "outside"].contains(&columns[11]), "{line}");
            assert!(["certainty", "known", "probably"].contains(&columns[14]), "{line}");
            assert!(columns.iter().all(|text| !text.ends_with('.') && text.trim() == *text), "{line}");
        }
        let patterns: hashbrown::HashSet<_> = FinalizerEntry::rows()
            .filter_map(FinalizerEntry::parse)
            .map(|it| (it.known.pattern, it.group))
            .collect();
        assert_eq!(patterns.len(), with_controller().count() - 1, "a finalizer is in the table twice");
    }

    #[test]
    fn x1_row_of_the_api_group_wins() {
        let workload =
            |group| FinalizerEntry::find("finalizers.fluxcd.io", group).unwrap().workloads().next();
        assert_eq!(workload("helm.toolkit.fluxcd.io"), Some("helm-controller"));
        assert_eq!(workload("source.toolkit.fluxcd.io"), Some("source-controller"));
        assert_eq!(workload("example.com"), None);
        assert_eq!(KnownFinalizer::find("finalizers.fluxcd.io").unwrap().controller, "Flux");
        assert_eq!(FinalizerEntry::find("delete-backup", "example.com"), None);
    }

    #[test]
    fn x1_siblings_are_not_the_controller() {
        for (finalizer, controller, sibling) in [
            ("acme.cert-manager.io/finalizer", "infra-cert-manager", "infra-cert-manager-cainjector"),
            ("finalizer.keda.sh", "keda-operator", "keda-operator-metrics-apiserver"),
            ("pushsecret.externalsecrets.io/finalizer", "external-secrets", "external-secrets-webhook"),
            ("composite.apiextensions.crossplane.io", "crossplane", "crossplane-rbac-manager"),
            (
                "resources-finalizer.argocd.argoproj.io",
                "argocd-application-controller",
                "argocd-applicationset-controller",
            ),
            ("controller.cattle.io/node-controller", "rancher", "rancher-webhook"),
        ] {
            let entry = FinalizerEntry::find(finalizer, "").unwrap();
            assert!(entry.is_workload(controller), "{controller}");
            assert!(!entry.is_workload(sibling), "{sibling}");
        }
    }

    #[test]
    fn x1_lease_pattern_may_name_a_namespace() {
        let entry = FinalizerEntry::find("kubernetes.io/pvc-protection", "").unwrap();
        assert!(entry.is_lease("kube-system", "kube-controller-manager"));
        assert!(!entry.is_lease("tenant-1", "kube-controller-manager"));
        let entry = FinalizerEntry::find("acme.cert-manager.io/finalizer", "").unwrap();
        assert!(entry.is_lease("any", "cert-manager-controller"));
        assert!(!entry.is_lease("any", "cert-manager-cainjector-leader-election"));
    }

    #[test]
    fn x1_advice_holds_for_a_running_controller() {
        for KnownFinalizer { pattern, fix, .. } in
            FinalizerEntry::rows().filter_map(FinalizerEntry::parse).map(|it| it.known)
        {
            let mut words = fix.split(|it: char| !it.is_alphabetic());
            assert!(
                !words.any(|it| ["start", "restart", "install", "reinstall", "release"].contains(&it)),
                "{pattern}"
            );
        }
    }
}
