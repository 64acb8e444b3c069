// The first line. It is green only if fresh evidence shows that all is well.

import { chosenNamespace } from "./address.js";
import { byId, command, html, plural, show, time } from "./dom.js";
import { namespaceGap, unread } from "./stuck.js";
import { judgeVolumes } from "./volumes.js";

/// `level` is good, warning, bad, unknown or none. `line` is a command.
export function showVerdict({ level, text, details = "", line = "" }) {
  byId("verdict").dataset.level = level;
  show("verdict", [text, details], () => html("span", {}, text, details && html("small", {}, " ", details)));
  show("remedy", line, command);
}

const words = (parts) => parts.filter((part) => part).join(" ");
const sentence = (parts) => parts.filter((part) => part).join(", ").replace(/, ([^,]*)$/, " and $1");
const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);
const areObjects = (count) => `${plural(count, "object")} ${count === 1 ? "is" : "are"}`;

/// The time since which the page knows the deletions, in milliseconds. `undefined` if that covers the last hour.
export function knownSince({ since, completeSince }, past) {
  const known = Math.min(...[completeSince, past.since].filter((it) => it).map(Date.parse));
  return since && Date.parse(since) < known && Number.isFinite(known) ? known : undefined;
}

/// Says what the page cannot know about the last hour. `isBlind` is set if it may have missed a deletion of data.
function ignorance(deletions, past, status) {
  if (deletions.error) return { isBlind: true, text: `The deletions were not read: ${deletions.error}.` };
  if (!deletions.since) return { isBlind: true, text: "" };
  const known = knownSince(deletions, past);
  if (!known) return { isBlind: false, text: "" };
  const text = `Deletions before ${time(known)} are unknown`;
  return {
    read: { isBlind: false, text: `${text}.` },
    loading: { isBlind: true, text: "Earlier deletions are being read…" },
  }[past.state] ?? { isBlind: true, text: `${text}; to find the last of them, run ${status.undoCommand}.` };
}

/// What the objects show, without their data. What a dry run would have held is no problem, so it is left out.
function judgeObjects(status, problems, hasAlarm) {
  const held = status.isDryRun ? 0 : status.heldCascades.count;
  // A busy cluster always has terminating objects, so they count only if one has waited for long, or has a red row.
  const stuck = (status.terminatingCount || hasAlarm) && status.allTerminatingCount;
  const list = sentence([
    held && `${plural(held, "deletion")} ${held === 1 ? "is" : "are"} held`,
    stuck && `${areObjects(stuck)} still terminating`,
    problems && `there ${problems === 1 ? "is" : "are"} ${plural(problems, "other problem")}`,
  ]);
  const quiet = unread(status) ? "no stuck object was seen" : "nothing is stuck";
  if (status.isDryRun) {
    if (list) return ["warning", `${capitalized(list)}.`];
    // An observer may have just started, and does not know for how long an object was terminating before that.
    if (status.allTerminatingCount) return ["none", `${areObjects(status.allTerminatingCount)} being deleted.`];
    return ["good", `${capitalized(quiet)}.`];
  }
  if (status.writeAccess?.state === "denied") return ["bad", `Permissions are missing: ${status.writeAccess.message}.`];
  return list ? ["warning", `Garbage is collected, but ${list}.`, `${capitalized(list)}.`] : ["good", `Garbage is collected, and ${quiet}.`];
}

/// Data comes first. The `warning` of the result is what stays on the page when the state is unknown.
export function judge({ status, problems, hasAlarm, deletions, past, volumes }) {
  const [level, state, finding = state] = judgeObjects(status, problems, hasAlarm);
  const { isBlind, text: unknown } = ignorance(deletions, past, status);
  const gaps = unread(status);
  const scope = status.watchedNamespace ? `the namespace ${status.watchedNamespace}` : "all namespaces";
  const incomplete = words([
    chosenNamespace() && `This line is about ${scope}.`,
    namespaceGap(status),
    status.isDryRun && !status.isInPlugin && "gc-daemon only observes.",
    gaps && `Incomplete: ${gaps}.`,
    deletions.volumes?.isUnread && "The volumes cannot be read at present.",
    unknown,
  ]);
  const { parts, isUrgent } = judgeVolumes(volumes);
  const data = parts.length > 0 ? `${capitalized(sentence(parts))}.` : "";
  const warning = words([data, ["warning", "bad"].includes(level) && finding]);
  if (data) {
    const details = words([level !== "good" && state, incomplete]);
    return { level: isUrgent || level === "bad" ? "bad" : "warning", text: data, details, warning };
  }
  // Good news about other namespaces would be read as news about the chosen one.
  if (namespaceGap(status) && !warning) return { level: "unknown", text: namespaceGap(status), warning };
  const isProven = !isBlind && !deletions.volumes?.isUnread;
  if (level === "good" && !isProven) return { level: "none", text: state, details: incomplete, warning };
  const isWell = level === "good" && !status.isDryRun && !unknown && !gaps;
  return { level, text: isWell ? `Everything is well. ${state}` : state, details: incomplete, warning };
}

/// The first line without fresh evidence. `last` is the verdict about what is still known, which is from before `knownAt`.
export function judgeUnknown({ reason, consequence, line }, last, knownAt) {
  const before = knownAt ? `Last known, before ${time(knownAt, true)}:` : "So far:";
  return {
    level: last?.level === "bad" ? "bad" : "unknown",
    text: `The present state is unknown: ${reason}.`,
    details: words([last?.warning && `${before} ${last.warning}`, consequence]),
    line,
  };
}
