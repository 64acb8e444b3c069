// What has become of deleted claims and their volumes. The server judges each disk, as for `kubectl gc deleted`.

import { button, byId, command, html, link, note, number, path, plural, show, time, title, when } from "./dom.js";
import { hasData } from "./holds.js";

/// This many rows of a list are shown until the user asks for all.
const ROWS = 4;
const OF_CLAIMS = ["claimTerminating", "namespaceTerminating"];
const OF_VOLUMES = ["volumeTerminating", "volumeReclaiming"];
const TERMINATING = [...OF_CLAIMS, ...OF_VOLUMES];
const WITHOUT_CLAIM = ["volumeRemains", "claimDeleted"];
const GONE = ["destroyed", "volumeDeleted"];

const fates = {
  claimTerminating: "claim is terminating",
  namespaceTerminating: "namespace is terminating",
  volumeTerminating: "volume is terminating",
  volumeReclaiming: "claim is gone, volume is terminating",
  volumeRemains: "claim was deleted, volume exists",
  claimDeleted: "claim is gone",
};
const isSameDisk = (first, second) =>
  Boolean(first.claim && first.claim.uid === second.claim?.uid || first.volume && first.volume.name === second.volume?.name);
/// Whether its data can still be saved, and nothing keeps it meanwhile.
export const isInDanger = ({ risk, state }) => risk === "canBeSaved" && !["keptForNow", "keptWithoutLimit"].includes(state);
const sum = (counts, names) => names.reduce((total, name) => total + (counts[name] ?? 0), 0);

/// Adds `disks` that an earlier source has shown. They say what the items of `all` lack: the journal knows a volume's
/// claim only if the volume is named after it, and nothing about the policy of a deleted one.
function addDisks(all, disks, readAt, isCut) {
  for (const disk of disks) {
    const known = all.items.filter((item) => isSameDisk(item, disk));
    // What is gone does not change. Without a list of the volumes, the newest source counts, also if its news is good.
    const isBetter = (item) => !item.reclaimPolicy &&
      (GONE.includes(disk.fate) && item.fate !== "destroyed" || item.state === "unknown" && disk.state !== "unknown");
    // The journal counts the disks that it does not name.
    if (known.length === 0 ? isCut : !known.every(isBetter)) continue;
    for (const { fate } of known) all.counts[fate] -= 1;
    all.items = [...all.items.filter((item) => !known.includes(item)), { ...disk, readAt }];
    all.counts[disk.fate] = (all.counts[disk.fate] ?? 0) + 1;
  }
}

/// The volumes of an answer of /ui/deleted, with the disks of the past in `namespace`, which is empty for all. While
/// the volumes cannot be listed, the last list that has succeeded counts too.
export function withEarlier({ volumes: { counts = {}, items = [], isUnread } = {}, lastRead }, past, namespace) {
  const all = { counts: { ...counts }, items };
  const sources = [{ readAt: past.readAt, disks: past.volumes.filter(({ claim }) => !namespace || claim?.namespace === namespace) }];
  if (isUnread && lastRead) sources.push(lastRead);
  sources.sort((first, second) => second.readAt - first.readAt);
  for (const { disks, readAt } of sources) addDisks(all, disks, readAt, items.length < sum(counts, Object.keys(counts)));
  return all;
}

/// Whether a disk that was in danger in the `earlier` items is now retained, or has its claim back.
export const hasSavedDisk = (earlier, items) =>
  earlier.some((old) => isInDanger(old) && items.every((item) => !isSameDisk(old, item) || item.reclaimPolicy === "Retain"));

/// The parts of the first line that concern data, and whether a user should act now.
export function judgeVolumes({ counts = {}, items = [] } = {}) {
  const were = (count, noun, verb) => count && `${plural(count, noun)} ${count === 1 ? "was" : "were"} ${verb}`;
  const areGoing = (count, noun) => count && `${plural(count, noun)} ${count === 1 ? "is" : "are"} being deleted`;
  const expiries = items.flatMap(({ keptUntil }) => keptUntil ?? []).sort();
  const going = sum(counts, OF_CLAIMS);
  const doomed = items.filter(({ fate, isDoomed }) => isDoomed && OF_CLAIMS.includes(fate)).length;
  const retained = items.filter(({ isRetained }) => isRetained).length;
  const released = items.filter((item) => item.fate === "volumeRemains" && isInDanger(item)).length;
  const others = [
    released && `the data of ${plural(released, "deleted claim")} may be destroyed at any moment`,
    were(counts.destroyed, "volume", "destroyed"),
    were(counts.volumeDeleted, counts.destroyed ? "more volume" : "volume", "deleted"),
    were(counts.claimDeleted, "claim", "deleted"),
    areGoing(sum(counts, OF_VOLUMES), "volume"),
  ].filter((part) => part);
  const isAlone = others.length === 0 && doomed === going;
  const data = !isAlone ? `the data of ${plural(doomed, "claim")}` : going === 1 ? "its data" : "their data";
  const parts = [
    ...others,
    areGoing(going, "claim"),
    doomed && `${data} will be destroyed`,
    retained && `${plural(retained, "disk")} ${retained === 1 ? "is" : "are"} kept`,
    expiries.length && `${plural(expiries.length, "disk")} in the trash will be destroyed ${expiries.length === 1 ? "at" : "from"} ${time(expiries[0])}`,
  ];
  const isUrgent = items.some((item) => isInDanger(item) || item.hasRetain && !item.isRetained);
  return { parts: parts.filter((part) => part), isUrgent };
}

