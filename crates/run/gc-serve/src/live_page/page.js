// Connects the parts of the page to the stream of events and to the forms, and writes the first line.

import { showDeletions } from "./deletions.js";
import { byId, html, note, plural, show, time } from "./dom.js";
import { updateGraph } from "./graph.js";
import { showHolds } from "./holds.js";
import { showProblems } from "./problems.js";
import { find } from "./search.js";
import { address, chosenNamespace, linkTo, readEvents, useToken } from "./server.js";
import { showStuck, unread } from "./stuck.js";
import { judgeVolumes, showVolumes, withPast } from "./volumes.js";

const RECONNECT_MS = 2000;

function showVerdict(level, text, secondLine = "") {
  byId("verdict").dataset.level = level;
  show("verdict", [text, secondLine], () => html("span", {}, text, secondLine && html("small", {}, " ", secondLine)));
}

const sentence = (parts) => parts.filter((part) => part).join(", ").replace(/, ([^,]*)$/, " and $1");

const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/// The time since which the page knows the deletions, in milliseconds. `undefined` if that covers the last hour.
function knownSince({ since, completeSince }, past) {
  const known = Math.min(...[completeSince, past.since].filter((it) => it).map(Date.parse));
  return since && Date.parse(since) < known && Number.isFinite(known) ? known : undefined;
}

function showPeriod(deletions, past) {
  const known = knownSince(deletions, past);
  const period = known ? `since ${time(known)}` : "in the last hour";
  byId("h-deletions").textContent = `Deleted ${period}`;
  byId("h-gone").textContent = `Volumes destroyed or deleted ${period}`;
}

/// Says what the page cannot know about the last hour. `isBlind` is set if it has seen nothing from before its start.
function ignorance(deletions, past) {
  if (!deletions.since) return { isBlind: true, text: "" };
  const known = knownSince(deletions, past);
  if (!known) return { isBlind: false, text: "" };
  const text = `Deletions before ${time(known)} are unknown`;
  return {
    read: { isBlind: false, text: `${text}.` },
    loading: { isBlind: true, text: "Earlier deletions are being read…" },
  }[past.state] ?? { isBlind: true, text: `${text}; to find the last of them, run kubectl gc undo.` };
}

/// Data comes first. What a dry run would have held is no problem, so it is left out.
function judge(status, problems, deletions, past) {
  const held = status.isDryRun ? 0 : status.heldCascades.count;
  // A busy cluster always has terminating objects, so they count only if one has waited for long.
  const stuck = status.terminatingCount && status.allTerminatingCount;
  const list = sentence([
    held && `${plural(held, "deletion")} ${held === 1 ? "is" : "are"} held`,
    stuck && `${plural(stuck, "object")} ${stuck === 1 ? "is" : "are"} still terminating`,
    problems && `there ${problems === 1 ? "is" : "are"} ${plural(problems, "other problem")}`,
  ]);
  const found = [list, status.notReady].filter((part) => part).join("; ");
  const gaps = unread(status);
  // An observer may have just started, and does not know for how long an object was terminating before that.
  const recent = status.isDryRun && status.allTerminatingCount;
  const quiet =
    recent ? `${plural(recent, "object")} ${recent === 1 ? "is" : "are"} being deleted` :
    gaps ? "no stuck object was seen" : "nothing is stuck";
  const [level, state] =
    status.isDryRun ? [found ? "warning" : "good", `${capitalized(found || quiet)}.`] :
    status.notReady ? ["bad", `Garbage is not collected: ${status.notReady}`] :
    status.writeAccess?.state === "denied" ? ["bad", `Permissions are missing: ${status.writeAccess.message}.`] :
    list ? ["warning", `Garbage is collected, but ${list}.`] : ["good", `Garbage is collected, and ${quiet}.`];
  const { isBlind, text: unknown } = ignorance(deletions, past);
  const observes = status.isDryRun && !status.isInPlugin;
  const incomplete = [chosenNamespace() && "This line is about all namespaces.", observes && "gc-daemon only observes.", gaps && `Incomplete: ${gaps}.`, unknown].filter((part) => part).join(" ");
  const { parts, isUrgent } = judgeVolumes(withPast(deletions.volumes, past, ""));
  if (parts.length > 0) {
    const rest = level !== "good" ? state : "";
    return showVerdict(isUrgent || level === "bad" ? "bad" : "warning", `${sentence(parts)}.`, [rest, incomplete].filter((part) => part).join(" "));
  }
  const isWell = level === "good" && !status.isDryRun && !unknown && deletions.volumes;
  return showVerdict(level === "good" && isBlind ? "none" : level, isWell ? `Everything is well. ${state}` : state, incomplete);
}

