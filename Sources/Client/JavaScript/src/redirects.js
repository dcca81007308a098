// Decides which redirects to follow. A server that has moved keeps the request's path. A login page does not, and must
// get neither the token nor the message.

/**
 * @typedef {object} Redirect
 * @property {string} target Without its query, which may have secrets.
 * @property {boolean} isMove Whether the server has moved, or another node is the primary.
 */

/**
 * The `Location` of a 3xx response. A browser can't see it.
 * @param {Response} response
 * @param {string} node
 * @param {string} path The request's path, with its query.
 * @returns {Redirect | undefined}
 */
export function readRedirect(response, node, path) {
  const location = response.headers.get("Location");
  if (response.status < 300 || response.status >= 400 || !location) return undefined;
  const target = location.replace(/[?#].*/, "").replace(/\/\/[^/]*@/, "//");
  const origin = originOf(target);
  const keepsPath = decoded(target.slice(origin?.length)).endsWith(decoded(path.split("?")[0]));
  // Proxies send the other statuses for the step from HTTP to HTTPS.
  const allowsHost = [307, 308].includes(response.status) || hostOf(origin ?? "") === hostOf(node);
  return { target, isMove: origin !== undefined && keepsPath && allowsHost };
}

/**
 * Where to repeat a request to `node`. It is never a step from HTTPS to HTTP, which would expose the token.
 * @param {string | undefined} url
 * @param {string} node
 */
export function nextOrigin(url, node) {
  const origin = originOf(url ?? "");
  return node.startsWith("https:") && origin?.startsWith("http:") ? undefined : origin;
}

/** @param {string} url */
const originOf = (url) => /^https?:\/\/[^/]+/.exec(url)?.[0];

/** @param {string} origin */
const hostOf = (origin) => origin.replace(/^https?:\/\/|:\d+$/g, "").toLowerCase();

/**
 * Decodes to one character for each byte, as in a header. A proxy may have decoded a name in its `Location`.
 * @param {string} path
 */
const decoded = (path) => path.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
