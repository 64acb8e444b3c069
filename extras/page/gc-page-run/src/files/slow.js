// Asks for the answers that only `kubectl gc ui` serves. Each takes a search of the whole cluster.

import { get, isConnected } from "./server.js";

/// The pause after a search is this multiple of its duration.
const PAUSE_FACTOR = 10;
/// The pause after a failure. Its duration is that of a timeout, and says nothing about the cost of a search.
const RETRY_MS = 5000;
/// An answer can change without a deletion, so it is also read again after this time.
const AGE_MAX_MS = 120000;

/// The searches that began before this time are repeated without a pause.
let expiredAt = 0;
/// For a change that makes the answers wrong, such as the end of an outage.
export const expireSearches = () => { expiredAt = performance.now(); };

/// Returns a function that asks for `path` with `parameters` if its `version` has changed, and then calls its `onChange`.
/// `onAnswer` gets each answer with the time and the version of its request, and `onError` each error and whether
/// gc-daemon serves the page itself.
export function slowSearch(path, parameters, onAnswer, onError) {
  let request = { nextAt: 0 };
  let isAbsent = false;
  return (version, onChange) => {
    const askedAt = performance.now();
    const isOutdated = request.version !== version || request.askedAt + AGE_MAX_MS < askedAt;
    const isDue = request.askedAt < expiredAt || isOutdated && request.nextAt <= askedAt;
    if (isAbsent || request.isPending || !isDue || !isConnected()) return;
    request = { version, askedAt, isPending: true };
    const readAt = Date.now();
    get(path, parameters)
      .then((answer) => {
        onAnswer(answer, readAt, version);
        request = { version, askedAt, nextAt: performance.now() + PAUSE_FACTOR * (performance.now() - askedAt) };
      })
      .catch((error) => {
        // A token may lack the permission for a path that gc-daemon does not have.
        isAbsent = [403, 404].includes(error.status);
        onError(error, isAbsent);
        request = { askedAt, nextAt: performance.now() + RETRY_MS };
      })
      .finally(onChange);
  };
}