function showAbout({ cluster, version, leader, isInPlugin }) {
  // gc-daemon in a pod knows no name of its cluster, so `kubectl gc ui` passes that of the user's context.
  const name = new URLSearchParams(location.search).get("cluster") || cluster;
  const program = isInPlugin ? "kubectl gc ui" : "gc-daemon";
  document.title = [name, program].filter((it) => it).join(" · ");
  const about = [`${program} ${version}`, leader, `updated at ${time(new Date())}`].filter((it) => it).join(" · ");
  show("about", [name, about], () => [name && [html("strong", {}, name), " · "], about]);
}

/// Suggests the namespaces that the page has named so far.
const namespaces = new Set();
function suggestNamespaces({ status, stuck, deletions }) {
  const objects = [...status.heldCascades.items.map(({ hold }) => hold), ...stuck.causes.flatMap((cause) => cause.objects), ...deletions.causes];
  objects.forEach(({ kind, name, namespace }) => namespaces.add(kind === "Namespace" ? name : namespace));
  namespaces.delete("");
  show("namespaces", [...namespaces].sort(), (names) => names.map((value) => html("option", { value })));
}

/// The last event of the stream; none while the stream is broken.
let latest;
function showLatest() {
  if (!latest) return;
  const { status, stuck, deletions } = latest;
  // The event shows when /ui/deleted may have a new answer. Its period also moves, so it is asked once a minute.
  const version = JSON.stringify([deletions.count, status.allTerminatingCount, stuck.causes.map(({ objects }) => objects), new Date().getMinutes()]);
  const { everywhere, chosen, past } = showDeletions(version, showLatest);
  showVolumes(withPast(chosen.volumes, past, chosenNamespace()), status.isDryRun ? { items: [] } : status.heldCascades);
  showPeriod(everywhere, past);
  showStuck(stuck, status, showLatest);
  judge(status, showProblems(status), everywhere, past);
}

function update(event) {
  latest = event;
  showAbout(event.status);
  showHolds(event.status);
  showLatest();
  suggestNamespaces(event);
  return updateGraph();
}

/// Replaces the stream. A hidden tab has none, because a browser opens only six connections to a server.
let connection;
async function connect() {
  connection?.abort();
  connection = new AbortController();
  const { signal } = connection;
  while (!signal.aborted && !document.hidden && byId("login").hidden) {
    await readEvents(signal, update).catch((error) => {
      if (signal.aborted) return;
      latest = undefined;
      if (byId("login").hidden) showVerdict("bad", `This page cannot be updated: ${error.message}`);
      else showVerdict("none", "Sign in to see this page.");
    });
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
  }
}

byId("login").addEventListener("submit", (event) => {
  event.preventDefault();
  useToken(byId("token").value.trim());
  byId("login").hidden = true;
  connect();
});

const search = () => find(byId("text").value.trim()).catch((error) => show("found", error.message, note));
function chooseNamespace() {
  const namespace = byId("namespace").value.trim();
  if (namespace === chosenNamespace()) return;
  const parameters = { ...Object.fromEntries(new URLSearchParams(location.search)), namespace };
  history.replaceState(null, "", address(location.pathname, parameters) + location.hash);
  latest = undefined;
  connect();
  search();
}
byId("search").addEventListener("submit", (event) => {
  event.preventDefault();
  search();
});
byId("filter").addEventListener("submit", (event) => {
  event.preventDefault();
  chooseNamespace();
});
byId("namespace").addEventListener("change", chooseNamespace);
byId("namespace").value = chosenNamespace();
document.querySelectorAll("a.json").forEach((link) => link.setAttribute("href", linkTo(link.href)));
document.addEventListener("visibilitychange", connect);
connect();
