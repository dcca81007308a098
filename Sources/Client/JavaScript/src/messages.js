import { firstPause, lastPause } from "./cluster.js";
import { isOutage } from "./failures.js";
import { decode } from "./json.js";
import { after, onAbort, sleep } from "./timers.js";
import { check, target, time } from "./values.js";

/**
 * @typedef {import("./cluster.js").Cluster} Cluster
 * @typedef {import("../tandem-client").Message} Message
 */

export const messageOptions = ["group", "priority", "attributes", "expires", "delay", "key", "signal"];

/** An idle stream carries a keep-alive every 15 s. */
const silenceMax = 20;

/**
 * Stores a batch.
 * @param {Cluster} cluster
 * @param {import("../tandem-client").Draft[]} drafts
 * @param {Pick<import("./cluster.js").Call, "key" | "signal" | "headers">} options
 * @returns {Promise<any[]>}
 */
export async function store(cluster, drafts, options) {
  const body = drafts.map((draft) => {
    check(draft?.content !== undefined && draft.content !== null, "content must be a text or a JSON value, not null");
    // A computed delay can be 0, which needs no schedule.
    const deliver = draft.deliver === 0 ? undefined : time("delay", draft.deliver);
    return { ...draft, expires: time("expires", draft.expires), deliver };
  });
  if (body.length === 0) return [];
  // A gateway accepts no batches.
  const call = { method: "POST", path: "/messages", body: body.length === 1 ? body[0] : body };
  return [await cluster.call({ ...call, ...options, key: options.key ?? cluster.randomKey() })].flat();
}

/**
 * @param {Cluster} cluster
 * @param {import("../tandem-client").Filter} filter
 * @returns {AsyncGenerator<Message, void>}
 */
export async function* list(cluster, { signal, ...parameters }) {
  let page = { messages: [], more: true, next: listPath(parameters) };
  while (page.more) {
    page = await cluster.call({ method: "GET", path: page.next, signal });
    yield* page.messages;
  }
}

/**
 * @param {Cluster} cluster
 * @param {import("../tandem-client").SubscribeOptions} options
 * @returns {AsyncGenerator<Message, void>}
 */
export async function* subscribe(cluster, options) {
  const { signal, onGap = warnOfGap, onError = warnOfOutage, after: id, since, ...filter } = options;
  /** @type {string | undefined} */
  let lastEventId;
  let hasConnected = false;
  let pause = firstPause;
  while (!signal?.aborted) {
    const start = lastEventId === undefined ? { after: id, since } : { lastEventId };
    const path = listPath({ ...filter, ...start });
    try {
      const headers = { Accept: "text/event-stream" };
      const reader = await cluster.call({ method: "GET", path, headers, isStream: true, signal });
      hasConnected = true;
      // After an `unauthorized` event the stream ends, and reconnecting renews the token or throws.
      for await (const { id, event, data } of events(reader, signal)) {
        if (signal?.aborted) return;
        lastEventId = id ?? lastEventId;
        if (event === "gap") onGap(JSON.parse(data).through);
        if (event !== "message") continue;
        pause = firstPause;
        yield decode(data);
      }
      cluster.rotate();
    } catch (error) {
      if (signal?.aborted) return;
      // A cluster that never responded is more likely a wrong URL than an outage.
      if (!hasConnected || !isOutage(error)) throw error;
      onError(/** @type {import("./errors.js").TandemError} */ (error));
    }
    await sleep(pause, signal);
    pause = Math.min(2 * pause, lastPause);
  }
}

/** @param {import("../tandem-client").Filter} filter */
function listPath({ attributes = {}, ...filter }) {
  const parameters = { ...filter, since: time("since", filter.since), wait: time("wait", filter.wait) };
  const attribute = Object.entries(attributes).map(([name, value]) => `${name}=${value}`);
  return target("/messages", { content: "json", ...(attribute.length > 0 ? { attribute } : {}), ...parameters });
}

/** @param {Error} error */
function warnOfOutage(error) {
  console.warn(`Tandem: the subscription keeps reconnecting: ${error.message}`);
}

/** @param {number} through */
function warnOfGap(through) {
  console.warn(`Tandem: messages up to ID ${through} were deleted, so the subscription may have missed some`);
}

/**
 * The complete events of a stream, until it ends, breaks or falls silent. Tandem writes each field on one line.
 * @param {ReadableStreamDefaultReader<Uint8Array>} reader
 * @param {AbortSignal} [signal]
 * @returns {AsyncGenerator<Record<string, string>, void>}
 */
async function* events(reader, signal) {
  // The caller reconnects however the stream ends, and reports the error if that fails.
  const broken = () => ({ value: undefined });
  const close = () => reader.cancel().catch(broken);
  const removeListener = onAbort(signal, close);
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for (;;) {
      const cancelTimer = after(silenceMax, close);
      const { value } = await reader.read().catch(broken);
      cancelTimer();
      if (!value) return;
      const blocks = (rest + decoder.decode(value, { stream: true })).split("\n\n");
      rest = blocks.pop() ?? "";
      for (const block of blocks) {
        yield Object.fromEntries(block.split("\n").map((line) => /^(\w+): ?(.*)$/s.exec(line)?.slice(1) ?? []));
      }
    }
  } finally {
    removeListener();
    await close();
  }
}
