// A result is a message that the ack stores for a recipient of its own. Only a job with the attribute gets one.
import { Fail, JobFailed, Rejected, ResultTimeout, Unavailable } from "./errors.js";
import { decode, encode } from "./json.js";
import { isJobMissing, jobPath, Route } from "./routes.js";
import { now } from "./timers.js";
import { check, checkOptions, seconds, target } from "./values.js";

/**
 * @typedef {import("../tandem-client").JobHandle} Interface
 * @typedef {import("../tandem-client").Message} Message
 *
 * @typedef {object} JobState
 * @property {number} id
 * @property {string} state
 * @property {string} [outcome]
 * @property {string} [reason]
 * @property {boolean} [leaseExpired]
 * @property {number} [attempt]
 * @property {string} [due]
 * @property {boolean} [shared]
 * @property {string} [recipient]
 */

/** Its value is the result's time to live. */
export const resultAttribute = "tandem-result";

const otherCauses = "expired, or the job was discarded or collapsed";
const delayedOnGateway =
  "a gateway runs a delayed job under a new ID, so it can't find the result; let the handler send its value instead";
const waitMax = 10;
/** The time for a request that starts just before the deadline. */
const lastRequestTimeout = 2;

/**
 * @param {string} queue
 * @param {number} id
 */
const resultRecipient = (queue, id) => `${queue}.results.${id}`;

/**
 * The message for a handler's value, if the sender asked for it. Throws `Fail` if the value is not JSON.
 * @param {string} queue
 * @param {import("../tandem-client").Job} job
 * @param {unknown} value
 * @returns {import("../tandem-client").Draft | undefined}
 */
export function resultMessage(queue, job, value) {
  const expires = job.attributes[resultAttribute];
  if (expires === undefined) return undefined;
  try {
    // JSON omits a value that is undefined, also after `toJSON`.
    const content = { value: null, ...decode(encode({ value })) };
    return { sender: queue, recipient: resultRecipient(queue, job.id), content, expires };
  } catch (error) {
    // A retry would repeat the handler's effects, and fail again.
    throw new Fail(`the handler's result is not JSON: ${error}`);
  }
}

/** @implements {Interface} */
export class JobHandle {
  /**
   * @param {import("./queue.js").Queue} queue
   * @param {number} id
   * @param {string | null | undefined} due
   * @param {boolean} mayHaveResult
   * @param {string} [recipient]
   */
  constructor(queue, id, due, mayHaveResult, recipient) {
    this.id = id;
    this.due = due ?? null;
    this.queue = queue;
    this.mayHaveResult = mayHaveResult;
    this.recipient = recipient;
    // Applications log and serialize handles, and the queue leads to the token.
    const hidden = { enumerable: false };
    Object.defineProperties(this, { queue: hidden, mayHaveResult: hidden, recipient: hidden });
  }

  /** @param {import("../tandem-client").CallOptions} options */
  async cancel(options = {}) {
    checkOptions(options, ["signal"]);
    const watch = new Watch(this, now() + this.queue.cluster.timeout, options.signal);
    return watch.cancel();
  }

  /** @param {{timeout?: number | string, signal?: AbortSignal}} options */
  async result(options = {}) {
    checkOptions(options, ["timeout", "signal"]);
    const timeout = seconds("timeout", options.timeout ?? 30);
    check(this.mayHaveResult, "this job stores no result; enqueue it with { result: true }");
    const watch = new Watch(this, now() + timeout, options.signal);
    /** @type {JobState | undefined} */
    let job;
    for (let isLastRound = false; ; isLastRound = now() >= watch.deadline) {
      const result = await watch.result();
      if (result) return result.content.value;
      if (job?.state === "done") {
        const causes = `not asked for, ${job.outcome === "acked" ? "or expired" : otherCauses}`;
        throw new JobFailed(this.id, job.reason ?? `no result: ${causes}`);
      }
      if (isLastRound) {
        const state = job ? `; its state is ${job.state}` : "";
        throw new ResultTimeout(`job ${this.id} of ${this.queue.name} has no result after ${timeout} s${state}`);
      }
      job = await watch.state();
      const isDead = job?.state === "dead" || job?.state === "moved";
      if (isDead) throw new JobFailed(this.id, job?.reason ?? "it is a dead letter", job?.attempt);
    }
  }
}

/** The requests of one wait for a result, or of one cancellation. */
class Watch {
  /**
   * @param {JobHandle} handle
   * @param {number} deadline
   * @param {AbortSignal} [signal]
   */
  constructor({ queue, id, due, recipient }, deadline, signal) {
    this.queue = queue;
    this.recipient = recipient;
    /** The name of the queue that has the job. */
    this.owner = queue.name;
    this.id = id;
    this.deadline = deadline;
    this.signal = signal;
    this.isDelayed = Boolean(due);
    /** Gateways don't report the state of a job. */
    this.hasStates = true;
  }

  /** @returns {Promise<Message | undefined>} */
  async result() {
    const name = this.owner;
    const filter = { recipient: resultRecipient(name, this.id), sender: name, content: "json", limit: 1 };
    let page = await this.get(target("/messages", filter), !this.hasStates);
    while (page.more && page.messages.length === 0) page = await this.get(page.next, false);
    return page.messages[0];
  }

  /** @returns {Promise<JobState | undefined>} */
  async state() {
    if (!this.hasStates) return undefined;
    try {
      return await this.lookUp(true);
    } catch (error) {
      if (!(error instanceof Rejected) || error.type !== "not-on-this-engine") throw error;
      if (this.isDelayed) throw new Rejected(delayedOnGateway, error);
      this.hasStates = false;
      return undefined;
    }
  }

