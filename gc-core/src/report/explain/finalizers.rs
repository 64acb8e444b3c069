//! Well-known finalizers: which controller removes them, and the consequences of removing them by hand.

/// The table of well-known finalizers, one per line. `*` in a name matches any text.
const TABLE: &str = include_str!("finalizers.tsv");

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
    /// Advice on how to unblock the controller.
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
    /// use gc_core::explain::KnownFinalizer;
    /// let found = KnownFinalizer::find("external-attacher/ebs-csi-aws-com");
    /// assert_eq!(found.map(|it| it.pattern), Some("external-attacher/*"));
    /// ```
    pub fn find(name: &str) -> Option<KnownFinalizer> {
        let matching = KnownFinalizer::all().filter(|it| matches(it.pattern, name));
        matching.max_by_key(|it| (it.pattern == name, it.pattern.len()))
    }

    fn all() -> impl Iterator<Item = KnownFinalizer> {
        TABLE.lines().skip(1).filter_map(|line| {
            let mut columns = line.split('\t');
            Some(KnownFinalizer {
                pattern: columns.next()?,
                controller: columns.next()?,
                found_by: match columns.next()?.split_once(' ') {
                    Some(("lease", names)) => FoundBy::Leases(names),
                    Some(("pod", names)) => FoundBy::Pods(names),
                    Some(("API", _)) => FoundBy::ApiServer,
                    _ => FoundBy::Nothing,
                },
                loss: columns.next()?,
                fix: columns.next()?,
                is_certain: columns.next()? == "known",
            })
        })
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(mut name) = name.strip_prefix(first) else { return false };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    for part in middle.split('*') {
        let Some((_, after)) = name.split_once(part) else { return false };
        name = after;
    }
    name.ends_with(last)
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
        assert_eq!(found("cephcluster.ceph.rook.io"), Some("*.ceph.rook.io"));
        assert_eq!(found("percona.com/delete-mysql-pvc"), Some("percona.com/delete-*"));
        assert_eq!(found("ceph.rook.io.example.com"), None);
        assert_eq!(found("kubernetes.io"), None);
    }

    #[test]
    fn x1_known_finalizers_have_all_columns() {
        for line in TABLE.lines() {
            let columns: Vec<&str> = line.split('\t').collect();
            assert_eq!(columns.len(), 6, "{line}");
            assert!(columns.iter().enumerate().all(|(i, text)| i == 2 || !text.is_empty()), "{line}");
            assert!(columns.iter().all(|text| !text.ends_with('.') && text.trim() == *text), "{line}");
        }
        let patterns: hashbrown::HashSet<&str> = KnownFinalizer::all().map(|it| it.pattern).collect();
        assert_eq!(patterns.len(), TABLE.lines().count() - 1, "a finalizer is in the table twice");
    }
}
