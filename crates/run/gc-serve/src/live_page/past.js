// What `kubectl gc deleted` reads from the API server and the trash. Only `kubectl gc ui` serves it.

import { slowSearch } from "./slow.js";

const HOUR_MS = 3600000;
const GONE = ["destroyed", "volumeDeleted", "claimDeleted"];

/// `state` is loading, read, failed, or absent if gc-daemon serves the page itself.
let past = { state: "loading", rows: [], volumes: [], gaps: [] };

/// Whether two entries are about one claim or one volume.
export const isSameDisk = (first, second) =>
  Boolean(first.claim && first.claim.uid === second.claim?.uid || first.volume && first.volume.name === second.volume?.name);

const forgotten = (row) => ({ ...row, command: null, isForgotten: true });

/// The API server forgets a deletion within minutes, but the page shows it for an hour.
function keepForgotten(answer, readAt) {
  const isRecent = ({ time }) => Date.now() - Date.parse(time) < HOUR_MS;
  const uids = new Set(answer.rows.flatMap((row) => row.uids));
  const rows = past.rows.filter((row) => isRecent(row) && !uids.has(row.uid));
  const volumes = past.volumes.filter((old) =>
    isRecent(old) && GONE.includes(old.fate) && !answer.volumes.some((volume) => isSameDisk(old, volume)));
  return {
    state: "read",
    readAt,
    since: [past.since, answer.since].filter((it) => it).sort()[0],
    gaps: answer.gaps,
    rows: [...answer.rows, ...rows.map(forgotten)],
    volumes: [...answer.volumes, ...volumes],
  };
}

const search = slowSearch("/ui/past", {}, (answer, readAt) => { past = keepForgotten(answer, readAt); }, (error, isAbsent) => {
  past = isAbsent ? { ...past, state: "absent" } : { ...past, state: "failed", gaps: [`The API server's past was not read: ${error.message}`] };
});

/// The rows about one namespace. Of a deletion in many namespaces, that is only the part in this one.
export function rowsIn({ rows }, namespace) {
  const parts = rows.flatMap((row) => row.parts?.map((part) => row.isForgotten ? forgotten(part) : part) ?? row);
  return parts.filter(({ namespaces }) => namespaces.includes(namespace));
}

/// The time in milliseconds since which an answer of /ui/deleted or the past has all deletions.
export function coveredSince({ since, completeSince }, past) {
  return Math.min(Math.max(Date.parse(since), Date.parse(completeSince)), past.since ? Date.parse(past.since) : Infinity);
}

/// Returns the answer so far. Asks again if `version` has changed, and then calls `onChange`.
export function readPast(version, onChange) {
  search(version, onChange);
  return past;
}