  /**
   * @param {boolean} waits
   * @returns {Promise<JobState>}
   */
  async lookUp(waits) {
    const jobs = await this.locate(waits);
    if (jobs.size > 1) throw this.ambiguity(jobs);
    const [job] = jobs.values();
    return job;
  }

  /** @param {Map<string, JobState>} jobs */
  ambiguity(jobs) {
    const cause = `job ${this.id} is not in ${this.owner}, but in each of ${[...jobs.keys()].join(", ")}`;
    return new Rejected(`${cause}; pass the name of the one that you mean to queue()`);
  }

  /**
   * Follows the job to another queue after a rename or a split.
   * @param {boolean} waits
   * @returns {Promise<Map<string, JobState>>} the job's state in this queue, or else in each queue that has it
   */
  async locate(waits) {
    try {
      const job = await this.get(jobPath(this.owner, this.id), waits);
      // The queue may have started after the job. An outcome also becomes unknown as time passes.
      const others = job.outcome === "unknown" ? await this.follow() : undefined;
      return others?.size === 1 ? others : new Map([[this.owner, job]]);
    } catch (error) {
      if (!(error instanceof Rejected) || !isJobMissing(error)) throw error;
      const others = await this.follow();
      if (others.size > 0) return others;
      const remedy = "If the queue was renamed or split, use the name of the queue that now gets its jobs.";
      throw new Rejected(`${error.message} ${remedy}`, error);
    }
  }

  /** Returns the other queues that have the job. Among several, it follows none, because any may be an observer. */
  async follow() {
    const owners = await this.route.findOwners(this.id, this.recipient, (path) => this.get(path, false));
    if (owners.size === 1) [this.owner] = owners.keys();
    return owners;
  }

  get route() {
    return Route.of(this.queue.cluster, this.queue.name);
  }

  get isFromEnqueue() {
    return this.recipient !== undefined;
  }

  async cancel() {
    let jobs;
    try {
      jobs = await this.locate(false);
    } catch (error) {
      // The token can't list the recipient's queues.
      if (error instanceof Rejected && error.problem?.shared) return this.deleteForOtherQueues();
      if (error instanceof Rejected && error.problem?.shared === false) return false;
      throw error;
    }
    if (jobs.size > 1 && !this.isFromEnqueue && !(await this.route.isRecipient())) throw this.ambiguity(jobs);
    for (const [owner, job] of jobs) {
      this.owner = owner;
      if (await this.cancelFrom(job)) return true;
    }
    return false;
  }

  /**
   * Deletes the message, unless the owner has finished the job.
   * @param {JobState} first
   */
  async cancelFrom(first) {
    // The search ends at the queue that last had a job, but other queues may have this one too.
    if (first.state === "done" && first.shared && this.owner !== this.queue.name) {
      return this.mayDeleteShared(first) && this.deleteForOtherQueues();
    }
    // The job can change its state between the two requests.
    for (let job = first; job.state !== "done"; job = await this.lookUp(false)) {
      if (job.shared && !this.mayDeleteShared(job)) throw this.refusalOfShared(job);
      const isDeleted = await this.delete(job.due ? `/scheduled/${this.id}` : `/messages/${job.id}`);
      // No worker of this queue has a delayed or moved job, so its deletion is proof enough.
      if (isDeleted && (job.due || job.state === "moved")) return true;
      // A worker may have finished the job just before the deletion.
      if (isDeleted && (await this.lookUp(false)).outcome === "deleted") return true;
      // A moved job has no attempt once its copy is gone.
      if (job.state === "moved" && job.attempt === undefined) return false;
      if (now() >= this.deadline) {
        const causes = "its state keeps changing, or the token lacks the scope post for its sender";
        throw new Unavailable(`can't cancel job ${this.id} of ${this.owner}: ${causes}`);
      }
    }
    return false;
  }

  /** @param {JobState} job */
  mayDeleteShared(job) {
    return this.isFromEnqueue || job.recipient === this.queue.name;
  }

  /** @param {JobState} job */
  refusalOfShared({ recipient }) {
    return new Rejected(
      `can't cancel job ${this.id} of ${this.owner}, because another queue would lose it too; to delete it for all ` +
        `queues, call queue(${JSON.stringify(recipient)}).job(${this.id}).cancel(); to stop it in one queue once it ` +
        "has started, use tandem queue cancel",
    );
  }

  async deleteForOtherQueues() {
    if (await this.delete(`/messages/${this.id}`)) return true;
    throw new Rejected(`can't cancel job ${this.id}: it is gone, or the token lacks the scope post for its sender`);
  }

  /**
   * @param {string} path
   * @returns {Promise<boolean>} false if the message is missing, or if the token may not delete it
   */
  async delete(path) {
    try {
      await this.queue.cluster.call({ method: "DELETE", path, signal: this.signal });
      return true;
    } catch (error) {
      if (error instanceof Rejected && [404, 410].includes(error.status ?? 0)) return false;
      throw error;
    }
  }

  /**
   * Retries through an outage until the deadline.
   * @param {string} path
   * @param {boolean} waits
   */
  get(path, waits) {
    const left = Math.max(this.deadline - now(), 0);
    const wait = waits ? Math.min(left, waitMax) : 0;
    const timeout = Math.max(left - wait, lastRequestTimeout);
    return this.queue.cluster.call({ method: "GET", path, wait, timeout, signal: this.signal });
  }
}
