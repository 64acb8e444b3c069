// Connects the parts of the page to the stream of events, to the address and to the forms.

import { chosenNamespace, clusterName, goTo, linkTo, searchedText } from "./address.js";
import { forgetDeletions, showDeletions } from "./deletions.js";
import { byId, clearAll, html, show, showQuiet, time } from "./dom.js";
import { updateGraph } from "./graph.js";
import { showHolds } from "./holds.js";
import { showProblems } from "./problems.js";
import { find, showFound } from "./search.js";
import { disconnect, hasToken, isNetworkError, isSignedIn, readEvents, send, useToken } from "./server.js";
import { expireSearches } from "./slow.js";
import { namespaceGap, showStuck } from "./stuck.js";
import { judge, judgeUnknown, knownSince, showVerdict } from "./verdict.js";
import { isInDanger, showVolumes, withEarlier } from "./volumes.js";

const RECONNECT_MS = 2000;
const DELETIONS_AGE_MAX_MS = 60000;
/// No event shows that a volume has got another policy, so the page asks this often while a claim is being deleted.
const CLAIMS_AGE_MAX_MS = 5000;
/// Nor does one show that a deletion was taken back.
const UNDO_AGE_MAX_MS = 10000;

/// The last event of the stream, for the chosen namespace and the present user.
let latest;
/// The time of the last event for which gc-daemon had fresh evidence.
let knownAt;
/// Why the stream is broken, for the first line. None while it works.
let failure;
/// Whether the last answer had a claim that is being deleted.
let hasGoingClaim = false;
/// Whether the page offers `undo`.
let hasOffer = false;
/// The namespaces that the page has named so far.
const namespaces = new Set();

function showPeriod(deletions, past) {
  const known = knownSince(deletions, past);
  const period = known ? `since ${time(known)}` : "in the last hour";
  byId("h-deletions").textContent = `Deleted ${period}`;
  byId("h-gone").textContent = `Volumes destroyed or deleted ${period}`;
}

function showAbout({ cluster, version, leader, isInPlugin }) {
  const name = clusterName() || cluster;
  const program = isInPlugin ? "kubectl gc ui" : "gc-daemon";
  document.title = [name, program].filter((it) => it).join(" · ");
  const about = [`${program} ${version}`, leader, knownAt && `updated at ${time(knownAt)}`].filter((it) => it).join(" · ");
  show("about", [name, about], () => [name && [html("strong", {}, name), " · "], about]);
}

function suggestNamespaces({ status, stuck, deletions }) {
  const objects = [...status.heldCascades.items.map(({ hold }) => hold), ...stuck.causes.flatMap((cause) => cause.objects), ...deletions.causes];
  objects.forEach(({ kind, name, namespace }) => namespaces.add(kind === "Namespace" ? name : namespace));
  namespaces.delete("");
  show("namespaces", [...namespaces].sort(), (names) => names.map((value) => html("option", { value })));
}

/// Why the page has no fresh evidence. None if it has.
function doubt() {
  if (failure || !latest?.status.notReady) return failure;
  return { reason: latest.status.notReady, consequence: !latest.status.isDryRun && "Garbage is not collected." };
}

function showLatest() {
  const unknown = doubt();
  document.body.classList.toggle("stale", Boolean(unknown));
  if (!latest) return unknown && showVerdict(judgeUnknown(unknown));
  const { status, stuck, deletions } = latest;
  // The event shows when /ui/deleted may have a new answer. Its period also moves, so it is asked now and then.
  const tick = Math.floor(Date.now() / (hasGoingClaim ? CLAIMS_AGE_MAX_MS : hasOffer ? UNDO_AGE_MAX_MS : DELETIONS_AGE_MAX_MS));
  const version = JSON.stringify([deletions.count, status.allTerminatingCount, stuck.causes.map(({ objects }) => objects), status.notReady, tick]);
  const { everywhere, chosen, past, offersUndo } = showDeletions(version, hasOffer && tick, showLatest);
  const volumes = withEarlier(everywhere, past, "");
  hasOffer = offersUndo || volumes.items.some(isInDanger);
  hasGoingClaim = Boolean(volumes.counts.claimTerminating || volumes.counts.namespaceTerminating || everywhere.volumes?.isUnread);
  showVolumes(withEarlier(chosen, past, chosenNamespace()), status.isDryRun ? { items: [] } : status.heldCascades);
  showPeriod(everywhere, past);
  const hasAlarm = showStuck(stuck, status, showLatest);
  const problems = showProblems(status);
  const gap = unknown ? "The present state is unknown." : namespaceGap(status);
  showQuiet(gap, knownAt);
  showFound(past, gap, status, showLatest);
  const verdict = judge({ status, problems, hasAlarm, deletions: everywhere, past, volumes });
  showVerdict(unknown ? judgeUnknown(unknown, verdict, knownAt) : verdict);
}

