// Everything that keeps objects from being deleted, other than holds and finalizers.

import { html, note, number, replaceBox, show, time, withheld } from "./dom.js";

/// Returns the number of problems.
export function showProblems(status) {
  const problem = ({ name, message, since }, what) => html("article", {},
    // The message has the UID, too.
    html("h3", {}, `${name.replace(/ \([^()]*\)/, "")} ${what}`),
    html("p", {}, message, since && ` (since ${time(since)})`));
  const lists = [
    ["cannot be listed or watched", status.failingKinds], ["is not served", status.unservedKinds],
    // An observer only reads, so a failure is its own, and says nothing about the object. The first line counts these.
    ["cannot be processed by gc-daemon", status.isDryRun ? { count: 0 } : status.failingObjects],
    [status.isDryRun ? "would wait to be orphaned" : "waits to be orphaned", status.waitingOrphanedOwners],
    ["is malformed", status.malformedObjects],
  ].filter(([, { count }]) => count > 0);
  const isPartial = status.watchedNamespace || status.ignoredKindCount;
  const none = isPartial ? "The objects that are read have no other problem." : "There is no other problem.";
  replaceBox("problems", lists.length === 0 ? none : undefined);
  show("problems", lists, () =>
    lists.map(([what, { count, items }]) => items.length === 0 ? withheld(count) : [
      items.map((it) => problem(it, what)),
      count > items.length ? note(`${number(count - items.length)} more of these are not listed.`) : "",
    ]));
  return lists.reduce((sum, [, { count }]) => sum + count, 0);
}
