import { TandemError } from "./errors.js";
import { messageOptions, store } from "./messages.js";
import { JobHandle, resultAttribute } from "./results.js";
import { queuePath, Route } from "./routes.js";
import { runOfJob } from "./run.js";
import { now } from "./timers.js";
import { check, checkOptions, duration, seconds } from "./values.js";
import { Worker } from "./worker.js";

/**
 * @typedef {import("../tandem-client").Queue} Interface
 * @typedef {import("../tandem-client").EnqueueOptions} EnqueueOptions
 */

/**
 * A consumer, and its recipient.
 * @implements {Interface}
 */
export class Queue {
  /**
   * @param {import("./cluster.js").Cluster} cluster
   * @param {string} name
   */
  constructor(cluster, name) {
    // A URL can't have "." or ".." as a path segment.
    check(typeof name === "string" && !/^\.{0,2}$/.test(name), 'the name of a queue must be a text, such as "emails"');
    this.cluster = cluster;
    this.name = name;
    this.path = queuePath(name);
  }

  /**
   * @param {import("../tandem-client").QueueSettings} settings
   * @returns {Promise<boolean>}
   */
  async create(settings = {}) {
    const hasFilter = (settings.recipients ?? settings.recipientPrefix ?? null) !== null;
    /** @type {Record<string, unknown>} */
    const body = { recipient: hasFilter ? undefined : this.name };
    for (const [name, value] of Object.entries(settings)) {
      if (value === null) delete body[name];
      else if (value !== undefined) body[name] = setting(name, value);
    }
    if (settings.removeHandled === undefined) {
      // Only a queue that owns its messages has a default. Any other could shorten a history that others read.
      const isOwner = [body.recipients ?? body.recipient].flat().every((recipient) => recipient === this.name);
      const source = isOwner ? { removeHandled: "1d" } : await readIfExists(this, this.path);
      if (!source) {
        // Unlike the queue's status, a sender's token may read this too.
        if (await readIfExists(this, `${this.path}/recipients`)) return false;
        throw await missingCleanup(this, body);
      }
      if (source.removeHandled) body.removeHandled = source.removeHandled;
    }
    if ("removeHandled" in body) {
      try {
        return await createConsumer(this, body);
      } catch (error) {
        const isGateway = error instanceof TandemError && error.type === "not-on-this-engine";
        if (!isGateway || settings.removeHandled !== undefined) throw error;
        delete body.removeHandled;
      }
    }
    try {
      return await createConsumer(this, { keep: true, ...body });
    } catch (error) {
      if (!(error instanceof TandemError) || "keep" in body) throw error;
      // A user's token, or a gateway whose stream has limits, does not allow keep.
      if (error.type !== "not-on-this-engine" && error.type !== "scope-missing") throw error;
      const isNew = await createConsumer(this, body);
      if (isNew) console.warn(`Tandem: the queue ${this.name} can lose unhandled jobs: ${error.message}`);
      return isNew;
    }
  }

  /**
   * @param {any} content
   * @param {EnqueueOptions} [options]
   */
  async enqueue(content, options) {
    const [handle] = await this.enqueueMany([content], options);
    return handle;
  }

  /**
   * @param {any[]} contents
   * @param {EnqueueOptions} options
   */
  async enqueueMany(contents, options = {}) {
    check(Array.isArray(contents), "enqueueMany needs an array of contents");
    checkOptions(options, [...messageOptions, "sender", "result"]);
    const { key, signal, delay, result, sender: givenSender, ...fields } = options;
    if (result) {
      const lifetime = result === true ? "1d" : duration("result", result);
      // The cluster would notice an invalid duration only after the job has run.
      const kept = seconds("result", lifetime);
      check(kept > 0 && kept <= seconds("result", "3650d"), "result must be more than 0 seconds, and up to 3650 days");
      fields.attributes = { ...fields.attributes, [resultAttribute]: lifetime };
    }
    if (contents.length === 0) return [];
    const deadline = now() + this.cluster.timeout;
    const route = Route.of(this.cluster, this.name);
    const recipient = await route.recipient(signal);
    const sender = givenSender ?? route.defaultSender();
    const drafts = contents.map((content) => ({ sender, recipient, content, deliver: delay, ...fields }));
    const headers = { Prefer: "return=minimal" };
    const receipts = await store(this.cluster, drafts, { key, signal, headers, timeout: deadline - now() });
    return receipts.map(({ id, scheduled, due }) => new JobHandle(this, scheduled ?? id, due, !!result, recipient));
  }

  /**
   * @param {number} id
   * @param {string | null} [due]
   */
  job(id, due) {
    check(Number.isSafeInteger(id) && id >= 0, "id must be the number that enqueue returned as `id`");
    return new JobHandle(this, id, due, true);
  }

  /** @param {import("../tandem-client").CallOptions} options */
  async status({ signal } = {}) {
    return this.cluster.call({ method: "GET", path: this.path, signal });
  }

  /** @param {import("../tandem-client").Job} job */
  async extend(job) {
    const run = runOfJob(job);
    check(run !== undefined, "extend needs the job that the handler got");
    await run?.worker.leases.extend([run.lease]);
  }

  /**
   * @param {(job: import("../tandem-client").Job) => unknown} handler
   * @param {import("../tandem-client").WorkOptions} options
   */
  async work(handler, options = {}) {
    await new Worker(this, handler, options).run();
  }
}

/**
 * @param {string} name
 * @param {unknown} value
 */
function setting(name, value) {
  if (name === "backoff" && Array.isArray(value)) return value.map((delay) => duration(name, delay));
  return ["lease", "delay", "removeHandled", "timeout"].includes(name) ? duration(name, value) : value;
}

/**
 * @param {Queue} queue
 * @param {string} path
 * @returns {Promise<any>} nothing if the queue is missing, or hidden from the token
 */
async function readIfExists({ cluster }, path) {
  try {
    return await cluster.call({ method: "GET", path });
  } catch (error) {
    if (error instanceof TandemError && error.type === "no-such-consumer") return undefined;
    throw error;
  }
}

/**
 * @param {Queue} queue
 * @param {Record<string, unknown>} body
 */
async function missingCleanup({ cluster, name }, { recipient, recipients, recipientPrefix }) {
  // The policy only improves the message, and reading it needs another scope.
  const policy = await cluster.call({ method: "GET", path: "/retention" }).catch(() => undefined);
  const names = [recipients ?? recipient ?? `${recipientPrefix ?? ""}*`].flat().join(", ");
  const history = JSON.stringify(policy?.maxAge ?? null);
  return new TypeError(
    `the queue ${name} would delete each message to ${names} a day after it was sent, once it is handled. ` +
      `Choose one:\n  removeHandled: "1d" if they are jobs\n` +
      `  removeHandled: ${history} if others read them too, to keep them as long as the policy does`,
  );
}

/**
 * Returns false if the consumer exists.
 * @param {Queue} queue
 * @param {Record<string, unknown>} body
 */
async function createConsumer({ cluster, name, path }, body) {
  try {
    await cluster.call({ method: "PUT", path, body, headers: { "If-None-Match": "*" } });
    return true;
  } catch (error) {
    if (error instanceof TandemError && error.status === 412) return false;
    throw error;
  } finally {
    cluster.routes.delete(name);
  }
}
