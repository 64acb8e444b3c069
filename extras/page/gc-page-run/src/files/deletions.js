// The deletions of the last hour, with the causes and counts of `kubectl gc deleted`. A cause opens the list of the
// objects that went with it.

import { chosenNamespace } from "./address.js";
import { button, command, html, note, number, plural, replaceBox, show, time, title, when } from "./dom.js";
import { coveredSince, readPast, rowsIn } from "./past.js";
import { get, isConnected } from "./server.js";
import { expireSearches } from "./slow.js";
import { hasSavedDisk } from "./volumes.js";

/// The lengths of an open list. Each "Show more" takes the next one.
const LIMITS = [10, 200, 2000, 8000];
/// This many rows of the journal and of the past are shown until the user asks for all.
const CAUSES_MAX = 10;
const PAST_ROWS_MAX = 12;
/// More causes are read than shown, because the runs of CronJobs share one row.
const CAUSES_READ = 200;
/// /ui/deleted can read the journal's files. The pause after a request is this multiple of its duration, up to a limit.
const [PAUSE_FACTOR, PAUSE_MAX_MS] = [10, 10000];
const RETRY_MS = 4000;
/// The key in `open` for the deletions that are part of no cascade.
const OTHERS = "others";
/// The key in `open` for the runs of CronJobs.
const RUNS = "runs";

/// A CronJob names its Jobs after the minute of their schedule.
const isRun = ({ resource, name }) => resource === "jobs.batch" && /-[23]\d{7}$/.test(name);

/// A cluster deletes objects of these resources all day.
const ROUTINE = /^(pods|endpoints|events|leases|jobs|replicasets|controllerrevisions|endpointslices|certificatesigningrequests)(\.|$)/;
const isRoutine = ({ resource }) => ROUTINE.test(resource);

/// The answers of /ui/deleted that are on the page, by their parameters.
let answers = new Map();
/// The length of each open list, by the UID of its cause.
const open = new Map();
/// Shows the page again, with the last event.
let refresh;
let showsAll = false;

export const forgetDeletions = () => answers.clear();

/// Adds `lastRead` to an answer: the disks of the last one for which the volumes could be listed.
function withLastRead(data, earlier) {
  if (data.volumes.isUnread) return { ...data, lastRead: earlier?.lastRead };
  // The causes say what is at stake, which is now wrong.
  if (hasSavedDisk(earlier?.lastRead?.disks ?? [], data.volumes.items)) expireSearches();
  return { ...data, lastRead: { disks: data.volumes.items, readAt: Date.now() } };
}

/// Returns the answer so far, if any. Asks for it if it is new or if `version` has changed, and then updates the page.
/// After a failure, the last answer stays and gets an `error`.
function deleted(parameters, version, used) {
  // A longer list replaces the shorter one only when it has arrived.
  const key = JSON.stringify([parameters.namespace, parameters.because]);
  version = JSON.stringify([version, parameters]);
  const answer = used.get(key) ?? answers.get(key) ?? { nextAt: 0 };
  used.set(key, answer);
  const askedAt = performance.now();
  if (answer.version !== version && answer.nextAt <= askedAt && isConnected()) {
    Object.assign(answer, { version, nextAt: Infinity });
    const pause = () => Math.min(PAUSE_MAX_MS, PAUSE_FACTOR * (performance.now() - askedAt));
    get("/ui/deleted", parameters)
      .then((data) => Object.assign(answer, { data: withLastRead(data, answer.data), nextAt: performance.now() + pause() }))
      .catch((error) => Object.assign(answer, { data: { ...answer.data, error: error.message }, version: undefined, nextAt: performance.now() + RETRY_MS }))
      .finally(() => refresh());
  }
  return answer.data;
}

const undo = ({ isRecreated, undoCommand }) => isRecreated ? html("small", {}, "an object of this name exists again") : command(undoCommand);

/// `addition` makes what follows the time of an object.
const objectList = (objects, addition = () => "") => html("ul", {}, objects.map((object) =>
  html("li", {}, title(object), html("span", {}, object.isTerminating ? "terminating" : when(object)), addition(object))));

function objectsOf(cause, list) {
  if (!list.objects) return note(list.error ?? "Loading…");
  const rest = list.count - list.objects.length;
  const next = LIMITS.find((limit) => limit > open.get(cause.uid));
  const more = () => {
    open.set(cause.uid, next);
    refresh();
  };
  return [
    objectList(list.objects.filter(({ uid }) => uid !== cause.uid), cause.wasObserved ? undefined : undo),
    rest > 0 ? note(`and ${number(rest)} more. `, next ? button(`more-${cause.uid}`, "Show more", more) : "") : "",
  ];
}