function update(event) {
  // A search during an outage may have read only a part of the cluster.
  if (knownAt && doubt() && !event.status.notReady) expireSearches();
  const isFirst = !latest;
  latest = event;
  failure = undefined;
  if (!event.status.notReady) knownAt = Date.now();
  byId("main").classList.remove("empty");
  byId("login").hidden = true;
  showAbout(event.status);
  showHolds(event.status);
  showLatest();
  suggestNamespaces(event);
  updateGraph(isFirst);
}

/// Empties the page, which was for another namespace or another user.
function reset(text) {
  latest = undefined;
  failure = undefined;
  clearAll();
  byId("main").classList.add("empty");
  document.body.classList.remove("stale");
  showVerdict({ level: "none", text });
}

/// The token is missing or wrong, or its user may not see the page.
function refuse(error) {
  disconnect();
  forgetDeletions();
  namespaces.clear();
  // The next user must not see what the last one has searched for.
  if (latest) goTo({ find: "" });
  byId("text").value = searchedText();
  find();
  document.title = "gc-daemon";
  const isSecure = location.protocol === "https:";
  reset("Sign in to see this page.");
  if (hasToken() || !isSecure) showVerdict({ level: "bad", text: `You may not see this page: ${error.message}.` });
  byId("login").hidden = !isSecure;
}

function describeFailure(error) {
  if (!isNetworkError(error)) return { reason: error.message };
  const line = latest?.status.uiCommand;
  return { reason: "the program that serves this page has ended, or cannot be reached", consequence: line && "To open the page again, run:", line };
}

/// Replaces the stream. A hidden tab has none, because a browser opens only six connections to a server.
let connection;
async function connect() {
  connection?.abort();
  connection = new AbortController();
  const { signal } = connection;
  while (!signal.aborted && !document.hidden) {
    try {
      await readEvents(signal, update);
    } catch (error) {
      if (signal.aborted) return;
      if ([401, 403].includes(error.status)) return refuse(error);
      failure = describeFailure(error);
      disconnect();
      showLatest();
    }
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
  }
}

/// The namespace and the text that the page shows.
let shown = {};
/// Renders the fields, the lists and the links from the address. The graph follows it by itself.
function showAddress() {
  const before = shown;
  shown = { namespace: chosenNamespace(), text: searchedText() };
  byId("namespace").value = shown.namespace;
  byId("text").value = shown.text;
  for (const link of document.querySelectorAll("a.json")) link.href = linkTo(link.pathname, { ...link.dataset, namespace: shown.namespace });
  if (shown.namespace !== before.namespace) {
    reset("Loading…");
    connect();
  }
  if (shown.namespace !== before.namespace || shown.text !== before.text) find();
  showLatest();
  updateGraph();
}

function chooseNamespace() {
  const namespace = byId("namespace").value.trim();
  if (namespace === chosenNamespace()) return;
  goTo({ namespace });
  showAddress();
}

function onSubmit(id, act) {
  byId(id).addEventListener("submit", (event) => {
    event.preventDefault();
    act();
  });
}

onSubmit("login", () => {
  useToken(byId("token").value.trim());
  byId("token").value = "";
  reset("Signing in…");
  connect();
});
onSubmit("search", () => {
  goTo({ find: byId("text").value.trim() });
  showAddress();
  find({ opensGraph: true });
  showLatest();
});
onSubmit("filter", chooseNamespace);
byId("namespace").addEventListener("change", chooseNamespace);
// A link cannot send the token that the user has entered, and it must not get into the browser's history.
addEventListener("click", async (event) => {
  const link = event.target.closest("a[href^='/']");
  if (!link || !isSignedIn()) return;
  event.preventDefault();
  open(URL.createObjectURL(await (await send(link.href)).blob()));
});
addEventListener("popstate", showAddress);
document.addEventListener("visibilitychange", connect);
showAddress();
