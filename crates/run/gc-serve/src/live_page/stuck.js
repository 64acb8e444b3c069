// The objects that are being deleted, by what their metadata shows. Only the plugin reads enough to say why.

import { html, link, note, number, plural, replaceBox, show, why, withheld } from "./dom.js";
import { chosenNamespace } from "./server.js";

function age(seconds) {
  const [size, unit] = [[86400, "d"], [3600, "h"], [60, "min"]].find(([size]) => size <= seconds) ?? [];
  return size ? `at least ${Math.floor(seconds / size)} ${unit}` : "";
}

function heading({ cause, finalizer, count }) {
  const objects = plural(count, "object");
  return {
    Finalizer: ["Finalizer ", html("code", {}, finalizer), ` on ${objects}`],
    NotDeleted: `Not deleted yet: ${objects}`,
    Containers: `Not removed yet: ${plural(count, "pod")}`,
    Nothing: `Nothing holds ${objects} any more`,
  }[cause];
}

function article({ cause, finalizer, count, seconds, objects, holds }) {
  const links = (objects) => objects.map((object, index) => [index ? ", " : "", link(object)]);
  const rows = [
    ["Objects", [links(objects), count > objects.length ? ` and ${number(count - objects.length)} more` : ""]],
    ["Holds", holds.length > 0 && links(holds)],
    ["Ask why", why(cause === "NotDeleted" ? holds[0] ?? objects[0] : objects[0])],
  ];
  return html("article", {},
    html("div", { class: "pair" }, html("h3", {}, heading({ cause, finalizer, count })), html("span", {}, seconds)),
    html("dl", {}, rows.filter(([, text]) => text).map(([label, text]) => [html("dt", {}, label), html("dd", {}, text)])));
}

/// What gc-daemon does not see, as a clause. Empty if it sees everything.
export function unread({ watchedNamespace, ignoredKindCount, failingKinds, failingObjects, isDryRun, notReady }) {
  const kinds = ignoredKindCount + failingKinds.count;
  return [
    watchedNamespace && `only the namespace ${watchedNamespace} is read`,
    kinds && `${plural(kinds, "kind")} ${kinds === 1 ? "is" : "are"} not read`,
    isDryRun && failingObjects.count && `${plural(failingObjects.count, "object")} could not be checked`,
    !kinds && notReady && "not everything has been read yet",
  ].filter((part) => part).join(", and ");
}

export function showStuck({ count, causeCount, causes }, status) {
  // Without the exact ages, the data changes only once a minute.
  const data = causes.map((cause) => ({ ...cause, seconds: age(cause.seconds) }));
  const namespace = chosenNamespace();
  const where = namespace && ` in ${namespace}`;
  const gaps = unread(status);
  const nothing = gaps ? `No stuck object was seen${where}, but ${gaps}.` : `Nothing is stuck${where}.`;
  replaceBox("waiting", count + data.length === 0 ? nothing : undefined);
  show("waiting", { count, causeCount, data, where }, () => [
    html("p", {}, html("strong", {}, plural(count, "object")), `${where} ${count === 1 ? "is" : "are"} being deleted.`),
    data.map((cause) => cause.objects.length === 0 ? withheld(cause.count) : article(cause)),
    causeCount > data.length ? note(`and ${plural(causeCount - data.length, "other cause")}`) : "",
  ]);
}
