// Sends requests to gc-daemon.

import { byId } from "./dom.js";

/// The token of a plain port, which is part of the page's address.
const portToken = new URLSearchParams(location.search).get("token") ?? "";

/// That token, or the one that the user has entered on the secure port, which is lost when the page is closed.
let token = portToken;
export const useToken = (text) => { token = text; };

/// The namespace that the user has chosen; empty for all. It is part of the page's address, so a reload keeps it.
export const chosenNamespace = () => new URLSearchParams(location.search).get("namespace") ?? "";

/// The address of `path` with those `parameters` that are not empty.
export function address(path, parameters = {}) {
  const pairs = Object.entries(parameters).filter(([, value]) => value !== "");
  return pairs.length === 0 ? path : `${path}?${pairs.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join("&")}`;
}

/// The address for a link to `target`. A link cannot send the token in a header.
export function linkTo(target) {
  const url = new URL(target, location.href);
  if (portToken) url.searchParams.set("token", portToken);
  return url.pathname + url.search;
}

async function request(address, signal) {
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  const response = await fetch(address, { headers, signal });
  if (response.status === 401) byId("login").hidden = false;
  if (!response.ok) throw Object.assign(new Error((await response.text()).trim()), { status: response.status });
  return response;
}

export const get = async (path, parameters) => (await request(address(path, parameters))).json();

/// Passes server-sent events to `update` until the stream ends. EventSource cannot send the token.
export async function readEvents(signal, update) {
  const response = await request(address("/ui/events", { namespace: chosenNamespace(), waiting: "false" }), signal);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const events = (rest + chunk.value).split("\n\n");
    rest = events.pop();
    if (events.length > 0) await update(JSON.parse(events.at(-1).slice("data:".length)));
  }
}
