// Calls the public HTTP API.
import { token } from "./session.js"

/** The URL that served the page, including a proxy's path prefix. */
export const home = location.origin + location.pathname.replace(/\/[^/]*$/, "")

export const client = {
  /** The node that gets requests. The monitor changes it after a failover. */
  node: home,
  /** @type {((error: APIError) => void) | undefined} */
  onUnauthorized: undefined,
}

export class APIError extends Error {
  /** @param {number} status 0 if there was no response. @param {string} title @param {string} detail */
  constructor(status, title, detail, type = "") {
    super(detail)
    this.status = status
    this.title = title
    this.type = type
    /** In seconds, or 0 if the response names no time. */
    this.retryAfter = 0
    /** The field of the request that the problem is about, if any. */
    this.field = ""
  }
}

/** @param {unknown} error @param {string} name */
export const isProblem = (error, name) => error instanceof APIError && error.type === `/problems/${name}`

/** @typedef {Record<string, string | number | null | undefined>} Query */

/**
 * Appends the parameters that have a value.
 * @param {string} path
 * @param {Query} query
 */
export function withQuery(path, query) {
  const pairs = Object.entries(query).map(([name, value]) => [name, `${value ?? ""}`]).filter(([, value]) => value)
  // The server refuses a name that starts with +, which is how URLSearchParams writes a space.
  return pairs.length ? `${path}?${new URLSearchParams(pairs).toString().replaceAll("+", "%20")}` : path
}

/**
 * @typedef {object} Options
 * @property {string} [node]
 * @property {string} [body] JSON text.
 * @property {string} [method] POST by default if there is a body.
 * @property {Record<string, string>} [headers]
 * @property {number} [timeout] In milliseconds.
 * @property {AbortSignal} [signal]
 */

/**
 * Returns a successful response, or throws an APIError.
 * @param {string} path
 * @param {Options} options
 */
export async function request(path, { node = client.node, body, method, headers = {}, timeout = 15000, signal } = {}) {
  const controller = new AbortController()
  const abort = () => controller.abort()
  const timer = setTimeout(abort, signal?.aborted ? 0 : timeout)
  signal?.addEventListener("abort", abort)
  const sentToken = token
  if (token) headers = { Authorization: `Bearer ${token}`, ...headers }
  if (body) headers = { "Content-Type": "application/json", ...headers }
  let response, text
  try {
    method = method ?? (body ? "POST" : "GET")
    response = await fetch(node + path, { method, headers, body, signal: controller.signal })
    text = await response.text()
  } catch {
    throw new APIError(0, "No response", `Check that ${new URL(node).host} is running and reachable.`)
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener("abort", abort)
  }
  if (response.ok) return { text, headers: response.headers }
  const problem = response.headers.get("Content-Type")?.startsWith("application/problem+json")
    ? JSON.parse(text)
    : { title: `HTTP ${response.status}`, detail: "A proxy responded instead of the node. Check the proxy's log." }
  const error = new APIError(response.status, problem.title, problem.detail, problem.type)
  error.field = problem.field ?? ""
  error.retryAfter = Number(response.headers.get("Retry-After")) || 0
  if (error.status === 401 && node === client.node && sentToken === token) client.onUnauthorized?.(error)
  throw error
}

/** @param {string} path @param {Options} [options] @returns {Promise<any>} */
export const json = async (path, options) => JSON.parse((await request(path, options)).text)

/**
 * The curl command for a write.
 * @param {string} path
 * @param {string} body
 */
export function curl(path, body, method = "POST") {
  const quote = (/** @type {string} */ text) => /^[\w:/.-]+$/.test(text) ? text : `'${text.replace(/'/g, "'\\''")}'`
  return [
    `curl ${method === "POST" ? "" : `-X ${method} `}${quote(client.node + path)}`,
    ...token ? ['--cacert "$TANDEM_CA"', '--oauth2-bearer "$TANDEM_TOKEN"'] : [],
    "-H 'Content-Type: application/json'",
    `-d ${quote(body)}`,
  ].join(" \\\n  ")
}

/** @param {number} milliseconds @returns {Promise<void>} */
export const sleep = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds))

/**
 * Repeats a step until the signal aborts. Hidden tabs skip it, because all tabs share six connections to a node.
 * @param {AbortSignal} signal
 * @param {number} pause In milliseconds.
 * @param {() => Promise<unknown>} step
 */
export async function poll(signal, pause, step) {
  while (!signal.aborted) {
    if (!document.hidden) await step()
    await sleep(pause)
  }
}
