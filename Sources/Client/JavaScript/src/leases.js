import { Rejected, Unavailable } from "./errors.js";
import { isFull, isRefusal } from "./failures.js";
import { store } from "./messages.js";
import { duration, seconds } from "./values.js";

/**
 * @typedef {{lease: string, attempt: number, restart?: boolean, message: import("../tandem-client").Message}} Delivery
 * @typedef {{lease: string, result?: import("../tandem-client").Draft}} Ack
 */

export const leasesMax = 1000;
/** A shorter lease could not be extended in time. */
export const secondsMin = 1;

/** The requests of one worker. An ack also leases a job for each slot that it frees. */
export class Leases {
  /**
   * @param {import("./queue.js").Queue} queue
   * @param {(delivery: Delivery) => void} accept
   * @param {() => boolean} wantsJobs
   */
  constructor(queue, accept, wantsJobs) {
    this.queue = queue;
    this.accept = accept;
    this.wantsJobs = wantsJobs;
    /** @type {import("./node-standby.js").Standby | undefined} */
    this.standby = undefined;
    const name = queue.cluster.platform.workerName?.();
    /** @type {Record<string, string>} */
    this.headers = name ? { "Tandem-Worker": name } : {};
    /** An explicit duration for all leases, so that extensions do not depend on the local clock. */
    this.seconds = secondsMin;
    /** The shortest duration that a running lease may have. It differs from `seconds` after a change. */
    this.shortest = Infinity;
    this.perRequest = leasesMax;
    /** @type {Set<Promise<unknown>>} The requests that may still deliver jobs. */
    this.inFlight = new Set();
    /** @type {{acks: Ack[], sent: Promise<void>} | undefined} The combined ack that is not sent yet. */
    this.unsent = undefined;
    /** @type {Promise<unknown>} */
    this.lastAck = Promise.resolve();
    /** @type {Set<AbortController>} One for each request, because Node.js warns of a signal with many listeners. */
    this.requests = new Set();
    /** @type {Error | undefined} */
    this.closed = undefined;
  }

  /** Fails all requests, now and later, so that an outage can't keep a stopping process alive. */
  close() {
    this.closed = new Unavailable("the worker stopped before the cluster responded");
    for (const request of this.requests) request.abort(this.closed);
  }

  /** @param {import("../tandem-client").QueueStatus} settings */
  configure({ lease, timeout = lease, maxBatchPerGroup }) {
    if (lease === undefined) throw new Unavailable("the response is not a queue; check that the URL points to Tandem");
    // The cluster grants no lease that is longer than the timeout.
    this.useDuration(Math.max(Math.min(seconds("lease", lease), seconds("timeout", timeout)), secondsMin));
    // One request could lease several jobs of a group. The group is locked while any of them is leased, so requests
    // for one job each keep its order.
    this.perRequest = maxBatchPerGroup ? 1 : leasesMax;
  }

  /** @param {number} limit The seconds of all further leases and extensions. */
  useDuration(limit) {
    this.seconds = limit;
    this.noteLease(limit);
    this.standby?.useDuration(limit);
  }

  /** @param {number} asked The seconds that a request has asked for, which may have been sent before a change. */
  noteLease(asked) {
    this.shortest = Math.min(this.shortest, asked);
  }

  /**
   * @param {number} max
   * @param {number} wait
   * @param {AbortSignal} signal
   */
  lease(max, wait, signal) {
    return this.deliver(this.post("lease", this.request(max), { wait, signal }));
  }

  /**
   * @param {number} id
   * @returns {Promise<import("./results.js").JobState>}
   */
  lookUp(id) {
    return this.call({ method: "GET", path: `${this.queue.path}/messages/${id}?preview=1` });
  }

  /** @param {string[]} leases */
  extend(leases) {
    return this.post("extend", { leases, for: duration("lease", this.seconds) });
  }

  /**
   * Jobs that finish during an ack share the next one, so no timer is needed.
   * @param {Ack} ack
   */
  async ack(ack) {
    if (this.perRequest === 1 || this.unsent?.acks.length === leasesMax) return this.ackAlone(ack);
    if (!this.unsent) {
      /** @type {Ack[]} */
      const acks = [];
      const sent = this.lastAck.then(() => {
        this.unsent = undefined;
        return acks.length === 1 ? this.ackAlone(acks[0]) : this.ackAll(acks);
      });
      this.unsent = { acks, sent };
      this.lastAck = Promise.allSettled([sent]);
    }
    const { acks, sent } = this.unsent;
    acks.push(ack);
    try {
      await sent;
    } catch (error) {
      // An ack is atomic, so another job's lost lease or refused result makes it fail too.
      const isRefused = isRefusal(error) || isFull(error);
      if (acks.length === 1 || !isRefused) throw error;
      await this.ackAlone(ack);
    }
  }

  /** @param {Ack} ack */
  async ackAlone({ lease, result }) {
    try {
      await this.ackAll([{ lease, result }]).catch(async (error) => {
        if (!result || error.type !== "not-on-this-engine") throw error;
        // A gateway can't send in an ack. The key lets only the first attempt store its result.
        const key = encodeURIComponent(result.recipient).slice(-255);
        await store(this.queue.cluster, [result], { key }).catch(ignoreReusedKey);
        await this.ackAll([{ lease }]);
      });
    } catch (error) {
      // The key is the lease, so a combined ack with an unknown outcome has acknowledged it.
      ignoreReusedKey(error);
    }
  }

  /** @param {Ack[]} acks */
  async ackAll(acks) {
    const results = acks.flatMap(({ result }) => result ?? []);
    const body = {
      leases: acks.map(({ lease }) => lease),
      send: results.length > 0 ? results : undefined,
      next: this.wantsJobs() ? this.request(acks.length) : undefined,
    };
    // With a key, a retried ack succeeds instead of reporting a lost lease.
    await this.deliver(this.post("ack", body, { key: acks[0].lease, headers: { Prefer: "return=minimal" } }));
  }

  /**
   * @param {string} action
   * @param {object} body
   * @param {Partial<import("./cluster.js").Call>} options
   */
  post(action, body, options = {}) {
    const path = `${this.queue.path}/${action}`;
    return this.call({ method: "POST", path, body, isHarmless: true, isUrgent: action !== "lease", ...options });
  }

  /** @param {import("./cluster.js").Call} call */
  async call(call) {
    if (this.closed) throw this.closed;
    const request = new AbortController();
    this.requests.add(request);
    const headers = { ...this.headers, ...call.headers };
    return this.queue.cluster
      .call({ signal: request.signal, fetch: this.standby?.fetch, isVital: true, ...call, headers })
      .finally(() => this.requests.delete(request));
  }

  /** @param {number} max */
  request(max) {
    return { max: Math.min(max, this.perRequest), for: duration("lease", this.seconds) };
  }

  /**
   * @param {Promise<{deliveries?: Delivery[]} | undefined>} response
   * @returns {Promise<number>} the number of jobs
   */
  async deliver(response) {
    const asked = this.seconds;
    const delivered = response.then((body) => {
      this.noteLease(asked);
      const deliveries = body?.deliveries ?? [];
      for (const delivery of deliveries) this.accept(delivery);
      return deliveries.length;
    });
    this.inFlight.add(delivered);
    return delivered.finally(() => this.inFlight.delete(delivered));
  }
}

/** @param {unknown} error */
function ignoreReusedKey(error) {
  if (!(error instanceof Rejected && error.type === "key-reused")) throw error;
}
