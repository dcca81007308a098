import { firstPause, lastPause, proxyBuffering } from "./cluster.js";
import { Unavailable } from "./errors.js";
import { EventReader } from "./events.js";
import { isOutage } from "./failures.js";
import { decode } from "./json.js";
import { listPath } from "./messages.js";
import { onPageHide } from "./page.js";
import { now, onAbort, settlesWithin, sleep } from "./timers.js";
import { check, seconds } from "./values.js";

/**
 * @typedef {import("./cluster.js").Cluster} Cluster
 * @typedef {import("./errors.js").TandemError} TandemError
 * @typedef {import("../tandem-client").Filter} Filter
 * @typedef {import("../tandem-client").SubscribeOptions} SubscribeOptions
 * @typedef {{node: string, headers: Headers, reader: ReadableStreamDefaultReader<Uint8Array>}} Stream
 */

const defaultKeepAlive = 2;
/** A node's interval if a proxy has removed the preference. */
const fixedKeepAlive = 15;
/** How much later than its interval a keep-alive may arrive, at least. */
const keepAliveSlack = 2;
/** After a blocked or suspended event loop, a timer can fire before the bytes that have arrived are read. */
const wakeUpGrace = 0.25;
/** A reconnection that takes less time, as for a new token, is not an outage. */
const reconnectGrace = 2;

/**
 * @param {Cluster} cluster
 * @param {SubscribeOptions} options
 * @returns {AsyncGenerator<import("../tandem-client").Message, void>}
 */
export async function* subscribe(cluster, options) {
  const { signal: stop, onOpen, onGap = warnOfGap, onError = warnOfOutage, ...rest } = options;
  const { keepAlive = defaultKeepAlive, after: id, since, ...filter } = rest;
  const interval = Math.ceil(seconds("keepAlive", keepAlive));
  check(interval > 0, "keepAlive must be more than 0 seconds");
  check(onOpen === undefined || typeof onOpen === "function", "onOpen must be a function");
  check((filter.contains ?? null) === null, "only messages() accepts contains; filter a subscription by attributes");
  check((filter.until ?? null) === null, "only messages() accepts until, because a subscription has no end");
  const end = new AbortController();
  const { signal } = end;
  const removeListener = onAbort(stop, () => end.abort());
  const connection = new Connection(cluster, signal, interval, onOpen, onError);
  /** @type {string | undefined} */
  let lastEventId;
  let pause = firstPause;
  try {
    while (!signal.aborted) {
      const stream = await connection.open(filter, lastEventId === undefined ? { after: id, since } : { lastEventId });
      for await (const { id, event, data } of stream ? connection.events(stream) : []) {
        if (signal.aborted) return;
        lastEventId = id ?? lastEventId;
        if (event === "gap") onGap(JSON.parse(data).through);
        if (event !== "message") continue;
        pause = firstPause;
        yield decode(data);
      }
      await sleep(pause, signal);
      pause = Math.min(2 * pause, lastPause);
    }
  } finally {
    removeListener();
    end.abort();
  }
}

/** Opens and reads the streams of one subscription, and reports whether it is online. */
class Connection {
  /**
   * @param {Cluster} cluster
   * @param {AbortSignal} signal
   * @param {number} keepAlive
   * @param {SubscribeOptions["onOpen"]} onOpen
   * @param {(error: TandemError) => void} onError
   */
  constructor(cluster, signal, keepAlive, onOpen, onError) {
    this.cluster = cluster;
    this.signal = signal;
    this.keepAlive = keepAlive;
    this.onOpen = onOpen;
    this.onError = onError;
    /** @type {"new" | "online" | "offline"} What the application was last told. */
    this.state = "new";
    this.hasConnected = false;
    /** Whether the list before the current stream has arrived. If so, the network and the browser are not at fault. */
    this.canList = false;
    /** @type {number | undefined} When the current attempts to reconnect become an outage. */
    this.graceEnd = undefined;
  }

  /** @param {TandemError} error */
  report(error) {
    this.state = "offline";
    if (!this.signal.aborted) this.onError(error);
  }

  /**
   * Reports an outage if a step of reconnecting ends too late. The step continues, so that slow links work.
   * @param {Promise<unknown>} step
   */
  async watch(step) {
    if (!this.onOpen || this.state === "offline" || this.graceEnd === undefined) return;
    if (now() < this.graceEnd && (await settlesWithin(this.graceEnd - now(), step))) return;
    const symptom = `the stream has not opened within ${reconnectGrace} s`;
    const text = this.canList ? `${symptom} (${proxyBuffering})` : this.cluster.describeSilence(symptom);
    this.report(new Unavailable(text));
  }

