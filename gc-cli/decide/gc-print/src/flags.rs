//! The flags that select the cluster, as kubectl and Helm spell them.

use gc_api::shell_word;

/// Writes commands for the user's shell and cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Renderer {
    plugin: String,
    flags: String,
}

impl Default for Renderer {
    fn default() -> Renderer {
        Renderer::new("kubectl gc")
    }
}

impl Renderer {
    /// `plugin` is how the user calls this plugin, such as `kubectl gc`.
    pub fn new(plugin: &str) -> Renderer {
        Renderer { plugin: plugin.into(), flags: String::new() }
    }

    /// Adds a flag of kubectl that selects the cluster, unless `value` is empty.
    pub fn with_flag(self, name: &str, value: &str) -> Renderer {
        if value.is_empty() {
            return self;
        }
        self.with_quoted_flags(&format!(" --{name}={}", shell_word(value)))
    }

    /// Adds flags in the form of [`Renderer::quoted_flags`].
    pub fn with_quoted_flags(mut self, flags: &str) -> Renderer {
        self.flags += flags;
        self
    }

    /// How the user calls this plugin.
    pub fn plugin(&self) -> &str {
        &self.plugin
    }

    /// The flags of kubectl, each after a space, as the settings of gc-why and gc-restore take them.
    pub fn quoted_flags(&self) -> &str {
        &self.flags
    }

    pub(crate) fn helm_flags(&self) -> String {
        let flags = split_quoted(&self.flags);
        let has_cluster = flags.iter().any(|flag| flag.starts_with("--cluster="));
        let mut words = Vec::new();
        for flag in flags {
            words.push(match flag.split_once('=') {
                // Helm lacks this flag, and would change the cluster of the context. A placeholder fails instead.
                Some(("--cluster", name)) => format!("--kube-context=CONTEXT_OF_CLUSTER_{name}"),
                Some(("--context", _)) if has_cluster => continue,
                Some(("--context", name)) => format!("--kube-context={name}"),
                Some(("--server", url)) => format!("--kube-apiserver={url}"),
                _ => flag.into(),
            });
        }
        words.join(" ")
    }
}

/// Splits at the spaces outside of quotes. The words keep their quotes.
fn split_quoted(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut quote = None;
    let mut letters = text.char_indices();
    while let Some((at, letter)) = letters.next() {
        match (quote, letter) {
            (Some(open), _) if letter == open => quote = None,
            (None, '\'' | '"') => quote = Some(letter),
            (None, '\\') => {
                letters.next();
            }
            (None, ' ') => {
                words.push(&text[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    words.push(&text[start..]);
    words.retain(|word| !word.is_empty());
    words
}
