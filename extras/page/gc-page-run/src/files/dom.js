// Creates elements and formats values.
// Names of objects are hostile input. They only become text nodes and attributes without code, never HTML.

export const byId = (id) => document.getElementById(id);
const present = (children) => [children].flat(Infinity).filter((child) => child !== "");
const create = (node, attributes, children) => {
  Object.entries(attributes).forEach(([name, value]) => node.setAttribute(name, value));
  node.append(...present(children));
  return node;
};
export const html = (tag, attributes = {}, ...children) => create(document.createElement(tag), attributes, children);
export const svg = (tag, attributes = {}, ...children) =>
  create(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

export const number = (count) => count.toLocaleString("en");
export const plural = (count, one, many = `${one}s`) => `${number(count)} ${count === 1 ? one : many}`;
/// The local time, with the day unless it is today.
export function time(text, hasSeconds = false) {
  const date = new Date(text);
  const day = date.toDateString() === new Date().toDateString() ? {} : { month: "short", day: "numeric" };
  return date.toLocaleString("en", { ...day, hour: "2-digit", minute: "2-digit", second: hasSeconds ? "2-digit" : undefined, hourCycle: "h23" });
}
/// When an object was deleted. If only bounds are known, it says so.
export function when({ time: latest, notBefore, wasSeenLate }) {
  if (wasSeenLate || Date.parse(notBefore) === 0) return `before ${time(latest)}`;
  return !notBefore || time(notBefore) === time(latest) ? time(latest) : `between ${time(notBefore)} and ${time(latest)}`;
}
export const path = ({ namespace, name }) => (namespace ? `${namespace}/${name}` : name || "(unknown name)");
/// A volume is named by its claim, because its own name is only a UID. Entries of old journal files have no kind.
export const title = (object) => object.claim ? `Volume of ${object.claim}` : `${object.kind || object.resource} ${path(object)}`;
export const link = (object, text = title(object)) => html("a", { href: `#${encodeURIComponent(object.uid)}` }, text);
export const note = (...text) => html("p", { class: "note" }, text);

/// How long a button says that it has copied its command.
const COPIED_MS = 2000;

/// A browser offers its clipboard only to a secure or local address. Otherwise the user has to copy the selection.
async function copy(code, button) {
  try {
    await navigator.clipboard.writeText(code.textContent);
    button.textContent = "Copied";
  } catch {
    getSelection().selectAllChildren(code);
    button.textContent = "Selected";
  }
  setTimeout(() => { button.textContent = "Copy"; }, COPIED_MS);
}

/// A command with a button that copies it. The server makes all commands, and has none for some objects.
export function command(...text) {
  if (!text.some((part) => part)) return "";
  const code = html("code", {}, text);
  const button = html("button", { type: "button", class: "copy", "data-key": code.textContent, "aria-live": "polite" }, "Copy");
  button.addEventListener("click", () => copy(code, button));
  return html("span", { class: "command" }, code, button);
}

export const withheld = (count) => note(`${number(count)} not shown, because you have no permission.`);

/// A button that looks like a link. Its `id` lets it keep the focus when the page is updated.
export function button(id, text, onClick, attributes = {}) {
  const node = html("button", { id, type: "button", class: "plain", ...attributes }, text);
  node.addEventListener("click", onClick);
  return node;
}

/// The IDs of the folds that are open.
const unfolded = new Set();
/// Hides `content` under `summary`. Its `id` lets it stay open when the page is updated.
export function fold(id, style, summary, content) {
  const node = html("details", { class: style }, html("summary", { id }, summary), content);
  node.open = unfolded.has(id);
  node.addEventListener("toggle", () => node.open ? unfolded.add(id) : unfolded.delete(id));
  return node;
}

/// Replaces the content of an element if its data has changed, so that a selection stays as long as possible.
const shown = new Map();
export function show(id, data, render) {
  const [element, text] = [byId(id), JSON.stringify(data)];
  if (shown.get(id) === text) return;
  shown.set(id, text);
  const key = (node) => node.id || node.getAttribute("href") || node.dataset.key;
  const focused = element.contains(document.activeElement) && key(document.activeElement);
  element.replaceChildren(...present(render(data)));
  if (focused) [...element.querySelectorAll("a, button, summary")].find((it) => key(it) === focused)?.focus({ preventScroll: true });
}

/// Empties all elements that `show` has filled.
export function clearAll() {
  for (const id of shown.keys()) byId(id).replaceChildren();
  shown.clear();
}

/// The sentences that stand for the empty boxes, by the IDs of these.
const emptyBoxes = new Map();
/// With a `sentence`, hides the box around `id`, and says that in a line at the end of the page. An empty one says nothing.
export function replaceBox(id, sentence) {
  byId(id).parentElement.hidden = sentence !== undefined;
  emptyBoxes.set(id, sentence);
}

/// Writes that line. A `gap` replaces it, because the boxes may be empty only for lack of evidence.
export function showQuiet(gap, knownAt) {
  const sentences = [...emptyBoxes.values()].filter((it) => it).join(" ");
  show("quiet", gap || sentences && `As of ${time(knownAt)}: ${sentences}`, (text) => text);
}
