//! Reads plain text: messages of controllers, lines of logs, and names.

/// The number of characters of a message that are shown.
const MESSAGE_MAX: usize = 700;

/// Whether `text` has `name` as a whole name, and not as the part of a longer one.
pub(crate) fn names(text: &str, name: &str) -> bool {
    let is_part = |it: char| it.is_ascii_alphanumeric() || it == '-' || it == '_';
    let is_whole = |(at, _): (usize, &str)| {
        !text[..at].ends_with(is_part) && !text[at + name.len()..].starts_with(is_part)
    };
    !name.is_empty() && text.match_indices(name).any(is_whole)
}

/// Whether a message reports a failure, and not progress.
pub(crate) fn is_failure(message: &str) -> bool {
    const FAILURES: [&str; 38] = [
        "error",
        "fail",
        "cannot",
        "can't",
        "can not",
        "could not",
        "couldn't",
        "unable",
        "denied",
        "forbidden",
        "not found",
        "notfound",
        "does not exist",
        "refused",
        "timed out",
        "deadline exceeded",
        "i/o timeout",
        "invalid",
        "unauthorized",
        "not authorized",
        "not empty",
        "notempty",
        "not allowed",
        "not permitted",
        "blocked",
        "violat",
        "exception",
        "no such",
        "will not be deleted",
        "unreachable",
        "missing",
        "panic",
        "no matches for",
        "prevents",
        "preventing",
        "prevented",
        "refusing",
        "not exist",
    ];
    (has_any(message, &FAILURES) || has_phrase(message, "in use")) && !is_conflict(message)
}

/// Like [`is_failure`], without the words that also describe a normal state, such as "not found".
pub(crate) fn is_plain_failure(message: &str) -> bool {
    const FAILURES: [&str; 10] = [
        "error",
        "fail",
        "cannot",
        "can't",
        "can not",
        "could not",
        "couldn't",
        "unable",
        "denied",
        "forbidden",
    ];
    has_any(message, &FAILURES) && !has_any(message, &["skip", "ignor", "already", "assuming", "proceed"])
}

/// A conflict is normal, and the next attempt succeeds.
pub(crate) fn is_conflict(message: &str) -> bool {
    message.contains("the object has been modified")
}

/// Whether a message says that other objects use an object.
pub(crate) fn is_about_users(message: &str) -> bool {
    has_phrase(
        message,
        "in use|used by|being used|still used|still using|usages|referenced|referencing|refers to|references to|dependent*|\
         dependant*|depend on|depends on|blocking deletion|deletion blocked|deletion is blocked",
    )
}

/// Whether a message says that something is left. That can be what the controller itself is deleting.
pub(crate) fn is_about_leftovers(message: &str) -> bool {
    has_phrase(
        message,
        "still exist*|still has|still have|still present|still attached|still contain*|remain*|to be deleted|to be removed|\
         to be gone|to terminate|to be terminated|for deletion of|deletion of all|children|child resource*|are deleted|\
         are removed|deleted first|associated",
    )
}

/// Whether a message has one of `phrases` as whole words, also if it writes them as `InUse` or `IN_USE`. The phrases are
/// in lower case and separated by `|`. `*` at the end of one stands for any ending.
pub(crate) fn has_phrase(message: &str, phrases: &str) -> bool {
    let (mut text, mut last) = (String::from(" "), ' ');
    for letter in message.chars() {
        let is_part = letter.is_alphanumeric() || "-'/".contains(letter);
        if (!is_part || (letter.is_uppercase() && last.is_lowercase())) && !text.ends_with(' ') {
            text.push(' ');
        }
        text.extend(letter.to_lowercase().filter(|_| is_part));
        last = letter;
    }
    text.push(' ');
    phrases.split('|').any(|it| {
        text.contains(&it.strip_suffix('*').map_or_else(|| format!(" {it} "), |it| format!(" {it}")))
    })
}

fn has_any(message: &str, phrases: &[&str]) -> bool {
    const HARMLESS: [&str; 10] = [
        "failover",
        " 0 error",
        " 0 fail",
        "no error",
        "without error",
        "errors: 0",
        "errors=0",
        "failed: 0",
        "failed=0",
        "error\":null",
    ];
    let message = HARMLESS.iter().fold(message.to_lowercase(), |message, it| message.replace(it, " "));
    // A word with a hyphen is the name of something.
    let words = message.split(|it: char| !(it.is_alphanumeric() || "-'/".contains(it)));
    let text = words.filter(|it| !it.is_empty() && !it.contains('-')).collect::<Vec<_>>().join(" ");
    phrases.iter().any(|it| text.contains(it))
}

/// Whether a message says that something is under way. Controllers return such messages as errors to be called again.
pub(crate) fn is_pending(message: &str) -> bool {
    const PENDING: [&str; 10] = [
        "waiting",
        "wait for",
        "in progress",
        "not yet",
        "still exist",
        "still being",
        "being deleted",
        "is deleting",
        "deleting state",
        "deleting' state",
    ];
    let message = message.to_lowercase();
    // The timeout of many clients is "timed out waiting for the condition".
    PENDING.iter().any(|it| message.contains(it)) && !message.contains("timed out waiting")
}

/// A message on one line, without its middle if it is long. The end of a chain of errors has the cause.
pub(crate) fn one_line(message: &str) -> String {
    let line = message.split_whitespace().collect::<Vec<_>>().join(" ");
    let length = line.chars().count();
    if length <= MESSAGE_MAX {
        return line;
    }
    let start: String = line.chars().take(MESSAGE_MAX / 2).collect();
    let end: String = line.chars().skip(length - MESSAGE_MAX / 2).collect();
    format!("{start} … {end}")
}

/// The last two labels of a domain, or three if many projects share these two.
pub(crate) fn organization(domain: &str) -> &str {
    let is_shared = ["k8s.io", "github.com", "github.io"].iter().any(|it| domain.ends_with(it));
    domain.rmatch_indices('.').nth(1 + usize::from(is_shared)).map_or(domain, |(at, _)| &domain[at + 1..])
}

/// The words of a name that tell one product from another: `strimzi` of `kafka.strimzi.io/finalizer`, but not `io`.
pub(crate) fn distinctive(name: &str) -> impl Iterator<Item = String> {
    const COMMON: [&str; 44] = [
        "com",
        "org",
        "net",
        "dev",
        "app",
        "apps",
        "k8s",
        "kube",
        "kubernetes",
        "api",
        "finalizer",
        "finalizers",
        "finalize",
        "controller",
        "controllers",
        "operator",
        "operators",
        "manager",
        "system",
        "cluster",
        "cleanup",
        "delete",
        "deletion",
        "resource",
        "resources",
        "protection",
        "service",
        "services",
        "cloud",
        "core",
        "main",
        "example",
        "github",
        "config",
        "provider",
        "storage",
        "networking",
        "infrastructure",
        "server",
        "agent",
        "leader",
        "election",
        "lock",
        "external",
    ];
    let words = name.split(|it: char| !it.is_ascii_alphanumeric()).map(str::to_lowercase);
    words.filter(|word| 3 <= word.len() && !COMMON.contains(&word.as_str()))
}

/// Whether an object can have this name.
pub(crate) fn is_name(text: &str) -> bool {
    text.len() < 254
        && text.chars().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || "-.".contains(it))
}
