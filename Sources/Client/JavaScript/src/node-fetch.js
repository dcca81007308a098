import { Buffer } from "node:buffer";
import http from "node:http";
import https from "node:https";

/** Clients share their connections, because some applications create a client for each request. */
const byCA = new Map();
/** Some firewalls refuse a request without this header. Every other `fetch` sends its own. */
const userAgent = "tandem-client-javascript";
const fetchAtImport = globalThis.fetch;
const dispatcherKeys = [1, 2].map((version) => Symbol.for(`undici.globalDispatcher.${version}`));

/**
 * The part of `fetch` that the client uses, on connections of its own. The built-in one has no option for a CA, and
 * shares its proxy settings and connection limits with the application.
 * @param {string} [ca] The only trusted certificates, as PEM.
 * @returns {NonNullable<import("./cluster.js").Platform["fetch"]>}
 */
export function directFetch(ca) {
  if (!byCA.has(ca)) byCA.set(ca, pooledFetch(ca));
  return byCA.get(ca);
}

/**
 * @param {string} url
 * @param {RequestInit} init
 * @returns {Promise<Response>}
 */
export function defaultFetch(url, init) {
  return (isFetchCustomized() ? fetch : directFetch())(url, init);
}

/** Whether the application has mocked the global `fetch`, or given it settings such as a proxy or a CA. */
export function isFetchCustomized() {
  const isReplaced = globalThis.fetch !== fetchAtImport || fetchAtImport?.name !== "fetch";
  return isReplaced || !dispatcherKeys.every((key) => isDefaultDispatcher(Reflect.get(globalThis, key)));
}

/**
 * undici has no public way to read an agent's settings. If its fields change, the agent counts as customized.
 * @param {any} dispatcher
 */
function isDefaultDispatcher(dispatcher) {
  // This wrapper only presents the dispatcher of version 2 to older copies of undici.
  if (dispatcher === undefined || dispatcher.constructor.name === "Dispatcher1Wrapper") return true;
  const { name, prototype } = dispatcher.constructor;
  const fields = Object.getOwnPropertySymbols(dispatcher).map((key) => [key.description, dispatcher[key]]);
  const { options, factory } = Object.fromEntries(fields);
  const isPlain = name === "Agent" && dispatcher.dispatch === prototype.dispatch && factory?.name === "defaultFactory";
  const isUnset = (/** @type {unknown} */ value) => value === undefined || value === Infinity;
  return isPlain && options !== undefined && Object.values(options).every(isUnset);
}

/**
 * @param {string} [ca]
 * @returns {import("./cluster.js").Platform["fetch"]}
 */
function pooledFetch(ca) {
  // Idle connections are closed before a node closes them.
  const settings = { keepAlive: true, timeout: 30_000 };
  const plain = { protocol: http, agent: new http.Agent(settings) };
  const secure = { protocol: https, agent: new https.Agent({ ...settings, ca }) };
  return (url, { method, headers, body, signal }) =>
    new Promise((resolve, reject) => {
      const { protocol, agent } = url.startsWith("https:") ? secure : plain;
      const length = body === undefined ? {} : { "Content-Length": Buffer.byteLength(body) };
      const fields = { "User-Agent": userAgent, ...headers, ...length };
      const request = protocol.request(url, { method, headers: fields, signal, agent });
      request.on("response", resolve);
      request.on("error", (/** @type {Error} */ error) => {
        // If a NAT has forgotten one idle connection, each retry would otherwise wait on another dead one.
        if (request.reusedSocket) for (const idle of Object.values(agent.freeSockets).flat()) idle.destroy();
        reject(error);
      });
      request.end(body);
    }).then(toResponse);
}

/** @param {any} incoming An `http.IncomingMessage`. */
function toResponse(incoming) {
  const init = { status: incoming.statusCode, headers: incoming.headers };
  if (init.status === 204) {
    incoming.resume();
    return new Response(null, init);
  }
  const chunks = incoming[Symbol.asyncIterator]();
  const body = new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void incoming.destroy(),
  });
  return new Response(body, init);
}
