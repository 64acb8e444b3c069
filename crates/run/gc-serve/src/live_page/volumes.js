// What was destroyed, and what can still be saved: the claims and volumes of `kubectl gc deleted`, and held data.

import { button, byId, command, html, link, note, number, path, plural, show, time, title } from "./dom.js";
import { hasData } from "./holds.js";

/// This many rows of a list are shown until the user asks for all.
const ROWS = 4;
const OF_CLAIMS = ["claimTerminating", "namespaceTerminating"];
const SAVABLE = [...OF_CLAIMS, "volumeTerminating", "volumeReclaiming"];
const GONE = ["destroyed", "volumeDeleted", "claimDeleted"];

const fates = {
  claimTerminating: "claim is terminating",
  namespaceTerminating: "namespace is terminating",
  volumeTerminating: "volume is terminating",
  volumeReclaiming: "volume is terminating, disk may be destroyed",
  volumeRemains: "claim is gone, volume exists",
  destroyed: "destroyed, with its disk",
  volumeDeleted: "volume is gone, disk may be destroyed",
  claimDeleted: "claim is gone, no volume is known",
};
const sum = (counts, names) => names.reduce((total, name) => total + (counts[name] ?? 0), 0);

/// The parts of the first line that concern data, and whether a user should act now.
export function judgeVolumes({ counts = {} } = {}) {
  const were = (count, noun, verb) => count && `${plural(count, noun)} ${count === 1 ? "was" : "were"} ${verb}`;
  const [savable, reclaiming] = [sum(counts, [...OF_CLAIMS, "volumeTerminating"]), counts.volumeReclaiming];
  const parts = [
    were(counts.destroyed, "volume", "destroyed"),
    were(counts.volumeDeleted, counts.destroyed ? "more volume" : "volume", "deleted"),
    were(counts.claimDeleted, "claim", "deleted"),
    reclaiming && `${plural(reclaiming, "volume")} ${reclaiming === 1 ? "is" : "are"} being deleted`,
    savable && `${plural(savable, "volume")} can still be saved`,
  ];
  return { parts: parts.filter((part) => part), isUrgent: savable > 0 };
}

function row({ time: since, fate, claim, volume, cause, retainCommand, keptUntil }) {
  const name = !claim ? `Volume ${volume.name}` : `${volume ? "Volume of" : "Claim"} ${path(claim)}`;
  const existing = retainCommand && (OF_CLAIMS.includes(fate) ? claim : volume);
  const details = [time(since), cause && `with ${title(cause)}`, keptUntil && `kept until ${time(keptUntil)}`];
  return html("li", { title: volume?.name ?? "" },
    html("div", {},
      existing ? link(existing, name) : html("b", {}, name),
      html("small", {}, html("strong", { class: fate }, keptUntil ? "volume is in the trash" : fates[fate]), details.map((detail) => detail ? ` · ${detail}` : ""))),
    retainCommand ? command(retainCommand) : "");
}

/// The lists that show all their rows.
const expanded = new Set();
function list(id, names, { counts, items }, update) {
  const [rows, count] = [items.filter(({ fate }) => names.includes(fate)), sum(counts, names)];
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

/// Joins the commands, each of which has the form `kubectl patch pv VOLUME -p PATCH`.
function retainAll(items, count) {
  const parts = items.filter(({ fate }) => SAVABLE.includes(fate)).map(({ retainCommand }) => retainCommand.match(/^(.*? pv )(.*)( -p .*)$/));
  return parts.length < 2 ? "" : html("div", { class: "all" },
    note(`For ${parts.length < count ? "the listed" : "all"} ${number(parts.length)}:`), command(parts[0][1], parts.map((part) => part[2]).join(" "), parts[0][3]));
}

function savable(volumes, held, hasMore, update) {
  const code = (text) => html("code", {}, text);
  return [
    sum(volumes.counts, SAVABLE) === 0 ? "" : html("article", {},
      note("Unless its reclaim policy is ", code("Retain"), ", a volume is destroyed with its claim. Set that policy ",
        "before you delete pods or remove finalizers:"),
      list("terminating", SAVABLE, volumes, update),
      retainAll(volumes.items, sum(volumes.counts, SAVABLE))),
    held === 0 ? "" : html("article", {}, html("p", {},
      html("b", {}, `${hasMore ? "At least " : ""}${plural(held, "held deletion")} ${held === 1 ? "has" : "have"} data.`), " To save it, keep the objects: ",
      button("to-holds", "see the held deletions", () => byId("h-held").scrollIntoView()), ".")),
    !volumes.counts.volumeRemains ? "" : html("article", {},
      note("These volumes have outlived their claims. They are retained, or not destroyed yet."),
      list("remaining", ["volumeRemains"], volumes, update)),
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
  byId("savable").parentElement.hidden = held + sum(volumes.counts, [...SAVABLE, "volumeRemains"]) === 0;
  byId("gone").parentElement.hidden = sum(volumes.counts, GONE) === 0;
}
