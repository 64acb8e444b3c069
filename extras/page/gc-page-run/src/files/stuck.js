// The table of the objects that are being deleted, with one row for each cause. A row opens to its answer and its objects.

import { chosenNamespace } from "./address.js";
import { adviceList, dataAtStake, objectAnswer } from "./advice.js";
import { causeRows } from "./causes.js";
import { button, command, html, link, note, number, plural, replaceBox, show, time, title, withheld } from "./dom.js";
import { askWhy, readDiagnosis } from "./why.js";

/// The numbers of objects that an open row names, before and after "Show more".
const OBJECTS_FIRST = 8;
const OBJECTS_MAX = 500;

const OUTLOOKS = { Stuck: "Stuck", Unknown: "Unclear", Waiting: "Waiting", InProgress: "In progress", Unexamined: "Terminating" };
/// The causes that are not about a finalizer.
const CAUSES = {
  NotDeleted: "Not deleted yet",
  Recreated: "Created again",
  Trash: "Volume is kept",
  InUse: "Still in use",
  Containers: "Pod is not removed",
  Nothing: "Nothing holds it any more",
  MissingApi: "API is not available",
  UpdateRefused: "Changes are refused",
  DeleteRefused: "Deletion is refused",
  DeleteConflicts: "Changes too often",
  DisruptionBudget: "Disruption budget stops a drain",
  NotEvicted: "Pod stops a drain",
  Hook: "Hook or clean-up is not done",
  Held: "Held by gc-daemon",
  SpecFinalizer: "A finalizer in the spec",
  Protected: "Protected from deletion",
};

/// The open rows by their IDs. Each has the `limit` of its list, and may have the `uid` and the `answer` of an object.
const open = new Map();
/// Shows the page again, with the last event.
let refresh;
/// False if gc-daemon serves the page itself.
let hasPlugin = true;

/// Opens the answer for an object, or closes it.
async function toggleObject(view, object) {
  view.uid = view.uid === object.uid ? undefined : object.uid;
  view.answer = { state: "loading" };
  refresh();
  if (!view.uid || !hasPlugin) return;
  const answer = await askWhy(object);
  // The user may have chosen another object in the meantime.
  if (view.uid !== object.uid) return;
  view.answer = answer;
  refresh();
}

function toggleRow(row) {
  if (open.delete(row.id)) return refresh();
  const view = { limit: OBJECTS_FIRST };
  open.set(row.id, view);
  // Without a diagnosis, an example is the best answer. An object that is not deleted yet is explained by what waits for it.
  const example = row.cause === "NotDeleted" ? row.holds[0] ?? row.objects[0] : row.objects[0];
  return row.answers.length === 0 ? toggleObject(view, example) : refresh();
}

/// A button for an object. If the object is chosen, its answer follows.
function objectItem(row, view, object) {
  if (!object.uid) return html("span", { class: "chip" }, title(object));
  const id = `${row.id}-${object.uid}`;
  const isChosen = view.uid === object.uid;
  return [
    button(`object-${id}`, title(object), () => toggleObject(view, object), { class: "chip", "aria-expanded": isChosen }),
    !isChosen ? "" : html("div", { class: "object" },
      hasPlugin ? objectAnswer(id, view.answer) : [note("To find the cause and the fix, run:"), command(object.whyCommand)],
      note(link(object, "Show its owners and dependents"))),
  ];
}

function objectList(row, view, heading, objects, count) {
  if (objects.length === 0) return "";
  const shown = objects.slice(0, view.limit);
  const showMore = () => {
    view.limit = OBJECTS_MAX;
    refresh();
  };
  const rest = `and ${number(count - shown.length)} more`;
  const canShowMore = shown.length < Math.min(objects.length, OBJECTS_MAX);
  return [
    html("h4", {}, heading),
    html("div", { class: "objects" },
      shown.map((object) => objectItem(row, view, object)),
      canShowMore ? button(`more-${heading}-${row.id}`, rest, showMore) : shown.length < count ? note(rest) : ""),
  ];
}

function controllerCell({ controller, answers }) {
  if (!controller) return answers.length === 1 ? html("span", { class: "note" }, answers[0].title) : "";
  const { name, state, isDown } = controller;
  if (!name && !state) return html("span", { class: "note" }, "unknown");
  if (answers.length === 0) return name;
  return [name ?? "an unknown controller", " ", html("span", { class: isDown ? "down" : "note" }, state ?? "may or may not run")];
}

