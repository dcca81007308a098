import { once } from "node:events";
import { env } from "node:process";
import { MessageChannel, receiveMessageOnPort, Worker as Thread } from "node:worker_threads";
import { explain } from "./failures.js";
import { onAbort } from "./timers.js";

/**
 * @typedef {object} Reply The thread's outcome of one request.
 * @property {number} id
 * @property {string[]} leases Those that the response has granted.
 * @property {ResponseInit & {body: string}} [response]
 * @property {{message: string, code?: string}} [failure]
 */

/** How many seconds the event loop of a worker without `timeout` may be blocked. */
const defaultLimit = 600;
/** @type {Promise<any> | undefined} All workers share one thread. */
let thread;

/**
 * A thread that also extends a worker's leases, so that a handler may block the event loop. It does so only up to a
 * limit, or else an endless loop would hold its jobs forever.
 *
 * The worker's requests pass through the thread, so that it also learns of jobs that arrive during a block.
 */
export class Standby {
  /**
   * @param {import("./worker.js").Worker} worker
   * @param {string} [ca] As PEM.
   * @returns {Promise<Standby | undefined>} nothing if no thread can start, or reach the cluster
   */
  static async start(worker, ca) {
    const { queue, leases, options } = worker;
    const { nodes, preferred, token } = queue.cluster;
    const { port1: own, port2: port } = new MessageChannel();
    const connection = { nodes, preferred, token: token.latest, ca };
    const settings = { port, name: queue.name, lease: leases.seconds, limit: options.timeout ?? defaultLimit };
    try {
      thread = thread ?? startThread();
      (await thread).postMessage({ ...connection, ...settings }, [port]);
      const closed = once(own, "close").then(() => ["the thread has ended"]);
      const [failure] = await Promise.race([once(own, "message"), closed]);
      if (failure) throw new Error(failure);
      return new Standby(own);
    } catch (error) {
      own.close();
      const warning = "a blocked event loop can lose leases; allow threads, and don't bundle this package";
      // Most workers never block, and their `onError` may raise an alert.
      if (options.timeout !== undefined) worker.log(explain(warning, error));
      return undefined;
    }
  }

  /** @param {any} port */
  constructor(port) {
    this.port = port;
    this.lastID = 0;
    /** @type {Map<number, (reply: Reply | undefined) => void>} */
    this.pending = new Map();
    /** @type {import("./cluster.js").Platform["fetch"]} Undefined once the thread has ended. */
    this.fetch = (url, init) => this.send(url, init);
    port.on("message", (/** @type {Reply} */ reply) => this.receive(reply));
    port.on("close", () => (this.fetch = undefined));
  }

  /**
   * @param {string} url
   * @param {RequestInit} init
   */
  async send(url, { signal, ...init }) {
    const id = ++this.lastID;
    /** @type {Promise<Reply | undefined>} */
    const replied = new Promise((resolve) => this.pending.set(id, resolve));
    this.port.postMessage({ request: { id, url, init } });
    const removeListener = onAbort(signal ?? undefined, () => this.abort(id));
    const { response, failure } = (await replied) ?? {};
    removeListener();
    if (!response) throw Object.assign(new Error("aborted"), failure);
    return new Response(response.body || null, response);
  }

  /** @param {number} id */
  abort(id) {
    // After a block, a request's timer fires before its waiting reply is delivered.
    for (let next; (next = receiveMessageOnPort(this.port)); ) this.receive(next.message);
    this.pending.get(id)?.(undefined);
    if (this.pending.delete(id)) this.port.postMessage({ aborted: id });
  }

  /** @param {Reply} reply */
  receive(reply) {
    this.pending.get(reply.id)?.(reply);
    if (!this.pending.delete(reply.id)) for (const lease of reply.leases) this.drop(lease);
  }

  /** Restarts the limit, as every message does. */
  renew() {
    this.port.postMessage({});
  }

  /** @param {number} seconds */
  useDuration(seconds) {
    this.port.postMessage({ seconds });
  }

  /** @param {string} lease */
  drop(lease) {
    this.port.postMessage({ dropped: lease });
  }

  close() {
    this.port.close();
  }
}

function startThread() {
  return new Promise((resolve, reject) => {
    // This path also leads there from the CommonJS build.
    const file = new URL("../src/node-standby-thread.js", import.meta.url);
    // The modules that the application preloads must not run a second time.
    const started = new Thread(file, { execArgv: [], env: { ...env, NODE_OPTIONS: "" } });
    started.on("error", reject);
    started.on("exit", () => {
      thread = undefined;
      reject(new Error("the thread has ended"));
    });
    started.once("message", () => {
      started.unref();
      resolve(started);
    });
  });
}
