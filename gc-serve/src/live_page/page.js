// Names of objects are hostile input. They only become text nodes and attributes without code, never HTML.

const RECONNECT_MS = 2000;
const byId = (id) => document.getElementById(id);
const create = (node, attributes, children) => {
  Object.entries(attributes).forEach(([name, value]) => node.setAttribute(name, value));
  node.append(...children.flat().filter((child) => child !== ""));
  return node;
};
const html = (tag, attributes = {}, ...children) => create(document.createElement(tag), attributes, children);
const svg = (tag, attributes = {}, ...children) =>
  create(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

const number = (count) => count.toLocaleString("en");
const plural = (count, one, many = `${one}s`) => `${number(count)} ${count === 1 ? one : many}`;
const time = (text) => new Date(text).toLocaleTimeString("en", { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
const age = (seconds) => {
  const [size, unit] = [[86400, "d"], [3600, "h"], [60, "min"]].find(([size]) => size <= seconds) ?? [1, "s"];
  return `${Math.floor(seconds / size)} ${unit}`;
};
const path = ({ namespace, name }) => (namespace ? `${namespace}/${name}` : name || "(unknown name)");
const link = (object) => html("a", { href: `#${encodeURIComponent(object.uid)}` }, `${object.kind} ${path(object)}`);

/// The token for the secure port. It is lost when the page is closed.
let token = "";
async function request(address, signal) {
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  const response = await fetch(address, { headers, signal });
  if (response.status === 401) byId("login").hidden = false;
  if (!response.ok) throw new Error((await response.text()).trim());
  return response;
}
const get = async (address) => (await request(address)).json();

/// Replaces the content of an element if its data has changed, so that a selection stays as long as possible.
const shown = new Map();
function show(id, data, render) {
  const [element, text] = [byId(id), JSON.stringify(data)];
  if (shown.get(id) === text) return;
  shown.set(id, text);
  const focused = element.contains(document.activeElement) && document.activeElement.getAttribute("href");
  element.replaceChildren(...[render(data)].flat());
  if (focused) [...element.querySelectorAll("a")].find((it) => it.getAttribute("href") === focused)?.focus();
}
const note = (text) => html("p", { class: "note" }, text);
const withheld = (count) => note(`${number(count)} not shown, because you have no permission.`);

function showWaiting(holders) {
  // Without the exact ages, the data changes only once a minute.
  const data = holders.map((it) => ({
    ...it, objects: it.objects.map((object) => ({ ...object, seconds: age(object.seconds) })),
  }));
  show("waiting", data, () => data.length === 0 ? note("Nothing is stuck.") : [
    ...data.map(({ finalizer, controller, fix, count, objects }) => objects.length === 0 ? withheld(count) : html("article", {},
      html("h3", {}, `${plural(count, "object")} ${count === 1 ? "waits" : "wait"} for ${controller || "an unknown controller"}`),
      finalizer ? html("p", {}, "Finalizer ", html("code", {}, finalizer)) : "",
      fix ? html("p", {}, `To let it finish: ${fix}.`) : "",
      html("ul", {}, objects.map((object) => html("li", {}, link(object), html("span", {}, `at least ${object.seconds}`)))),
      count > objects.length ? note(`and ${number(count - objects.length)} more`) : "")),
    html("p", { class: "note" }, "To find out whether the controller runs: ", html("code", {}, "kubectl gc why TYPE/NAME")),
  ]);
  return holders.reduce((sum, { count }) => sum + count, 0);
}

function showStatus(status) {
  const problem = ({ name, message, since, command = "" }) => html("article", {},
    // The message has the UID, too.
    html("h3", {}, name.replace(/ \([^()]*\)/, "")),
    html("p", {}, command ? message.slice(0, -command.length) : message, since && ` (since ${time(since)})`),
    command && html("code", { class: "command", tabindex: "0" }, command));
  show("held", status.heldCascades, ({ count, items }) =>
    count === 0 ? note("No deletion is held.") : items.length === 0 ? withheld(count) : items.map(problem));
  const lists = [
    ["cannot be listed or watched", status.failingKinds], ["is not served", status.unservedKinds],
    ["fails again and again", status.failingObjects], ["waits to be orphaned", status.waitingOrphanedOwners],
    ["is malformed", status.malformedObjects],
  ].filter(([, { count }]) => count > 0);
  show("problems", lists, () => lists.length === 0 ? note("There are none.") :
    lists.flatMap(([what, { count, items }]) => items.length === 0 ? withheld(count) :
      items.map((it) => problem({ ...it, name: `${it.name} ${what}` }))));
  return lists.reduce((sum, [, { count }]) => sum + count, 0);
}

function bars(minutes, max, label) {
  const bar = (count, minute) => {
    const height = count && Math.max(2, (100 * count) / max);
    return count && svg("rect", { x: 10 * minute + 1, y: 100 - height, width: 8, height },
      svg("title", {}, `${plural(count, "object")}, ${plural(minutes.length - 1 - minute, "minute")} ago`));
  };
  return svg("svg", { viewBox: "0 0 600 100", preserveAspectRatio: "none", role: "img", "aria-label": label },
    minutes.map(bar).filter((it) => it));
}

const reasons = { expired: ", its time to live had passed", owners: ", its owners are gone", unknown: "" };
function showDeletions(summary) {
  show("deletions", summary, ({ count, minutes, causes, causeCount, since }) => {
    if (count === 0) return note("Nothing was deleted.");
    const max = Math.max(...minutes);
    const cause = (it) => html("tr", {},
      html("th", { scope: "row" }, `${it.kind} ${path(it)}`, html("small", {},
        time(it.time), it.wasObserved ? reasons[it.reason] ?? "" : ", an owner that does not exist")),
      html("td", {}, bars(it.minutes, Math.max(...it.minutes), `${plural(it.count, "object")} over time`)),
      html("td", {}, number(it.count)));
    return [
      html("p", {}, html("strong", {}, plural(count, "object")), ` since ${time(since)}, up to ${number(max)} per minute`),
      html("figure", {}, bars(minutes, max, `Deleted objects per minute, up to ${max}`),
        html("figcaption", {}, html("span", {}, "1 h ago"), html("span", {}, "30 min"), html("span", {}, "now"))),
      html("table", {}, html("thead", {}, html("tr", {},
        ["Because this was deleted", "When", "Objects"].map((text) => html("th", { scope: "col" }, text)))),
      html("tbody", {}, causes.map(cause))),
      causeCount > causes.length ? note(`and ${plural(causeCount - causes.length, "other cause")}`) : "",
    ].filter((it) => it);
  });
}

const states = { exists: "", terminating: "being deleted", absent: "does not exist", unknown: "not confirmed" };
const [WIDTH, HEIGHT, GAP, ROW] = [220, 44, 48, 54];

/// Turns the hidden owners and dependents into boxes with their number.
function boxesOf(objects) {
  const boxes = objects.map((object) => ({ ...object, text: path(object), note: states[object.state] }));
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

/// Sets the row of each box. Those with a branch are in the middle of it.
function place(boxes) {
  const branches = boxes.map(() => []);
  boxes.forEach((box, index) => {
    if (index === 0) return;
    const isNext = (other) => boxes[other]?.level === box.level - Math.sign(box.level);
    const next = box.level > 0 ? box.owners.find(isNext) : boxes.findIndex((it, other) => isNext(other) && it.owners.includes(index));
    branches[next ?? 0]?.push(index);
  });
  const arrange = (side) => {
    let row = 0;
    const visit = (index) => {
      const branch = branches[index].filter((it) => Math.sign(boxes[it].level) === side);
      branch.forEach(visit);
      boxes[index].row = branch.length === 0 ? row++ : (boxes[branch[0]].row + boxes[branch.at(-1)].row) / 2;
    };
    visit(0);
    return boxes[0].row;
  };
  const [above, below] = [arrange(-1), arrange(1)];
  boxes.filter(({ level }) => level < 0).forEach((box) => { box.row += below - above; });
  const first = Math.min(...boxes.map(({ row }) => row));
  const left = Math.min(...boxes.map(({ level }) => level));
  boxes.forEach((box) => Object.assign(box, { x: (box.level - left) * (WIDTH + GAP) + 1, y: (box.row - first) * ROW + 1 }));
}

function draw(objects) {
  const boxes = boxesOf(objects);
  place(boxes);
  const short = (text) => text.length > 30 ? `${text.slice(0, 14)}…${text.slice(-15)}` : text;
  const lines = boxes.flatMap((box) => box.owners.map((index) => {
    const [x1, y1, x2, y2] = [boxes[index].x + WIDTH, boxes[index].y + HEIGHT / 2, box.x, box.y + HEIGHT / 2];
    return svg("path", { d: `M${x1} ${y1}C${x1 + GAP / 2} ${y1} ${x2 - GAP / 2} ${y2} ${x2} ${y2}` });
  }));
  const draw = ({ x, y, kind, text, note, state, uid }, index) => {
    const content = [
      svg("title", {}, `${kind} ${text}`), svg("rect", { x, y, width: WIDTH, height: HEIGHT, rx: 6 }),
      svg("text", { x: x + 10, y: y + 17, class: "kind" }, short(note ? `${kind}, ${note}` : kind)),
      svg("text", { x: x + 10, y: y + 34 }, short(text)),
    ];
    const attributes = { class: index === 0 ? `${state} selected` : state };
    return uid ? svg("a", { ...attributes, href: `#${encodeURIComponent(uid)}` }, content) : svg("g", attributes, content);
  };
  const width = Math.max(...boxes.map(({ x }) => x)) + WIDTH + 1;
  const height = Math.max(...boxes.map(({ y }) => y)) + HEIGHT + 1;
  return svg("svg", { width, height, viewBox: `0 0 ${width} ${height}` }, lines, boxes.map(draw));
}

/// Scrolls to the selected object. If the same object was shown before, the graph keeps its position.
let scrolledTo = "";
function center(uid, position) {
  const selected = document.querySelector(".graph .selected rect");
  if (!selected) return;
  const graph = selected.closest(".graph");
  graph.scrollTo(position && scrolledTo === uid ? position : {
    left: selected.x.baseVal.value - (graph.clientWidth - WIDTH) / 2,
    top: selected.y.baseVal.value - (graph.clientHeight - HEIGHT) / 2,
  });
  scrolledTo = uid;
}

async function showRelatives() {
  const uid = decodeURIComponent(location.hash.slice(1));
  if (!uid) return show("relatives", "", () => []);
  const data = await get(`/ui/relatives?uid=${encodeURIComponent(uid)}`);
  // The user may have selected another object in the meantime.
  if (uid !== decodeURIComponent(location.hash.slice(1))) return;
  const before = document.querySelector(".graph");
  const position = before && { left: before.scrollLeft, top: before.scrollTop };
  show("relatives", { uid, data }, () => data.objects.length === 0 ? note("This object does not exist any more, or you may not see it.") : [
    html("p", { class: "note" }, "Owners are on the left, dependents on the right. ",
      html("a", { href: `/ui/relatives?uid=${encodeURIComponent(uid)}` }, "JSON")),
    html("div", { class: "graph", tabindex: "0", role: "group", "aria-label": "Owners and dependents" }, draw(data.objects)),
    data.isComplete ? "" : note("There are more dependents than the numbers say."),
  ].filter((it) => it));
  if (!before?.isConnected) center(uid, position);
}

async function find(text) {
  const found = await get(`/ui/search?text=${encodeURIComponent(text)}`);
  location.hash = found.length === 1 ? encodeURIComponent(found[0].uid) : "";
  if (found.length > 0) return show("found", found, () => html("ul", {}, found.map((it) => html("li", {}, link(it)))));
  const records = await get(`/ui/journal?name=${encodeURIComponent(text.split("/").at(-1).trim())}`);
  const deleted = records.filter(({ action }) => ["delete", "observedDeletion"].includes(action)).slice(0, 5);
  show("found", [text, deleted], () => deleted.length === 0 ? note("No object has this name.") : deleted.map((it) => {
    const cause = it.causes.at(-1);
    return note(`${it.resource} ${path(it)} was deleted at ${time(it.time)}${cause ? `, because ${cause.kind} ${cause.name} was deleted` : ""}.`);
  }));
}

function showVerdict(level, text) {
  byId("verdict").dataset.level = level;
  show("verdict", text, (text) => text);
}

function judge(status, stuck, problems) {
  const held = status.heldCascades.count;
  const parts = [
    held && `${plural(held, "deletion")} ${held === 1 ? "is" : "are"} held`,
    stuck && `${plural(stuck, "object")} ${stuck === 1 ? "is" : "are"} still terminating`,
    problems && `there ${problems === 1 ? "is" : "are"} ${plural(problems, "other problem")}`,
  ].filter((it) => it);
  const list = parts.join(", ").replace(/, ([^,]*)$/, " and $1");
  if (status.isDryRun) {
    const found = [list, status.notReady].filter((it) => it).join("; ");
    return showVerdict(found ? "warning" : "good", `Only observing: ${found || "nothing is stuck"}.`);
  }
  if (status.notReady) return showVerdict("bad", `Garbage is not collected: ${status.notReady}`);
  if (list) return showVerdict("warning", `Garbage is collected, but ${list}.`);
  return showVerdict("good", "Everything is well. Garbage is collected, and nothing is stuck.");
}

const updateRelatives = () => showRelatives().catch((error) => show("relatives", error.message, note));

function update({ status, waiting, deletions }) {
  showDeletions(deletions);
  judge(status, showWaiting(waiting), showStatus(status));
  const about = [`gc-daemon ${status.version}`, status.leader, `updated at ${time(new Date())}`];
  show("about", about.filter((it) => it).join(" · "), (text) => text);
  return updateRelatives();
}

/// Reads server-sent events until the stream ends. EventSource cannot send the token.
async function readEvents(signal) {
  const reader = (await request("/ui/events", signal)).body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const events = (rest + chunk.value).split("\n\n");
    rest = events.pop();
    if (events.length > 0) await update(JSON.parse(events.at(-1).slice("data:".length)));
  }
}

/// Replaces the stream. A hidden tab has none, because a browser opens only six connections to a server.
let connection;
async function connect() {
  connection?.abort();
  connection = new AbortController();
  const { signal } = connection;
  while (!signal.aborted && !document.hidden && byId("login").hidden) {
    await readEvents(signal).catch((error) => {
      if (signal.aborted) return;
      if (byId("login").hidden) showVerdict("bad", `This page cannot be updated: ${error.message}`);
      else showVerdict("none", "Sign in to see this page.");
    });
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
  }
}

byId("login").addEventListener("submit", (event) => {
  event.preventDefault();
  token = byId("token").value.trim();
  byId("login").hidden = true;
  connect();
});
byId("search").addEventListener("submit", (event) => {
  event.preventDefault();
  const text = byId("text").value.trim();
  if (text) find(text).catch((error) => show("found", error.message, note));
});
addEventListener("hashchange", updateRelatives);
document.addEventListener("visibilitychange", connect);
connect();
