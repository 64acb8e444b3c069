# Converts the output of `cargo tree` into the SBOM of $package, in the format CycloneDX.
# A line looks like `2|ring v0.17.14|Apache-2.0 AND ISC`, where 2 is the depth. Crates of this repository also have a path.
def id: "\(.name)@\(.version)";
def component($type):
  {type: $type, "bom-ref": id, name, version, licenses: [{expression: (.license | gsub(" */ *"; " OR "))}]}
  + if .path then {} else {purl: "pkg:cargo/\(id)"} end;

split("\n\n")[]
| [split("\n")[] | capture("^(?<depth>\\d+)\\|(?<name>\\S+) v(?<version>[^ |]+)(?<path> .*)?\\|(?<license>.*)")]
| select(.[0].name == $package)
| [foreach .[] as $crate ([]; .[:$crate.depth | tonumber] + [$crate | id]; {from: .[-2], to: .[-1]})] as $edges
| {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: {component: (.[0] | component("application"))},
    components: (.[1:] | map(component("library")) | unique),
    dependencies: (map(id) | unique | map(. as $id | {ref: $id, dependsOn: ([$edges[] | select(.from == $id).to] | unique)}))
  }
