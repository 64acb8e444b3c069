// The graph of the object that the address names after `#`: its owners, and its dependents.

import { linkTo, selectedUid } from "./address.js";
import { button, byId, html, note, number, path, show, svg } from "./dom.js";
import { get, isConnected } from "./server.js";

const [WIDTH_MIN, COLUMN_GAP, ROW_GAP, INDENT] = [190, 40, 8, 16];
const states = { exists: "", terminating: "terminating", absent: "does not exist", unknown: "not confirmed" };
const middle = ({ y, height }) => y + height / 2;

/// Turns the hidden owners and dependents into boxes with their number. The boxes omit `namespace`.
function boxesOf(objects, namespace) {
  const boxes = objects.map((object) => ({ ...object, text: object.claim ? `of ${object.claim}` : path(namespace ? { name: object.name } : object) }));
  objects.forEach(({ level, hiddenOwners, hiddenDependents }, index) => {
    Object.entries(hiddenDependents).forEach(([kind, count]) =>
      boxes.push({ kind, text: `${number(count)} more`, level: level + 1, owners: [index], state: "hidden" }));
    if (hiddenOwners > 0) {
      boxes[index].owners = [...boxes[index].owners, boxes.length];
      boxes.push({ kind: "Owners", text: `${number(hiddenOwners)} more`, level: level - 1, owners: [], state: "hidden" });
    }
  });
  return boxes;
}

function draw({ kind, text, state, uid, isHeld, finalizers = [] }, index) {
  const mark = isHeld ? "held" : states[state];
  const content = [
    html("small", {}, kind, mark ? [" ", html("b", {}, mark)] : ""),
    text,
    finalizers.map((it) => html("small", {}, "waits for ", it ? html("code", {}, it) : "its containers to stop")),
  ];
  const attributes = { class: `box ${isHeld ? "held" : state}${index === 0 ? " selected" : ""}` };
  return uid ? html("a", { ...attributes, href: `#${encodeURIComponent(uid)}` }, content) : html("div", attributes, content);
}

/// For each box, the indexes of the boxes that lead away from the selected one. Each box is in one branch.
function branchesOf(boxes) {
  const branches = boxes.map(() => []);
  boxes.forEach((box, index) => {
    if (index === 0) return;
    const isNext = (other) => boxes[other]?.level === box.level - Math.sign(box.level);
    const next = box.level > 0 ? box.owners.find(isNext) : boxes.findIndex((it, other) => isNext(other) && it.owners.includes(index));
    branches[next ?? 0]?.push(index);
  });
  return branches;
}

/// Sets `y` of each box, from the heights of all. A box with a branch is in the middle of it, if there is room.
function stack(boxes) {
  const branches = branchesOf(boxes);
  const arrange = (side) => {
    const bottoms = new Map();
    const visit = (index) => {
      const box = boxes[index];
      const branch = branches[index].filter((it) => Math.sign(boxes[it].level) === side).map(visit);
      box.y = branch.length === 0 ? Math.max(0, ...bottoms.values()) :
        Math.max((middle(branch[0]) + middle(branch.at(-1)) - box.height) / 2, bottoms.get(box.level) ?? 0);
      bottoms.set(box.level, box.y + box.height + ROW_GAP);
      return box;
    };
    return visit(0).y;
  };
  const [amongOwners, amongDependents] = [arrange(-1), arrange(1)];
  boxes.filter(({ level }) => level < 0).forEach((box) => { box.y += amongDependents - amongOwners; });
  const top = Math.min(...boxes.map(({ y }) => y));
  boxes.forEach((box) => { box.y -= top; });
}

/// Sets `y` of each box, one below the other: the owners, and then each object before its branch of dependents.
function list(boxes) {
  const branches = branchesOf(boxes);
  const below = (index) => [boxes[index], ...branches[index].filter((it) => boxes[it].level > 0).flatMap(below)];
  const owners = boxes.filter(({ level }) => level < 0).sort((a, b) => a.level - b.level);
  [...owners, ...below(0)].reduce((y, box) => Object.assign(box, { y }).y + box.height + ROW_GAP, 0);
}