  /**
   * @param {Filter} filter
   * @param {Filter} start
   * @returns {Promise<Stream | undefined>} nothing during an outage
   */
  async open(filter, start) {
    this.graceEnd = this.graceEnd ?? now() + reconnectGrace;
    const opening = this.request(filter, start);
    await this.watch(Promise.allSettled([opening]));
    try {
      const stream = await opening;
      this.hasConnected = true;
      return stream;
    } catch (error) {
      // A cluster that never responded may be a wrong URL, which only an application with `onOpen` would notice.
      const mayRecover = isOutage(error) && (this.hasConnected || this.onOpen);
      if (!mayRecover && !this.signal.aborted) throw error;
      this.report(/** @type {TandemError} */ (error));
      return undefined;
    }
  }

  /**
   * @param {Filter} filter
   * @param {Filter} start
   * @returns {Promise<Stream>}
   */
  async request(filter, start) {
    const call = { method: "GET", signal: this.signal, isVital: true };
    this.canList = false;
    // A node without a primary still opens streams, but can't serve this empty list.
    if (this.onOpen) await this.cluster.call({ ...call, path: listPath({ ...filter, follow: undefined, before: 1 }) });
    this.canList = Boolean(this.onOpen);
    const headers = { Accept: "text/event-stream", Prefer: `keep-alive=${this.keepAlive}` };
    const path = listPath({ ...filter, ...start });
    const { body, ...stream } = await this.cluster.call({ ...call, path, headers, isStream: true });
    return { ...stream, reader: body.getReader() };
  }

  /**
   * The complete events of a stream, until it ends, breaks or falls silent.
   * @param {Stream} stream
   * @returns {AsyncGenerator<Record<string, string>, void>}
   */
  async *events(stream) {
    const cleanups = [onAbort(this.signal, () => close(stream)), onPageHide(() => close(stream))];
    const reader = new EventReader();
    try {
      for (let chunk; (chunk = await this.read(stream)); ) {
        for (const fields of reader.read(chunk)) {
          // Only an ID fixes the position. A witness sends its headers before it knows one.
          if (fields.id !== undefined) this.confirm();
          yield fields;
          // Reconnecting renews the token or throws. The node itself is fine.
          if (fields.event === "unauthorized" && this.graceEnd === undefined) return;
        }
      }
      this.cluster.avoid(stream.node);
    } finally {
      for (const cleanup of cleanups) cleanup();
      await close(stream);
    }
  }

  confirm() {
    this.graceEnd = undefined;
    if (this.state === "online" || this.signal.aborted) return;
    this.state = "online";
    this.onOpen?.();
  }

  /**
   * @param {Stream} stream
   * @returns {Promise<Uint8Array | undefined>} nothing once the stream is lost
   */
  async read(stream) {
    const chunk = stream.reader.read().then(({ value }) => value, ignore);
    const arrival = settlesWithin(silenceMax(stream), chunk);
    await this.watch(arrival);
    if ((await arrival) || (await settlesWithin(wakeUpGrace, chunk))) return chunk;
    const symptom = `the stream from ${stream.node} has been silent for too long`;
    const hasPosition = this.graceEnd === undefined;
    if (!hasPosition) this.report(new Unavailable(`${symptom} (${proxyBuffering})`));
    else if (this.onOpen) this.report(new Unavailable(symptom));
    return undefined;
  }
}

/**
 * The seconds without a byte after which a stream counts as lost.
 * @param {Stream} stream
 */
function silenceMax({ headers }) {
  const applied = /\bkeep-alive=(\d+)/.exec(headers.get("Preference-Applied") ?? "");
  const interval = applied ? Number(applied[1]) : fixedKeepAlive;
  return interval + Math.max(keepAliveSlack, interval / 3);
}

/** The subscription reconnects however a stream ends, and reports the error if that fails. */
const ignore = () => undefined;

/** @param {Stream} stream */
const close = ({ reader }) => reader.cancel().catch(ignore);

/** @param {Error} error */
function warnOfOutage(error) {
  console.warn(`Tandem: the subscription keeps reconnecting: ${error.message}`);
}

/** @param {number} through */
function warnOfGap(through) {
  console.warn(`Tandem: messages up to ID ${through} were deleted, so the subscription may have missed some`);
}