function tableRows(row) {
  const view = open.get(row.id);
  const name = row.finalizer ? html("code", {}, row.finalizer) : CAUSES[row.cause] ?? row.answers[0]?.title ?? row.cause;
  // A click on the button reaches the row, so the whole row has one handler.
  const toggle = html("button", { id: `row-${row.id}`, type: "button", "aria-expanded": Boolean(view) }, name);
  const controller = html("td", { class: "controller" }, controllerCell(row));
  controller.title = controller.textContent;
  const line = html("tr", { class: "cause" },
    html("td", { class: "state" }, html("span", { class: `badge ${row.outlook}` }, OUTLOOKS[row.outlook])),
    html("th", { scope: "row" }, toggle),
    controller,
    html("td", { class: "size" }, number(row.count)),
    html("td", { class: "age" }, row.age));
  line.addEventListener("click", () => toggleRow(row));
  return html("tbody", {}, line, !view ? "" : html("tr", {}, html("td", { colspan: 5, class: "details" },
    adviceList(row.id, row.answers),
    objectList(row, view, "Objects", row.objects, row.count),
    objectList(row, view, "Holds", row.holds, row.holds.length))));
}

function table(rows) {
  if (rows.length === 0) return "";
  const columns = { state: "State", name: "Finalizer or cause", controller: "Controller", size: "Objects", age: "Age" };
  return html("table", { class: "causes" },
    html("thead", {}, html("tr", {}, Object.entries(columns).map(([name, text]) => html("th", { scope: "col", class: name }, text)))),
    rows.map(tableRows));
}

/// What gc-daemon does not see, as a clause. Empty if it sees everything.
export function unread({ watchedNamespace, ignoredKindCount, failingKinds, failingObjects, isDryRun }) {
  const kinds = ignoredKindCount + failingKinds.count;
  return [
    watchedNamespace && `only the namespace ${watchedNamespace} is read`,
    kinds && `${plural(kinds, "kind")} ${kinds === 1 ? "is" : "are"} not read`,
    isDryRun && failingObjects.count && `${plural(failingObjects.count, "object")} could not be checked`,
  ].filter((part) => part).join(", and ");
}

/// Why empty lists say nothing good about the chosen namespace, as a sentence. Empty if they do.
export function namespaceGap({ namespaceGap: gap, watchedNamespace }) {
  const namespace = chosenNamespace();
  return {
    unwatched: `The state of ${namespace} is unknown, because only the namespace ${watchedNamespace} is read.`,
    forbidden: `You may not list everything in ${namespace}, so objects can be missing here.`,
    unseen: `No namespace ${namespace} is known.`,
  }[gap] ?? "";
}

const isAlarming = ({ outlook, controller }) => ["Stuck", "Unknown"].includes(outlook) || controller?.isDown;

/// Returns whether the box shows something that must not stand below a green tick.
export function showStuck(stuck, status, onChange) {
  refresh = onChange;
  const namespace = chosenNamespace();
  const diagnosis = readDiagnosis(namespace || status.watchedNamespace || "", stuck.causes, onChange);
  hasPlugin = diagnosis.state !== "absent";
  const where = namespace && ` in ${namespace}`;
  const gaps = unread(status);
  const nothing = gaps ? `No stuck object was seen${where}, but ${gaps}.` : `Nothing is stuck${where}.`;
  const isEmpty = stuck.count + stuck.causes.length === 0;
  replaceBox("waiting", isEmpty ? nothing : undefined);

  const progress = diagnosis.readAt ? ` · causes as of ${time(diagnosis.readAt)}` :
    diagnosis.state === "loading" ? " · looking for the causes…" : "";
  show("waiting-count", `${plural(stuck.count, "object")}${where}${progress}`, (text) => text);

  const rows = causeRows(stuck, diagnosis);
  const hidden = stuck.causes.filter(({ objects }) => objects.length === 0).map(({ count }) => count);
  const unlisted = diagnosis.state === "read" ? 0 : stuck.causeCount - stuck.causes.length;
  show("waiting", { namespace, rows, hidden, unlisted, hasPlugin, data: diagnosis.data, gaps: diagnosis.gaps, open: [...open] }, () => [
    diagnosis.gaps.map((gap) => note(gap)),
    dataAtStake(diagnosis.data),
    table(rows),
    hidden.map(withheld),
    unlisted > 0 ? note(`and ${plural(unlisted, "other cause")}`) : "",
  ]);
  return !isEmpty && (rows.some(isAlarming) || diagnosis.data.length > 0);
}
