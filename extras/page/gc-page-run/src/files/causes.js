// Makes one row for each cause. The rows come from the plugin's diagnosis. An object that the diagnosis does not know
// gets a row from its metadata.

/// The most urgent comes first. The last is for rows without a diagnosis.
const OUTLOOKS = ["Stuck", "Unknown", "Waiting", "InProgress", "Unexamined"];

/// gc-daemon counts only from its own start, so its ages are not exact.
function age(seconds, isExact) {
  const [size, unit] = [[86400, "d"], [3600, "h"], [60, "min"]].find(([size]) => size <= seconds) ?? [];
  if (!size) return isExact ? "< 1 min" : "";
  return `${isExact ? "" : "≥ "}${Math.floor(seconds / size)} ${unit}`;
}

const distinct = (objects) => [...new Map(objects.map((object) => [object.uid ?? JSON.stringify(object), object])).values()];

/// Several answers share a row if they differ only in their details, such as the node or the error.
function diagnosedRow(answers, groups) {
  const { outlook, cause, finalizer, controller } = answers[0];
  const since = Math.min(...answers.flatMap((it) => it.since ? Date.parse(it.since) : []));
  const objects = distinct(answers.flatMap((it) => it.objects));
  const unnamed = answers.reduce((sum, it) => sum + it.count - it.objects.length, 0);
  // Only the metadata says that the objects hold their namespace.
  const uids = new Set(objects.map(({ uid }) => uid));
  const ownGroups = groups.filter((group) => group.objects.every(({ uid }) => uids.has(uid)));
  const holds = distinct([...answers, ...ownGroups].flatMap((it) => it.holds ?? []));
  // The metadata names only some objects of a large group, but its count is newer than that of the diagnosis.
  const withFinalizer = groups.filter((group) => cause === "Finalizer" && group.cause === cause && group.finalizer === finalizer);
  const countMax = withFinalizer.reduce((sum, group) => sum + group.count, 0) || Infinity;
  return {
    outlook, cause, finalizer, controller, answers, objects,
    holds: holds.filter(({ uid }) => !uids.has(uid)),
    count: Math.min(objects.length + unnamed, countMax),
    age: Number.isFinite(since) ? age((Date.now() - since) / 1000, true) : "",
  };
}

/// The metadata of an empty namespace does not show which finalizer is in its spec, so `kubernetes` stands for any.
const isInSpec = ({ cause, finalizer }) => cause === "Finalizer" && finalizer === "kubernetes";

function metadataRow(group) {
  const { finalizer, controller, count, seconds, objects, holds } = group;
  const cause = isInSpec(group) ? "SpecFinalizer" : group.cause;
  return {
    outlook: "Unexamined", cause, count, objects, holds, answers: [],
    // For another cause, this is the finalizer that waits for the objects.
    finalizer: cause === "Finalizer" ? finalizer : null,
    controller: cause === "Finalizer" && controller ? { name: controller } : null,
    age: age(seconds, false),
  };
}

function isExplained(group, answers) {
  const uids = new Set(group.objects.map(({ uid }) => uid));
  const isSameFinalizer = ({ finalizer }) => !finalizer || group.cause !== "Finalizer" || isInSpec(group) || finalizer === group.finalizer;
  // The cause for a claim is about the pod that uses it.
  const isAbout = (answer) => uids.has(answer.holds?.uid) || isSameFinalizer(answer) && answer.objects.some(({ uid }) => uids.has(uid));
  return answers.some(isAbout);
}

/// The next search can be minutes away, but the metadata shows at once that a finalizer is gone from all objects, or that
/// some objects are gone. `earlier` are the groups at the time of the search.
function unresolved({ causes: answers, earlier = [] }, { causes: groups, causeCount }) {
  if (groups.length < causeCount) return answers;
  const hasFinalizer = (all, { finalizer }) => all.some((group) => finalizer && group.finalizer === finalizer);
  const hasObject = (all, { objects }) => all.some((group) => group.objects.some(({ uid }) => objects.some((it) => it.uid === uid)));
  const areAllNamed = groups.every(({ objects, count }) => objects.length === count);
  const hasEnded = (answer) => hasFinalizer(earlier, answer) && !hasFinalizer(groups, answer) ||
    areAllNamed && hasObject(earlier, answer) && !hasObject(groups, answer);
  const hasLeft = (object) => areAllNamed && hasObject(earlier, { objects: [object] }) && !hasObject(groups, { objects: [object] });
  const shrink = (answer) => {
    const objects = answer.objects.filter((object) => !hasLeft(object));
    return { ...answer, objects, count: answer.count - answer.objects.length + objects.length };
  };
  return answers.filter((answer) => !hasEnded(answer)).map(shrink);
}

/// `stuck` is the data of /ui/stuck. The `id` of a row stays the same when its diagnosis arrives.
export function causeRows(stuck, diagnosis) {
  const answers = unresolved(diagnosis, stuck);
  const similar = new Map();
  for (const answer of answers) {
    const key = JSON.stringify([answer.outlook, answer.cause, answer.finalizer, answer.controller]);
    if (!similar.has(key)) similar.set(key, []);
    similar.get(key).push(answer);
  }
  const unexplained = stuck.causes.filter((group) => group.objects.length > 0 && !isExplained(group, answers));
  const diagnosed = [...similar.values()].map((answers) => diagnosedRow(answers, stuck.causes));
  const rows = [...diagnosed, ...unexplained.map(metadataRow)];
  rows.sort((first, second) => OUTLOOKS.indexOf(first.outlook) - OUTLOOKS.indexOf(second.outlook));

  const uses = new Map();
  for (const row of rows) {
    const name = encodeURIComponent(row.finalizer ?? row.cause);
    uses.set(name, (uses.get(name) ?? 0) + 1);
    row.id = `${name}-${uses.get(name)}`;
  }
  return rows;
}
