// What `kubectl gc deleted` reads from the API server and the trash. Only `kubectl gc ui` serves it.

import { slowSearch } from "./slow.js";

/// `state` is loading, read, failed, or absent if gc-daemon serves the page itself.
let past = { state: "loading", rows: [], volumes: [], gaps: [] };

const search = slowSearch("/ui/past", {}, (answer, readAt) => {
  past = { ...answer, state: "read", readAt };
}, (error, isAbsent) => {
  past = isAbsent ? { ...past, state: "absent" } : { ...past, state: "failed", gaps: [`The API server's past was not read: ${error.message}`] };
});

/// The rows about one namespace. Of a deletion in many namespaces, that is only the part in this one.
export const rowsIn = ({ rows }, namespace) => rows.flatMap((row) => row.parts ?? row).filter(({ confinedTo }) => confinedTo === namespace);

/// The time in milliseconds since which an answer of /ui/deleted or the past has all deletions.
export function coveredSince({ since, completeSince }, past) {
  const journalSince = Math.max(Date.parse(since), Date.parse(completeSince));
  // After a restart, nothing covers the time between the last answer of the past and the start of the new journal.
  return past.since && journalSince <= past.readAt ? Math.min(journalSince, Date.parse(past.since)) : journalSince;
}

/// Returns the answer so far. Asks again if `version` has changed, and then calls `onChange`.
export function readPast(version, onChange) {
  search(version, onChange);
  return past;
}
