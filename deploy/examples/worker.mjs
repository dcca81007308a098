#!/usr/bin/env node
// A queue worker that needs only Node.js 18 or newer. Replace `handle` with your own code.
//
// TANDEM_URL is a comma-separated list of node URLs. A secured cluster needs https URLs, TANDEM_TOKEN, and its CA file
// in NODE_EXTRA_CA_CERTS.
/* global globalThis */

const usage = "worker.mjs CONSUMER [BATCH]   runs up to BATCH jobs at a time (default 1), until SIGTERM or Ctrl-C";

/**
 * @typedef {{lease: string, attempt: number, message: {id: number, content: unknown}}} Delivery
 * @typedef {{deliveries?: Delivery[]}} Reply
 * @typedef {{detail?: string, field?: string, leases?: string[]}} Problem
 */

/**
 * The part of Node's `process` that this file uses, so that it type-checks without `@types/node`.
 * @type {{argv: string[], env: Record<string, string | undefined>, exit(status: number): never,
 *   on(signal: string, listener: () => void): void}}
 */
const process = Reflect.get(globalThis, "process");

const nodes = (process.env.TANDEM_URL ?? "http://127.0.0.1:12345,http://127.0.0.1:12346").split(",");
const token = process.env.TANDEM_TOKEN?.trim();
// A short lease that is extended: the jobs of a crashed worker return soon, and a job may still take hours.
const leaseSeconds = 10;
const waitSeconds = 3;

/** @param {number} seconds */
const sleep = (seconds) => new Promise((resolve) => setTimeout(resolve, 1000 * seconds));

/**
 * Sleeps for as many seconds as the message says. It can run twice for a message; throw to retry later.
 * Don't block the event loop, or the lease runs out.
 * @param {Delivery} delivery
 */
async function handle({ message, attempt }) {
  const seconds = Number(message.content);
  if (Number.isNaN(seconds)) throw new Error(`not a number: ${message.content}`);
  await sleep(seconds);
  console.log(`handled ${message.id}, attempt ${attempt}`);
}

/** The cluster rejected a request, so repeating it would not help. */
class Rejected extends Error {
  /** @param {Problem} problem */
  constructor(problem) {
    super(problem.detail);
    this.problem = problem;
  }
}

/** A consumer on whichever node responds. */
class Queue {
  /** @param {string} consumer */
  constructor(consumer) {
    this.path = `/consumers/${encodeURIComponent(consumer)}`;
    this.node = 0;
  }

  /**
   * Tries the nodes in turn until one decides. Every request of a worker is safe to repeat.
   * @param {string} action
   * @param {object} body
   * @returns {Promise<Reply>}
   */
  async post(action, body) {
    const headers = { "Content-Type": "application/json", ...(token ? { Authorization: `Bearer ${token}` } : {}) };
    for (let failures = 1; ; failures++) {
      const timeout = new AbortController();
      const timer = setTimeout(() => timeout.abort(), 1000 * (waitSeconds + 2));
      try {
        const request = { method: "POST", headers, body: JSON.stringify(body), signal: timeout.signal };
        const response = await fetch(`${nodes[this.node]}${this.path}/${action}`, request);
        const reply = JSON.parse((await response.text()) || "{}");
        if (response.ok) return reply;
        const isTemporary = response.status >= 500 || [408, 421, 429].includes(response.status);
        throw isTemporary ? new Error(`status ${response.status}`) : new Rejected(reply);
      } catch (error) {
        if (error instanceof Rejected) throw error;
        this.node = (this.node + 1) % nodes.length;
        if (failures % nodes.length > 0) continue;
        console.error(`No node is available; retrying: ${Reflect.get(Object(error), "cause") ?? error}`);
        await sleep(1);
      } finally {
        clearTimeout(timer);
      }
    }
  }

  /**
   * Acks, nacks or extends leases. Removes the lost ones from the set, because they fail the whole request.
   * @param {string} action
   * @param {Set<string>} leases
   * @param {object} fields
   * @returns {Promise<Reply>}
   */
  async update(action, leases, fields) {
    while (leases.size > 0) {
      try {
        return await this.post(action, { leases: [...leases], ...fields });
      } catch (error) {
        const problem = error instanceof Rejected ? error.problem : {};
        if (problem.field === "next") {
          fields = {}; // Version 0.2.0 can't lease in an ack.
        } else if (problem.leases) {
          console.error(`Lost the leases ${problem.leases}; their jobs may run again`);
          for (const lease of problem.leases) leases.delete(lease);
        } else {
          throw error;
        }
      }
    }
    return {};
  }
}

/**
 * Extends the leases while the jobs run, and nacks the failed ones.
 * @param {Queue} queue
 * @param {Delivery[]} deliveries
 * @returns {Promise<Set<string>>} the leases to acknowledge
 */
async function runJobs(queue, deliveries) {
  const held = new Set(deliveries.map((delivery) => delivery.lease));
  /** @type {Promise<unknown> | undefined} */
  let extension;
  const extend = () => queue.update("extend", held, { for: `${leaseSeconds}s` }).catch(fail);
  // During an outage, one extension keeps retrying and no others start.
  const timer = setInterval(() => {
    extension = extension ?? extend().then(() => (extension = undefined));
  }, (1000 * leaseSeconds) / 3);
  const results = await Promise.allSettled(deliveries.map(handle));
  clearInterval(timer);
  await extension;
  for (const [index, result] of results.entries()) {
    const { lease } = deliveries[index];
    if (result.status === "rejected" && held.delete(lease)) {
      await queue.update("nack", new Set([lease]), { reason: String(result.reason).slice(0, 200) });
    }
  }
  return held;
}

/**
 * @param {string} consumer
 * @param {number} batch
 */
async function work(consumer, batch) {
  const queue = new Queue(consumer);
  let isStopping = false;
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => (isStopping = true));
  const next = { max: batch, for: `${leaseSeconds}s` };
  while (!isStopping) {
    let { deliveries } = await queue.post(`lease?wait=${waitSeconds}s`, next);
    while (deliveries?.length) {
      const handled = await runJobs(queue, deliveries);
      // One request acknowledges these jobs and leases the next ones.
      ({ deliveries } = await queue.update("ack", handled, isStopping ? {} : { next }));
    }
  }
}

/** @param {unknown} error */
function fail(error) {
  console.error(error instanceof Rejected ? `The cluster rejected the worker: ${error.message}` : error);
  process.exit(1);
}

const [consumer, batch = "1", ...rest] = process.argv.slice(2);
if (!consumer || !/^\d+$/.test(batch) || rest.length > 0) fail(usage);
work(consumer, Number(batch)).catch(fail);