function rows(key, name, details, count, content, action = "") {
  const toggle = () => {
    if (!open.delete(key)) open.set(key, LIMITS[0]);
    refresh();
  };
  return html("tbody", {},
    html("tr", {},
      html("th", { scope: "row" }, button(`cause-${key}`, name, toggle, { "aria-expanded": open.has(key) }), html("small", {}, details), action),
      html("td", { class: "count" }, number(count))),
    open.has(key) ? html("tr", {}, html("td", { colspan: 2, class: "along" }, content())) : "");
}

/// An object that has taken nothing along.
function singleRow(name, details, action) {
  return html("tbody", {}, html("tr", {},
    html("th", { scope: "row" }, name, html("small", {}, details), action), html("td", { class: "count" }, "0")));
}

/// Follows a command that restores more than the rows of one namespace show.
const otherNamespaces = () => html("small", {}, "This command also restores what went with it in other namespaces.");

const place = ({ namespace }) => namespace && `in ${namespace} · `;

function causeRows({ list, ...cause }) {
  const details = [
    place(cause),
    when(cause),
    cause.reason === "expired" ? ", its time to live had passed" : "",
    cause.isTerminating ? " · still terminating" : "",
    cause.lost > 0 ? ` · at least ${number(cause.lost)} more are no longer in the journal` : "",
    cause.explanation ? ` · For each: ${cause.explanation}` : "",
  ];
  const name = title({ ...cause, namespace: "" });
  const exceedsFilter = chosenNamespace() && !cause.namespace && cause.kind !== "Namespace" && !cause.isRecreated;
  return rows(cause.uid, cause.wasObserved ? name : `Dependents of ${name}`, details, cause.count, () => objectsOf(cause, list),
    cause.wasObserved ? [undo(cause), exceedsFilter ? otherNamespaces() : ""] : "");
}

/// A row of `kubectl gc deleted`. The journal is read more often, so its `noted` objects can know better.
function pastRows(row, noted) {
  const first = row.release ? `Helm release ${row.release}` : title({ ...row, namespace: "" });
  const name = row.rootCount > 1 ? `${first} and ${number(row.rootCount - 1)} more` : first;
  const where = row.parts?.length > 1 ? `in ${plural(row.parts.length, "namespace")} · ` : place(row);
  const details = [where, when(row), row.isTerminating ? " · still terminating" : "", row.explanation ? ` · ${row.explanation}` : ""];
  const hasComeBack = row.rootCount === 1 && !row.isRecreated && noted.some(({ uid, isRecreated }) => uid === row.uid && isRecreated);
  const action = row.command && !hasComeBack ? [command(row.command), row.restoresOthers ? otherNamespaces() : ""] :
    html("small", {}, row.isNameOnly && !hasComeBack ? "only its name is known" : "it exists again");
  const uids = new Set(row.uids);
  const count = Math.max(uids.size - row.rootCount, noted.reduce((sum, { uid, count = 0 }) => sum + (uids.has(uid) ? count : 0), 0));
  const rest = count + row.rootCount - row.objects.length;
  if (count + row.rootCount === 1) return singleRow(name, details, action);
  // Several roots share a row only because of their time, so each object names its own cause.
  const causeOf = (object) => {
    const root = row.rootCount > 1 && row.objects.find(({ uid }) => uid === object.cause);
    return root ? html("span", {}, `with ${title(root)}`) : "";
  };
  const listed = row.objects.filter(({ uid }) => row.rootCount > 1 || uid !== row.uid);
  const content = () => [objectList(listed, causeOf), rest > 0 ? note(`and ${number(rest)} more`) : ""];
  return rows(row.uid, name, details, count, content, action);
}

