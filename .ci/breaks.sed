# The deliberate breaks since the released commit, as extended regular expressions. .ci/released-examples applies them
# to the old examples. Each does exactly what its upgrade step in docs/upgrade.md says, and quotes that step.

# `gc_core::recording` is now `gc_replay`.
s/gc_core::recording\b/gc_replay/g
