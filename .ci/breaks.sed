# The deliberate breaks since the released commit, as extended regular expressions. .ci/released-examples applies them
# to the old examples. Each does exactly what its upgrade step in CHANGELOG.md says, and quotes that step.

# Write `matches!(drain, Drain::Complete { .. })` instead of comparing with `Drain::Complete`.
s/\bassert_eq!\((.+), ((gc_queue::)?Drain::Complete)\)/assert!(matches!(\1, \2 { .. }))/g
# End each literal with `..AddOptions::default()`.
s/\b(AddOptions \{ priority: [^.}]*delay) \}/\1, ..AddOptions::default() }/g
