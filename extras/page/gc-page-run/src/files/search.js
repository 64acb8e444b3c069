// Finds objects that exist, and objects that were deleted.

import { chosenNamespace, searchedText } from "./address.js";
import { html, link, note, path, show, time, title, when } from "./dom.js";
import { coveredSince } from "./past.js";
import { get, isConnected } from "./server.js";
import { unread } from "./stuck.js";

const WEEK_SECONDS = 7 * 86400;
const DELETED_MAX = 10;

/// The search for the text of the address. It gets `isSent`, and later an `answer` or an `error`.
let search = {};
/// Makes the next update of the page search again. With `opensGraph`, it shows the graph if it finds one object.
export const find = (options = {}) => { search = { ...options }; };

/// In `pod shop/web`, the last word is the name.
const searchedName = () => searchedText().split(" ").at(-1);

async function send(own, onChange) {
  own.isSent = true;
  const namespace = chosenNamespace();
  const readAt = Date.now();
  try {
    const [found, deleted] = await Promise.all([
      get("/ui/search", { text: searchedText(), namespace }),
      get("/ui/deleted", { search: searchedName(), namespace, since: WEEK_SECONDS, limit: DELETED_MAX }),
    ]);
    own.answer = { found, deleted, readAt };
    if (own === search && own.opensGraph && found.length === 1) location.replace(`#${encodeURIComponent(found[0].uid)}`);
  } catch (error) {
    own.error = error.message;
  }
  onChange();
}

/// The matching objects that only the past knows, because they were deleted before the journal began.
function fromPast(past, deleted) {
  const name = searchedName().toLowerCase();
  const isMatch = (object) => object.uid === name || `${object.resource}/${path(object)}`.toLowerCase().includes(name);
  const isChosen = (object) => ["", object.kind === "Namespace" ? object.name : object.namespace].includes(chosenNamespace());
  const isNew = (object) => !deleted.objects.some(({ uid }) => uid === object.uid);
  return past.rows.flatMap((row) => row.objects).filter((object) => isMatch(object) && isChosen(object) && isNew(object));
}

function deletedObjects({ count, objects, causes }, earlier) {
  const row = (object) => {
    const cause = object.cause !== object.uid && causes.find(({ uid }) => uid === object.cause);
    const because = !cause ? "" : cause.wasObserved ? `, because ${title(cause)} was deleted` : `. ${cause.explanation}`;
    return html("li", {}, html("div", {}, title(object),
      html("small", {}, `${object.isTerminating ? "terminating since" : "deleted"} ${when(object)}${because}`)));
  };
  const rows = [...earlier.slice(0, DELETED_MAX), ...objects];
  return rows.length === 0 ? "" : [
    html("h3", {}, "Deleted"),
    html("ul", {}, rows.map(row)),
    count > objects.length || earlier.length > DELETED_MAX ? note("There are more; search for a longer name.") : "",
  ];
}

function render({ found, deleted, readAt, earlier, since, gap, scope }) {
  if (found.length + deleted.count + earlier.length > 0) {
    return [found.length === 0 ? "" : html("ul", {}, found.map((it) => html("li", {}, link(it)))), deletedObjects(deleted, earlier)];
  }
  if (gap) return note(`Nothing was found. ${gap}`);
  const where = chosenNamespace() && ` in ${chosenNamespace()}`;
  return note(`No object${where} with this name was found at ${time(readAt)}, and no deletion of one since ${time(since)}.${scope}`);
}

/// Shows the result, and calls `onChange` when it arrives. `gap` says why an empty result proves nothing.
export function showFound(past, gap, status, onChange) {
  if (!searchedText()) return show("found", "", () => "");
  if (!search.isSent && isConnected()) send(search, onChange);
  if (!search.answer) return show("found", search.error ? `The search has failed: ${search.error}.` : gap || "Searching…", note);
  const { deleted } = search.answer;
  const scope = !status.mayListAll ? " Only what you may list was searched, and only in a namespace that you name, as in shop/web." :
    unread(status) && ` It may exist all the same: ${unread(status)}.`;
  show("found", { ...search.answer, earlier: fromPast(past, deleted), since: coveredSince(deleted, past), gap, scope }, render);
}
