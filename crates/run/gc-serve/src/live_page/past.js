// What `kubectl gc deleted` reads from the API server and the trash. Only `kubectl gc ui` serves it.

import { get } from "./server.js";

/// A search lists every resource. The pause after one is this multiple of its duration.
const PAUSE_FACTOR = 10;
/// A restore changes the answer without a deletion, so it is also read again after this time.
const AGE_MAX_MS = 120000;
const HOUR_MS = 3600000;
const GONE = ["destroyed", "volumeDeleted", "claimDeleted"];

/// `state` is loading, read, failed, or absent if gc-daemon serves the page itself.
let past = { state: "loading", rows: [], volumes: [], gaps: [] };
let request = { nextAt: 0 };

/// Whether two entries are about one claim or one volume.
export const isSameDisk = (first, second) =>
  Boolean(first.claim && first.claim.uid === second.claim?.uid || first.volume && first.volume.name === second.volume?.name);

/// The API server forgets a deletion within minutes, but the page shows it for an hour.
function keepForgotten(answer) {
  const isRecent = ({ time }) => Date.now() - Date.parse(time) < HOUR_MS;
  const uids = new Set(answer.rows.flatMap((row) => row.uids));
  const rows = past.rows.filter((row) => isRecent(row) && !uids.has(row.uid));
  const volumes = past.volumes.filter((old) =>
    isRecent(old) && GONE.includes(old.fate) && !answer.volumes.some((volume) => isSameDisk(old, volume)));
  return {
    state: "read",
    since: [past.since, answer.since].filter((it) => it).sort()[0],
    gaps: answer.gaps,
    rows: [...answer.rows, ...rows.map((row) => ({ ...row, command: null, isForgotten: true }))],
    volumes: [...answer.volumes, ...volumes],
  };
}

/// Returns the answer so far. Asks again if `version` has changed, and then calls `onChange`.
export function readPast(version, onChange) {
  const askedAt = performance.now();
  const isOutdated = request.version !== version || request.askedAt + AGE_MAX_MS < askedAt;
  if (past.state === "absent" || !isOutdated || askedAt < request.nextAt) return past;
  request = { version, askedAt, nextAt: Infinity };
  get("/ui/past")
    .then((answer) => { past = keepForgotten(answer); })
    .catch((error) => {
      // A token may lack the permission for a path that gc-daemon does not have.
      const isAbsent = [403, 404].includes(error.status);
      past = isAbsent ? { ...past, state: "absent" } : { ...past, state: "failed", gaps: [`The API server's past was not read: ${error.message}`] };
      request.version = undefined;
    })
    .finally(() => {
      request.nextAt = performance.now() + PAUSE_FACTOR * (performance.now() - askedAt);
      onChange();
    });
  return past;
}