const elbow = (owner, box) => `M${owner.x + INDENT / 2} ${middle(owner)}V${middle(box)}H${box.x + INDENT}`;
function curve(owner, box) {
  const [x1, y1, x2, y2] = [owner.x + owner.width, middle(owner), box.x, middle(box)];
  return `M${x1} ${y1}C${x1 + COLUMN_GAP / 2} ${y1} ${x2 - COLUMN_GAP / 2} ${y2} ${x2} ${y2}`;
}

/// The boxes on the page, each with its element.
let boxes = [];

/// Spreads the boxes over the width of the panel: a column for each level, or an indented list if columns would be too
/// narrow. The browser wraps the labels, which decides the heights.
function layOut(graph) {
  const [levels, panel] = [boxes.map(({ level }) => level), graph.clientWidth];
  const [first, count] = [Math.min(...levels), Math.max(...levels) - Math.min(...levels) + 1];
  const column = Math.floor((panel + COLUMN_GAP) / count) - COLUMN_GAP;
  const hasColumns = column >= WIDTH_MIN;
  for (const box of boxes) {
    box.x = (box.level - first) * (hasColumns ? column + COLUMN_GAP : INDENT);
    box.width = hasColumns ? column : Math.max(WIDTH_MIN, panel - box.x);
    Object.assign(box.element.style, { left: `${box.x}px`, width: `${box.width}px` });
  }
  boxes.forEach((box) => { box.height = box.element.offsetHeight; });
  (hasColumns ? stack : list)(boxes);
  boxes.forEach(({ element, y }) => { element.style.top = `${y}px`; });
  const line = hasColumns ? curve : elbow;
  const lines = boxes.map((box) => box.owners.map((index) => svg("path", { d: line(boxes[index], box) })));
  const height = Math.ceil(Math.max(...boxes.map(({ y, height }) => y + height))) + 1;
  graph.querySelector("svg").replaceWith(svg("svg", { width: panel, height }, lines));
  graph.scrollTop = middle(boxes[0]) - graph.clientHeight / 2;
}

function render({ uid, data }) {
  const close = button("close-graph", "Close", () => { location.hash = ""; });
  if (data.objects.length === 0) return note("This object does not exist any more, or you may not see it. ", close);
  const namespaces = [...new Set(data.objects.map((it) => it.namespace).filter((it) => it))];
  const namespace = namespaces.length === 1 ? namespaces[0] : "";
  boxes = boxesOf(data.objects, namespace).map((box, index) => ({ ...box, element: draw(box, index) }));
  return [
    note(`Owners come before their dependents${namespace && `. Namespace: ${namespace}`} · `,
      html("a", { href: linkTo("/ui/relatives", { uid }) }, "JSON"), " · ", close),
    html("div", { class: "graph", tabindex: "0", role: "group", "aria-label": "Owners and dependents" },
      svg("svg"), boxes.map(({ element }) => element)),
    data.isComplete ? "" : note("There are more dependents than the numbers say."),
  ];
}

let shownUid = "";
async function showRelatives() {
  const uid = selectedUid();
  const data = uid && await get("/ui/relatives", { uid });
  // The user may have selected another object in the meantime.
  if (uid !== selectedUid()) return;
  const before = document.querySelector(".graph");
  const position = before && uid === shownUid && { left: before.scrollLeft, top: before.scrollTop };
  show("relatives", { uid, data }, uid ? render : () => "");
  const graph = document.querySelector(".graph");
  if (graph && graph !== before) {
    layOut(graph);
    if (position) graph.scrollTo(position);
  }
  shownUid = uid;
}

/// The UID for which a request is in flight. Events must not pile up requests that hang.
let pendingUid;
/// Shows the graph of the selected object. With `scrolls`, the page scrolls to it.
export async function updateGraph(scrolls = false) {
  const uid = selectedUid();
  if (uid !== shownUid) show("relatives", "", () => "");
  if (!isConnected() || pendingUid === uid && !scrolls) return;
  pendingUid = uid;
  await showRelatives().catch((error) => isConnected() && show("relatives", `The graph was not read: ${error.message}.`, note));
  pendingUid = undefined;
  if (scrolls && uid) byId("relatives").scrollIntoView({ block: "nearest" });
}

addEventListener("hashchange", () => updateGraph(true));
// A link to the object that is selected already does not change the address.
addEventListener("click", ({ target }) => {
  if (target.closest("a[href^='#']")?.hash === location.hash) updateGraph(true);
});
addEventListener("resize", () => document.querySelectorAll(".graph").forEach(layOut));
