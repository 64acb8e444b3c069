// Asks for the answers of `kubectl gc stuck` and `kubectl gc why`. Only `kubectl gc ui` serves them.

import { get } from "./server.js";
import { slowSearch } from "./slow.js";

/// `state` is loading, read, failed, or absent if gc-daemon serves the page itself.
const NO_DIAGNOSIS = { state: "loading", causes: [], data: [], gaps: [] };

/// The search of each namespace that was chosen. A command of one answer must never be shown for another namespace.
const searches = new Map();

function newSearch(namespace) {
  const search = { diagnosis: NO_DIAGNOSIS };
  const onAnswer = (answer, readAt, version) => {
    search.diagnosis = { ...answer, state: "read", readAt, earlier: JSON.parse(version) };
  };
  const onError = (error, isAbsent) => {
    // The last answer stays, with its warnings.
    search.diagnosis = isAbsent ? { ...NO_DIAGNOSIS, state: "absent" } :
      { ...search.diagnosis, state: "failed", gaps: [`The causes were not read: ${error.message}`] };
  };
  search.ask = slowSearch("/ui/why", { namespace }, onAnswer, onError);
  return search;
}

/// Returns the answer so far for `namespace`, which is empty for all. Asks again if the `groups` of /ui/stuck have
/// changed, and then calls `onChange`. The answer has the `earlier` groups, for which it was asked.
export function readDiagnosis(namespace, groups, onChange) {
  if (!searches.has(namespace)) searches.set(namespace, newSearch(namespace));
  const search = searches.get(namespace);
  const version = JSON.stringify(groups.map(({ finalizer, count, objects }) => ({ finalizer, count, objects: objects.map(({ uid }) => ({ uid })) })));
  if (groups.length > 0) search.ask(version, onChange);
  return search.diagnosis;
}

/// The answer for one object, with a `state` as above.
export async function askWhy({ apiVersion, kind, namespace = "", name }) {
  try {
    return { ...await get("/ui/why", { apiVersion, kind, namespace, name }), state: "read", readAt: Date.now() };
  } catch (error) {
    return { state: "failed", error: error.message };
  }
}
