// Asks for the answers that only `kubectl gc ui` serves. Each takes a search of the whole cluster.

import { get } from "./server.js";

/// The pause after a search is this multiple of its duration.
const PAUSE_FACTOR = 10;
/// An answer can change without a deletion, so it is also read again after this time.
const AGE_MAX_MS = 120000;

/// Returns a function that asks for `path` with `parameters` if its `version` has changed, and then calls its `onChange`.
/// `onAnswer` gets each answer, and `onError` each error and whether gc-daemon serves the page itself.
export function slowSearch(path, parameters, onAnswer, onError) {
  let request = { nextAt: 0 };
  let isAbsent = false;
  return (version, onChange) => {
    const askedAt = performance.now();
    const isOutdated = request.version !== version || request.askedAt + AGE_MAX_MS < askedAt;
    if (isAbsent || !isOutdated || askedAt < request.nextAt) return;
    request = { version, askedAt, nextAt: Infinity };
    get(path, parameters)
      .then(onAnswer)
      .catch((error) => {
        // A token may lack the permission for a path that gc-daemon does not have.
        isAbsent = [403, 404].includes(error.status);
        onError(error, isAbsent);
        request.version = undefined;
      })
      .finally(() => {
        request.nextAt = performance.now() + PAUSE_FACTOR * (performance.now() - askedAt);
        onChange();
      });
  };
}