function render({ error, namespace, count, since, causes, causeCount, others, otherCount, past }) {
  const failure = error ? note(`The deletions were not read: ${error}.`) : "";
  if (count === undefined) return failure || note("Loading…");
  // The past knows more than the journal, such as what Helm has taken along. But it is read only now and then.
  const known = new Set(past.rows.flatMap((row) => row.uids));
  const isNew = ({ uid }) => !known.has(uid);
  const newCauses = causes.filter((cause) => isNew(cause) && !past.rows.some((row) => row.absentOwners.includes(cause.uid)));
  const runs = newCauses.filter(isRun);
  const named = newCauses.filter((cause) => !isRun(cause));
  const singles = others.filter((object) => isNew(object) && !isRoutine(object));
  const routine = others.filter((object) => isNew(object) && isRoutine(object));
  // The journal names only the newest of its other deletions. The rows of the past say how many of all those they show.
  const inRows = past.rows.reduce((sum, row) => sum + row.otherCount, 0);
  const unnamed = Math.min(otherCount - others.length, Math.max(0, otherCount - inRows - singles.length - routine.length));
  const routineCount = routine.length && routine.length + unnamed;
  const shownCauses = named.slice(0, showsAll ? undefined : CAUSES_MAX);
  const shownRows = past.rows.slice(0, showsAll ? undefined : PAST_ROWS_MAX);
  const hidden = causeCount - causes.length + named.length - shownCauses.length + past.rows.length - shownRows.length +
    (routineCount ? 0 : unnamed);
  const toggle = () => {
    showsAll = !showsAll;
    refresh();
  };
  const newest = () => [objectList(routine, undo), unnamed > 0 ? note("These are among the newest. To find another, search for its name.") : ""];
  const pods = runs.reduce((sum, run) => sum + run.count, 0);
  return [
    failure,
    html("table", {},
      html("thead", {}, html("tr", {}, html("th", { scope: "col" }, "Deleted"), html("th", { scope: "col", class: "count" }, "Went with it"))),
      shownRows.map((row) => pastRows(row, [...causes, ...others])),
      shownCauses.map(causeRows),
      singles.map((object) => singleRow(title({ ...object, namespace: "" }), [place(object), when(object)], undo(object))),
      runs.length > 0 ? rows(RUNS, "Runs of CronJobs", plural(runs.length, "Job"), pods, () => objectList(runs)) : "",
      hidden > 0 ? html("tbody", {}, html("tr", {},
        html("td", { colspan: 2, class: "note" }, `and ${plural(hidden, "more deletion")}`))) : "",
      routineCount > 0 ? rows(OTHERS, "Other deletions", "not caused by another one", routineCount, newest) : ""),
    showsAll || hidden > 0 || unnamed > 0 ? button("all-deletions", showsAll ? "Show the first rows" : "Show all", toggle) : "",
    count > 0 ? note(`Seen since ${since}: ${plural(count, "object")}${namespace && ` in ${namespace}`}`) : "",
    past.gaps.length > 0 ? note(past.gaps.join(" ")) : "",
  ];
}

/// Shows the deletions, and asks for them again if `version` has changed, and for the past if `tick` has.
/// Calls `onChange` when an answer arrives.
/// Returns the answers so far: of the journal for the whole cluster and for the chosen namespace, and of the past.
export function showDeletions(version, tick, onChange) {
  refresh = onChange;
  const [namespace, used] = [chosenNamespace(), new Map()];
  const lengths = showsAll ? { causes: LIMITS.at(-1), others: LIMITS.at(-1) } : { causes: CAUSES_READ };
  const [everywhere, chosen] = ["", namespace].map((namespace) => deleted({ namespace, limit: 0, ...lengths }, version, used) ?? {});
  const causes = chosen.causes?.map((cause) => {
    const limit = open.get(cause.uid);
    return { ...cause, list: limit && { ...deleted({ because: cause.uid, namespace, limit }, version, used), lastRead: "" } };
  });
  answers = used;
  // In minutes, so that the data does not change at each request.
  const since = chosen.since && time(Math.max(Date.parse(chosen.since), Date.parse(chosen.completeSince)));
  const noteworthy = [...everywhere.causes ?? [], ...everywhere.others ?? []].filter((object) => !isRoutine(object));
  const past = readPast(JSON.stringify([noteworthy.map(({ uid, count }) => [uid, count]), everywhere.volumes?.counts, tick]), onChange);
  const chosenRows = namespace ? rowsIn(past, namespace) : past.rows;
  const isEmpty = past.state !== "loading" && !chosen.error && chosen.count === 0 && causes.length + chosenRows.length === 0;
  replaceBox("deletions", isEmpty ? [`No deletion was seen${namespace && ` in ${namespace}`} since ${time(coveredSince(chosen, past))}.`, ...past.gaps].join(" ") : undefined);
  const data = { ...chosen, volumes: "", lastRead: "", showsAll, namespace, since, causes, past: { rows: chosenRows, gaps: past.gaps }, open: [...open] };
  show("deletions", data, render);
  const offersUndo = past.state === "absent" ? noteworthy.some(({ isRecreated }) => !isRecreated) : past.rows.some((row) => row.command);
  return { everywhere, chosen, past, offersUndo };
}