function row(item) {
  const { fate, state, description, claim, volume, cause, keptUntil, isDoomed, isRetained, hasRetain, readAt } = item;
  const name = !claim ? `Volume ${volume.name}` : `${volume ? "Volume of" : "Claim"} ${path(claim)}`;
  const existing = !GONE.includes(fate) && (OF_CLAIMS.includes(fate) ? claim : volume);
  // No claim can come back into a deleted namespace.
  const deleted = cause?.kind === "Namespace" ? cause : fate === "volumeTerminating" ? volume : claim ?? volume;
  const details = [
    keptUntil ? `kept until ${time(keptUntil)}` : fates[fate] && description,
    when(item),
    cause && `with ${title(cause)}`,
    hasRetain && !isRetained && "its command says why that may not be enough",
    readAt && existing && `as of ${time(readAt)}`,
  ];
  const badge = isRetained ? html("span", { class: "badge Kept" }, "Disk is kept") :
    hasRetain ? html("span", { class: "badge Unknown" }, "Retained, but in doubt") :
    isDoomed && OF_CLAIMS.includes(fate) ? html("span", { class: "badge Stuck" }, "Will be destroyed") :
    state === "reclaiming" ? html("span", { class: "badge Stuck" }, "At risk") : "";
  return html("li", { title: volume?.name ?? "" },
    html("div", {},
      existing ? link(existing, name) : html("b", {}, name),
      badge,
      html("small", {}, html("strong", { class: fate }, keptUntil ? "volume is in the trash" : fates[fate] ?? description), details.map((detail) => detail ? ` · ${detail}` : ""))),
    existing ? command(deleted.undoCommand) : "");
}

/// The lists that show all their rows.
const expanded = new Set();
function list(id, names, { counts, items }, update) {
  const count = sum(counts, names);
  const rows = items.filter(({ fate }) => names.includes(fate));
  // The newest deletion is the likeliest mistake, and only the first rows are shown.
  rows.sort((first, second) => Date.parse(second.time) - Date.parse(first.time));
  const toggle = () => {
    if (!expanded.delete(id)) expanded.add(id);
    update();
  };
  return [
    html("ul", { class: "volumes" }, rows.slice(0, expanded.has(id) ? undefined : ROWS).map(row)),
    rows.length > ROWS ? button(`all-${id}`, expanded.has(id) ? `Show the first ${ROWS}` : `Show all ${number(rows.length)}`, toggle) : "",
    count > rows.length ? note(`${number(count - rows.length)} more are not listed. Choose a namespace to see them.`) : "",
  ];
}

function savable(volumes, held, hasMore, update) {
  return [
    sum(volumes.counts, TERMINATING) === 0 ? "" : html("article", {},
      note("If one of these deletions is a mistake, run its command at once. It offers to keep the disk."),
      list("terminating", TERMINATING, volumes, update)),
    held === 0 ? "" : html("article", {}, html("p", {},
      html("b", {}, `${hasMore ? "At least " : ""}${plural(held, "held deletion")} ${held === 1 ? "has" : "have"} data.`), " To save it, keep the objects: ",
      button("to-holds", "see the held deletions", () => byId("h-held").scrollIntoView()), ".")),
    sum(volumes.counts, WITHOUT_CLAIM) === 0 ? "" : html("article", {},
      list("remaining", WITHOUT_CLAIM, volumes, update)),
  ];
}

/// `holds` are the deletions that are really held.
export function showVolumes(volumes = { counts: {}, items: [] }, holds) {
  const held = holds.items.filter(({ hold }) => hasData(hold)).length;
  const hasMore = holds.items.length < (holds.selected ?? holds.count);
  const update = () => showVolumes(volumes, holds);
  const data = { volumes, held, hasMore, expanded: [...expanded] };
  show("savable", data, () => savable(volumes, held, hasMore, update));
  show("gone", data, () => list("gone", GONE, volumes, update));
  byId("savable").parentElement.hidden = held + sum(volumes.counts, [...TERMINATING, ...WITHOUT_CLAIM]) === 0;
  byId("gone").parentElement.hidden = sum(volumes.counts, GONE) === 0;
}
