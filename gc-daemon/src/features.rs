//! The Cargo features, each of which is one optional part, and what a build without it refuses (R15).

/// An optional part of the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Feature {
    Journal,
    Namespaces,
    Page,
    Protection,
    Recording,
    Trash,
    Verdict,
}

impl Feature {
    const ALL: [Feature; 7] = [
        Feature::Journal,
        Feature::Namespaces,
        Feature::Page,
        Feature::Protection,
        Feature::Recording,
        Feature::Trash,
        Feature::Verdict,
    ];

    /// The list of the features that this build lacks. `None` for the full build.
    pub(crate) fn missing_names() -> Option<String> {
        let missing = Feature::ALL.into_iter().filter(|feature| !feature.is_built());
        let names: Vec<&str> = missing.map(Feature::name).collect();
        (!names.is_empty()).then(|| names.join(", "))
    }

    pub(crate) fn is_built(self) -> bool {
        match self {
            Feature::Journal => cfg!(feature = "journal"),
            Feature::Namespaces => cfg!(feature = "namespaces"),
            Feature::Page => cfg!(feature = "page"),
            Feature::Protection => cfg!(feature = "protection"),
            Feature::Recording => cfg!(feature = "recording"),
            Feature::Trash => cfg!(feature = "trash"),
            Feature::Verdict => cfg!(feature = "verdict"),
        }
    }

    /// The name in Cargo.toml.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Feature::Journal => "journal",
            Feature::Namespaces => "namespaces",
            Feature::Page => "page",
            Feature::Protection => "protection",
            Feature::Recording => "recording",
            Feature::Trash => "trash",
            Feature::Verdict => "verdict",
        }
    }

    /// The feature that a flag needs. `flag` is its name without the leading hyphens.
    pub(crate) fn of_flag(flag: &str) -> Option<Feature> {
        match flag {
            "journal-file" => Some(Feature::Journal),
            "concurrent-namespace-syncs" | "namespace-finalize-delay" => Some(Feature::Namespaces),
            "record" => Some(Feature::Recording),
            "dry-run-for" => Some(Feature::Verdict),
            _ if flag.starts_with("trash-") || flag.starts_with("keep-volumes-") => Some(Feature::Trash),
            _ => None,
        }
    }

    /// The feature that serves a page.
    pub(crate) fn of_page(path: &str) -> Option<Feature> {
        match path {
            "/debug/journal" | "/debug/journal/deleted" => Some(Feature::Journal),
            "/debug/trash" => Some(Feature::Trash),
            "/debug/remaining" | "/ui" => Some(Feature::Page),
            _ if path.starts_with("/ui/") => Some(Feature::Page),
            _ => None,
        }
    }

    /// Says that this build lacks the feature, and what to do.
    pub(crate) fn refusal(self) -> String {
        let name = self.name();
        format!(
            "this gc-daemon was built without the feature {name}; use the full build, or build with --features {name}"
        )
    }
}
