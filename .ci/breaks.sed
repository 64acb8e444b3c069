# The deliberate breaks since the released commit, as extended regular expressions. .ci/released-examples applies them
# to the old examples. Each does exactly what its upgrade step in CHANGELOG.md says, and quotes that step.

# `gc_core::explain::Inventory` is now `gc_inventory::Inventory`.
s/\bgc_core::explain::Inventory\b/gc_inventory::Inventory/g
# `gc_core::journal` is now `gc_journal::journal`.
s/\bgc_core::journal\b/gc_journal::journal/g
# `gc_core::api::WatchEvent` is now `gc_core::WatchEvent`, and so are `Discovery`, `MetaBatch` and `MetaRef`.
s/\bgc_core::api\b/gc_core/g
# `gc-daemon/contrib/gctest` is now `gc-daemon.invalid/gctest`.
s|"gc-daemon/contrib/gctest|"gc-daemon.invalid/gctest|g
# Write `matches!(drain, Drain::Complete { .. })` instead of comparing with `Drain::Complete`.
s/\bassert_eq!\((\w+), Drain::Complete\)/assert!(matches!(\1, Drain::Complete { .. }))/g
