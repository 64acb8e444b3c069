// The page's address is its state: the namespace, the search, and after `#` the object of the graph.

const parameter = (name) => new URLSearchParams(location.search).get(name) ?? "";

/// The namespace that the user has chosen; empty for all.
export const chosenNamespace = () => parameter("namespace");
export const searchedText = () => parameter("find");
export const selectedUid = () => decodeURIComponent(location.hash.slice(1));
/// gc-daemon in a pod knows no name of its cluster, so `kubectl gc ui` passes that of the user's context.
export const clusterName = () => parameter("cluster");
/// The token of a plain port.
export const portToken = parameter("token");

/// The address of `path` with those `parameters` that are not empty.
export function address(path, parameters = {}) {
  const pairs = Object.entries(parameters).filter(([, value]) => value !== "");
  return pairs.length === 0 ? path : `${path}?${pairs.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&")}`;
}

/// The address for a link to data. A link cannot send the token in a header.
export const linkTo = (path, parameters) => address(path, { ...parameters, token: portToken });

/// Adds an entry to the browser's history, in which `changes` replace parameters and no graph is open.
export function goTo(changes) {
  const target = address(location.pathname, { ...Object.fromEntries(new URLSearchParams(location.search)), ...changes });
  if (target !== location.pathname + location.search + location.hash) history.pushState(null, "", target);
}
