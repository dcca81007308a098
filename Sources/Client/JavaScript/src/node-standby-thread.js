// The thread of all `Standby`s. It reports no failed extensions, because a worker's own ones fail alike.
import { parentPort } from "node:worker_threads";
import { Cluster } from "./cluster.js";
import { Token } from "./credentials.js";
import { extendLeases } from "./extender.js";
import { Leases } from "./leases.js";
import { directFetch } from "./node-fetch.js";
import { Queue } from "./queue.js";
import { now } from "./timers.js";

/** Sends the requests of one worker, and extends the leases in their responses. */
class Keeper {
  /** @param {any} settings From `Standby.start`. */
  constructor({ port, nodes, preferred, token, ca, name, lease, limit }) {
    this.port = port;
    this.limit = limit;
    this.fetch = directFetch(ca);
    this.cluster = new Cluster({ url: nodes, token }, { fetch: this.fetch, hasManyConnections: true });
    this.cluster.preferred = preferred;
    this.leases = new Leases(new Queue(this.cluster, name), () => {}, () => false);
    this.leases.useDuration(lease);
    /** @type {Map<string, import("./extender.js").Holder>} */
    this.runs = new Map();
    /** @type {Map<number, AbortController>} */
    this.requests = new Map();
    this.deadline = 0;
  }

  async run() {
    const stop = new AbortController();
    this.port.on("close", () => stop.abort());
    this.port.on("message", (/** @type {any} */ { request, aborted, dropped, seconds }) => {
      this.deadline = now() + this.limit;
      if (request) this.forward(request);
      if (aborted) this.requests.get(aborted)?.abort();
      if (dropped) this.runs.delete(dropped);
      if (seconds) this.leases.useDuration(seconds);
    });
    // The application's changes to DNS and TLS do not apply in this thread, so it may be unable to connect.
    this.port.postMessage(await this.leases.queue.status().then(() => null, String));
    await extendLeases(this, stop.signal);
  }

  /** @param {{id: number, url: string, init: {headers: Record<string, string>}}} request */
  async forward({ id, url, init }) {
    const asked = this.leases.seconds;
    const abort = new AbortController();
    this.requests.set(id, abort);
    this.cluster.token = new Token(init.headers.Authorization?.slice("Bearer ".length));
    try {
      const response = await this.fetch(url, { ...init, signal: abort.signal });
      const { ok, status } = response;
      const headers = Object.fromEntries(response.headers);
      const body = await response.text();
      const isJSON = ok && body !== "" && headers["content-type"]?.startsWith("application/json");
      /** @type {import("./leases.js").Delivery[]} */
      const deliveries = (isJSON && JSON.parse(body).deliveries) || [];
      const leases = deliveries.map(({ lease }) => lease);
      for (const lease of leases) this.hold(lease);
      this.leases.noteLease(asked);
      this.port.postMessage({ id, leases, response: { status, headers, body } });
    } catch (error) {
      const { message, code } = Object(error);
      this.port.postMessage({ id, leases: [], failure: { message, code } });
    } finally {
      this.requests.delete(id);
    }
  }

  /** @param {string} lease */
  hold(lease) {
    const isInTime = () => now() < this.deadline;
    this.runs.set(lease, {
      lease,
      startedAt: now(),
      get holdsLease() {
        return isInTime();
      },
      extensionDelayed: () => {},
      extensionRefused: () => this.runs.delete(lease),
    });
  }
}

parentPort.on("message", (/** @type {unknown} */ settings) => new Keeper(settings).run());
parentPort.postMessage("ready");
