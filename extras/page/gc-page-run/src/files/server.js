// Sends requests to gc-daemon.

import { address, chosenNamespace, portToken } from "./address.js";

/// An event comes every two seconds. After this time without one, the page says that it does not know the state.
const SILENCE_MAX_MS = 10000;
const LOST = "the connection was lost";

/// The token of a plain port, or the one that the user has entered on the secure port, which is lost with the page.
let token = portToken;
export const useToken = (text) => { token = text; };
export const hasToken = () => token !== "";
export const isSignedIn = () => token !== portToken;

/// Aborts the requests in flight. A browser opens only six connections to a server, so hanging ones must not stay.
let requests = new AbortController();
/// Whether the stream of events works. While it does not, the page repeats no other request.
let isStreaming = false;
export const isConnected = () => isStreaming;

export function disconnect() {
  isStreaming = false;
  requests.abort(new Error(LOST));
  requests = new AbortController();
}

export const send = (target, signal = requests.signal) =>
  fetch(target, { headers: token ? { Authorization: `Bearer ${token}` } : {}, signal });

async function request(target, signal) {
  const response = await send(target, signal);
  if (!response.ok) throw Object.assign(new Error((await response.text()).trim()), { status: response.status });
  return response;
}

/// `fetch` has only this type for all errors of the network, and its message helps nobody.
export const isNetworkError = (error) => error instanceof TypeError;

export async function get(path, parameters) {
  try {
    return await (await request(address(path, parameters))).json();
  } catch (error) {
    throw isNetworkError(error) ? new Error(LOST) : error;
  }
}

/// Passes server-sent events to `update` until the stream ends. EventSource cannot send the token.
export async function readEvents(signal, update) {
  const silence = new AbortController();
  const startTimer = () => setTimeout(() => silence.abort(), SILENCE_MAX_MS);
  let timer = startTimer();
  try {
    const target = address("/ui/events", { namespace: chosenNamespace() });
    const response = await request(target, AbortSignal.any([signal, silence.signal]));
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    let hasEvent = false;
    for (let chunk = await reader.read(); !chunk.done && !signal.aborted; chunk = await reader.read()) {
      const events = (rest + chunk.value).split("\n\n");
      rest = events.pop();
      if (events.length === 0) continue;
      clearTimeout(timer);
      timer = startTimer();
      hasEvent = true;
      isStreaming = true;
      update(JSON.parse(events.at(-1).slice("data:".length)));
    }
    if (!hasEvent) throw new Error("the server has sent no data");
  } catch (error) {
    throw silence.signal.aborted ? new Error("the program that serves this page, or its port-forward, does not answer") : error;
  } finally {
    clearTimeout(timer);
  }
}
