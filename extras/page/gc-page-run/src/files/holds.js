// The deletions that --cascade-limit holds, or that a dry run would have held.

import { chosenNamespace } from "./address.js";
import { button, byId, command, html, link, note, number, plural, replaceBox, show, time, withheld } from "./dom.js";

/// This many rows are shown until the user asks for all.
const ROWS = 5;
/// gc-daemon stops counting above this number.
const COUNTED_MAX = 20000;
const RESOURCES_MAX = 3;

/// Whether the hold keeps claims or other objects with data.
export const hasData = ({ data = [], resources }) => data.length > 0 || "persistentvolumeclaims" in resources;

function dataAtStake({ resource, count, names = [], destroys }) {
  const named = names.length === 0 ? "" : `: ${names.join(", ")}${count > names.length ? ` and ${number(count - names.length)} more` : ""}`;
  return html("small", {}, html("strong", { class: "confirm" }, `${number(count)} ${resource}`), named, destroys && `. At stake: ${destroys}.`);
}

function size({ objects, resources }) {
  const largest = Object.entries(resources).sort(([, a], [, b]) => b - a);
  const named = largest.slice(0, RESOURCES_MAX).map(([resource, count]) => `${number(count)} ${resource}`);
  const others = largest.length > RESOURCES_MAX ? [plural(largest.length - RESOURCES_MAX, "other resource")] : [];
  const total = objects > COUNTED_MAX ? `More than ${plural(COUNTED_MAX, "object")}` : plural(objects, "object");
  return [html("strong", {}, total), named.length > 0 ? `: ${[...named, ...others].join(", ")}` : ""];
}

/// Both commands look alike, so the word that decides is marked.
function markedCommand(text) {
  const [, before, verb, after] = text.match(/^(.*? held )(keep|confirm)( .*)$/) ?? ["", text, "", ""];
  return command(before, html("b", { class: verb }, verb), after);
}

function row({ since, hold }) {
  const owner = hold.wouldHaveHeld ? undefined : hold.cause.Owner;
  const commands = [hold.keepCommand, hold.confirmCommand].filter((it) => it);
  return html("li", {},
    html("div", {},
      owner ? link(owner, hold.title) : hold.title,
      hold.namespace ? html("small", { class: "where" }, ` in ${hold.namespace}`) : "",
      html("small", {}, size(hold), since ? ` · ${time(since)}` : ""),
      (hold.data ?? []).map(dataAtStake)),
    commands.length > 0 ? html("div", {}, commands.map(markedCommand)) : "");
}

function advice(items, isDryRun) {
  const code = (text) => html("code", {}, text);
  if (isDryRun) {
    return note("A dry run holds nothing: the cluster's garbage collector deletes these objects. What is gone is listed above.");
  }
  const canConfirm = items.some(({ hold }) => hold.confirmCommand);
  return note(code("keep"), " saves the objects", canConfirm ?
    [", and ", code("confirm"), " deletes them. Both commands ask first."] :
    [". To delete them, restart gc-daemon with a higher ", code("--cascade-limit"), ", or with none."]);
}

let showsAll = false;
export function showHolds(status) {
  const { heldCascades: { count, selected = count, items }, isDryRun, hasCascadeLimit } = status;
  const namespace = chosenNamespace();
  show("h-held", isDryRun ? "Would have held" : "Held deletions", (text) => text);
  // Real holds need a decision, so they come first. All others go to the end of the page.
  const [section, place] = [byId("held").parentElement, byId(count > 0 && !isDryRun ? "first" : "last")];
  if (section.parentElement !== place) place.append(section);
  const isEmpty = selected === 0 && items.length === 0;
  const none = hasCascadeLimit || count > 0 ? `No deletion ${isDryRun ? "would be" : "is"} held${namespace && ` in ${namespace}`}.` : "";
  replaceBox("held", isEmpty ? none : undefined);
  show("held", { count, selected, items, isDryRun, hasCascadeLimit, namespace, showsAll }, () => {
    if (selected > 0 && items.length === 0) return withheld(selected);
    const unlisted = selected > items.length ?
      note(`${number(selected - items.length)} more are not listed. Choose a namespace, or run `, html("code", {}, status.heldCommand), ".") : "";
    if (isEmpty) return "";
    const toggle = () => {
      showsAll = !showsAll;
      showHolds(status);
      if (!showsAll) byId("h-held").scrollIntoView({ block: "nearest" });
    };
    return [
      advice(items, isDryRun),
      html("ul", { class: "holds" }, items.slice(0, showsAll ? undefined : ROWS).map(row)),
      items.length > ROWS ? button("all-holds", showsAll ? `Show the first ${ROWS}` : `Show all ${items.length}`, toggle) : "",
      unlisted,
    ];
  });
}
