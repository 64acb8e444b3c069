// Finds objects that exist, and objects that were deleted.

import { html, link, note, number, show, time, title } from "./dom.js";
import { chosenNamespace, get } from "./server.js";

const WEEK_SECONDS = 7 * 86400;
const DELETED_MAX = 10;

function deletedObjects({ count, objects, causes }) {
  const row = (object) => {
    const cause = object.cause !== object.uid && causes.find(({ uid }) => uid === object.cause);
    const because = !cause ? "" : cause.wasObserved ? `, because ${title(cause)} was deleted` : `. ${cause.explanation}`;
    return html("li", {}, html("div", {}, title(object),
      html("small", {}, `${object.isTerminating ? "terminating since" : "deleted"} ${time(object.time)}${because}`)));
  };
  return count === 0 ? "" : [
    html("h3", {}, "Deleted"),
    html("ul", {}, objects.map(row)),
    count > objects.length ? note(`and ${number(count - objects.length)} more that were deleted later`) : "",
  ];
}

let searches = 0;
export async function find(text) {
  const [namespace, id] = [chosenNamespace(), ++searches];
  if (!text) return show("found", "", () => "");
  const [found, deleted] = await Promise.all([
    get("/ui/search", { text, namespace }),
    // In `pod shop/web`, the last word is the name.
    get("/ui/deleted", { search: text.split(" ").at(-1), namespace, since: WEEK_SECONDS, limit: DELETED_MAX }),
  ]);
  if (id !== searches) return;
  location.hash = found.length === 1 ? encodeURIComponent(found[0].uid) : "";
  show("found", { found, deleted, namespace }, () => found.length + deleted.count === 0 ?
    note(`No object${namespace && ` in ${namespace}`} has this name, and the journal has no deletion of one.`) : [
      found.length === 0 ? "" : html("ul", {}, found.map((it) => html("li", {}, link(it)))),
      deletedObjects(deleted),
    ]);
}
