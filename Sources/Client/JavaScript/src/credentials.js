import { now } from "./timers.js";
import { check } from "./values.js";

/** The pause after a failure of the token function doubles, so that clients don't overload a recovering server. */
const firstPause = 0.5;
const lastPause = 5;

/** A fixed token, or the latest one from a function. */
export class Token {
  /** @param {import("../tandem-client").TandemOptions["token"]} source */
  constructor(source) {
    this.source = source;
    /** @type {Promise<string> | string | undefined} */
    this.current = source === undefined || typeof source === "function" ? undefined : checkToken(source);
    /** @type {string | undefined} The token of the latest request. */
    this.latest = undefined;
    /** @type {{error: unknown, pause: number, end: number} | undefined} Set while the function keeps failing. */
    this.backoff = undefined;
  }

  /**
   * Concurrent calls share one request to the function.
   * @param {boolean} canWait If so, the pause after a failure repeats that failure.
   */
  get(canWait) {
    const { source, backoff } = this;
    if (typeof source !== "function" || this.current) return this.current;
    if (canWait && backoff && now() < backoff.end) return Promise.reject(backoff.error);
    this.current = Promise.resolve().then(source).then(checkFetched).then((token) => {
      this.backoff = undefined;
      return token;
    });
    return this.current;
  }

  /**
   * Starts the next pause, unless one is running: many calls can fail in one short outage.
   * @param {Token["current"]} failed
   * @param {unknown} error
   */
  backOff(failed, error) {
    const isPaused = this.backoff !== undefined && now() < this.backoff.end;
    if (failed !== this.current || isPaused) return;
    const pause = this.backoff ? Math.min(2 * this.backoff.pause, lastPause) : firstPause;
    this.backoff = { error, pause, end: now() + pause * (1 - Math.random() / 4) };
  }

  /**
   * Discards a token that failed, unless another call has already replaced it.
   * @param {Token["current"]} failed
   * @returns {boolean} whether `get` may now return another token
   */
  discard(failed) {
    if (typeof this.source !== "function") return false;
    if (this.current === failed) this.current = undefined;
    return true;
  }
}

/**
 * `fetch` would quote an invalid token in its error.
 * @param {unknown} token
 */
export function checkToken(token) {
  const text = typeof token === "string" ? token.trim() : "";
  check(/^[!-~]+$/.test(text), "the token must be one word of printable ASCII, as `tandem token` prints it");
  return text;
}

/**
 * A function that ignores the status of its response can return an error document. A node would reject that as a
 * token, which ends a subscription, whereas a failure of the function is retried.
 * @param {unknown} token
 */
function checkFetched(token) {
  const text = checkToken(token);
  check(!/^[{[<"]/.test(text), "the token function returned JSON or HTML instead of a token");
  return text;
}

/**
 * The origins of the nodes. Credentials imply TLS, except for a token with an explicit `http://` on this machine.
 * @param {import("../tandem-client").TandemOptions} options
 * @returns {string[]}
 */
export function origins({ url = "127.0.0.1:12345,127.0.0.1:12346", token, ca }) {
  const texts = [url].flat().flatMap((list) => String(list).split(",")).map((text) => text.trim()).filter(Boolean);
  check(texts.length > 0, "url must name a node, such as http://127.0.0.1:12345");
  // Check all first: a comma in a password splits it, and other errors quote their part.
  const hasUser = texts.some((text) => text.includes("@"));
  check(!hasUser, "a node's URL must not contain a user or password; use the token option");
  return texts.map((text) => {
    const node = parse(text.includes("://") ? text : `${token ? "https" : "http"}://${text}`, ca !== undefined);
    const isOrigin = /^https?:$/.test(node?.protocol ?? "") && node?.href === `${node?.origin}/`;
    if (!node || !isOrigin) throw new TypeError(`"${text}" is not a node's URL; use http[s]://HOST:PORT or HOST:PORT`);
    const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(node.hostname);
    const exposesToken = Boolean(token) && node.protocol === "http:" && !isLoopback;
    check(!exposesToken, `${node.origin} would send the token unencrypted; use https://${node.host}`);
    return node.origin;
  });
}

/**
 * @param {string} text
 * @param {boolean} needsTLS
 */
function parse(text, needsTLS) {
  try {
    return new URL(needsTLS ? text.replace(/^http:/i, "https:") : text);
  } catch {
    return undefined;
  }
}
