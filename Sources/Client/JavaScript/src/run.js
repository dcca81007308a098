import { lastPause } from "./cluster.js";
import { Rejected, TandemError } from "./errors.js";
import { describe, explain, isFull, isLeaseLost, isRefusal } from "./failures.js";
import { resultMessage } from "./results.js";
import { after, now, sleep } from "./timers.js";

/**
 * @typedef {import("./leases.js").Delivery} Delivery
 * @typedef {{action: "ack", result?: import("../tandem-client").Draft}
 *   | {action: "nack" | "release", reason?: string, detail?: string, delay?: string, dead?: boolean}} Outcome
 */

/** A promise can't be cancelled, so a stopping worker abandons a handler that ignores its signal for this long. */
const abandonAfter = 1;
/** The same for a handler whose lease is lost. Until then, it keeps its slot, and the job's next run waits. */
const abandonLostAfter = 7;
const graceEnd = "the grace period ended before the job finished";

/** A job's hidden link to its run. A WeakMap costs a worker more CPU time. */
const runKey = Symbol("run");

/**
 * @param {import("../tandem-client").Job} job
 * @returns {Run | undefined}
 */
export const runOfJob = (job) => Object(job)[runKey];

/**
 * One run of the handler, from the lease until its outcome is reported. An attempt counts only if the handler failed,
 * so a lease that ends for another reason is released. The exception is a queue with one attempt, whose jobs must not
 * start twice.
 */
export class Run {
  /**
   * @param {import("./worker.js").Worker} worker
   * @param {Delivery} delivery
   * @param {Run} [previous] An earlier run of the same message, which must end first.
   */
  constructor(worker, { lease, attempt, message }, previous) {
    this.worker = worker;
    /** The latest lease of the message. */
    this.lease = lease;
    /** @type {"running" | "succeeded" | "interrupted" | "lost" | "ended"} */
    this.state = "running";
    /** Whether the handler was called. */
    this.hasStarted = false;
    this.cancellation = new AbortController();
    const { id, scheduled, content, group, attributes = {} } = message;
    const { signal } = this.cancellation;
    /** @type {import("../tandem-client").Job} */
    this.job = { id: scheduled ?? id, content, attempt, group, attributes, message, signal };
    Object.defineProperty(this.job, runKey, { value: this });
    this.startedAt = now();
    /** @type {(outcome: Outcome | undefined) => void} Stops waiting for the handler. */
    this.abandon = () => {};
    /** @type {(() => void)[]} */
    this.timerCancellations = [];
    /** @type {Promise<void>} */
    this.done = this.supervise(previous);
  }

  /** If not, another delivery of the message is a retry. */
  get needsLease() {
    return this.state === "running" || this.state === "succeeded";
  }

  get holdsLease() {
    return this.needsLease || this.state === "interrupted";
  }

  get mayRestart() {
    return !this.hasStarted || this.worker.attempts !== 1;
  }

  /** Ends the grace period. */
  interrupt() {
    const reason = new TandemError(this.mayRestart ? "the grace period ended; releasing the job" : graceEnd);
    if (this.state === "running") this.cancel("interrupted", reason);
    this.timerCancellations.push(after(abandonAfter, () => this.abandon(this.endCancelled())));
  }

  /** @param {Error} reason */
  lose(reason) {
    this.cancel("lost", reason);
    this.timerCancellations.push(after(abandonLostAfter, () => this.timeOut(abandonLostAfter)));
  }

  /** @param {number} limit */
  timeOut(limit) {
    this.worker.noteAbandoned(this);
    if (this.state !== "running") return this.abandon(this.endCancelled());
    const reason = `timed out after ${limit}s`;
    this.abandon({ action: "nack", reason });
    this.cancel("ended", new TandemError(reason));
  }

  /**
   * @param {"interrupted" | "lost" | "ended"} state
   * @param {Error} reason
   */
  cancel(state, reason) {
    this.state = state;
    this.worker.log(reason, this.job);
    this.cancellation.abort(reason);
  }

  /** @param {Run} [previous] */
  async supervise(previous) {
    /** @type {Promise<Outcome | undefined>} */
    const abandoned = new Promise((resolve) => (this.abandon = resolve));
    const handled = this.handle(previous).finally(() => this.worker.abandoned.delete(this));
    await this.report(await Promise.race([abandoned, handled]));
    this.state = "ended";
    for (const cancel of this.timerCancellations) cancel();
  }

  /**
   * @param {Run} [previous]
   * @returns {Promise<Outcome | undefined>} nothing if there is no lease left to end
   */
  async handle(previous) {
    const { worker, job } = this;
    const release = await worker.quarantine.admit(this);
    if (release) return this.endCancelled() && release;
    if (previous) await previous.done;
    if (this.cancellation.signal.aborted || worker.stop.signal.aborted) return this.endCancelled();
    const { timeout } = worker.options;
    const cancelTimeout = timeout === undefined ? () => {} : after(timeout, () => this.timeOut(timeout));
    this.timerCancellations.push(cancelTimeout);
    worker.leases.standby?.renew();
    this.hasStarted = true;
    const { platform } = worker.queue.cluster;
    platform.leaveHungUpTerminal?.();
    const calledAt = now();
    try {
      const value = await worker.call(job);
      // A handler that returns after a cancellation may have stopped early.
      if (this.state !== "running") return this.endCancelled();
      const result = resultMessage(worker.queue.name, job, value);
      this.state = "succeeded";
      return { action: "ack", result };
    } catch (error) {
      if (this.state !== "running") return this.endCancelled();
      worker.log(error, job);
      const failure = describe(error);
      // Without a limit, the setting is 0. Any attempt then counts as final, or a lost output might never be noticed.
      const isFinal = Boolean(failure.dead) || job.attempt >= worker.attempts;
      const isExcused = platform.isFromLostOutput?.(error, calledAt, isFinal);
      if (isExcused && this.mayRestart) return this.end({ action: "release" });
      return this.end({ action: "nack", ...failure });
    } finally {
      cancelTimeout();
    }
  }

  /** @returns {Outcome | undefined} nothing if the lease is lost, or the run already has an outcome */
  endCancelled() {
    const isUndecided = this.state === "running" || this.state === "interrupted";
    if (!isUndecided) return undefined;
    return this.end(this.mayRestart ? { action: "release" } : { action: "nack", reason: graceEnd });
  }

  /** @param {Outcome} outcome */
  end(outcome) {
    this.state = "ended";
    return outcome;
  }

  /** @param {unknown} error */
  extensionDelayed(error) {
    if (this.state !== "running") return;
    this.worker.log(explain("can't extend the lease yet; the job continues", error), this.job);
  }

  /**
   * @param {string} lease
   * @param {unknown} error
   */
  async extensionRefused(lease, error) {
    const isReplaced = await this.isReplaced(lease, error);
    // Once the handler has ended, `report` handles errors instead.
    if (this.state === "running" && !isReplaced) this.lose(explain("stopping the job", error));
  }

  /**
   * Whether this worker itself leased the message again. The new lease may arrive after the old one is rejected.
   * @param {string} lease
   * @param {unknown} error
   */
  async isReplaced(lease, error) {
    if (!isLeaseLost(error)) return false;
    if (this.needsLease && this.lease === lease) await Promise.allSettled(this.worker.leases.inFlight);
    return this.lease !== lease;
  }

  /**
   * Retries through an outage until the grace period ends, so that a finished job does not run again.
   * @param {Outcome | undefined} outcome
   */
  async report(outcome) {
    const { leases } = this.worker;
    const leaseEnd = now() + leases.seconds;
    while (outcome) {
      const { lease } = this;
      const { action, ...fields } = outcome;
      try {
        if (outcome.action === "ack") await leases.ack({ lease, result: outcome.result });
        else await leases.post(action, { leases: [lease], ...fields });
        // If a seek delivered the message again before the ack's response arrived, release the new lease.
        outcome = this.lease === lease ? undefined : this.end({ action: "release" });
      } catch (error) {
        if (await this.isReplaced(lease, error)) continue;
        // A proxy may reject the size or the text of the detail.
        if (outcome?.action === "nack" && outcome.detail && error instanceof Rejected && !isLeaseLost(error)) {
          outcome = { ...outcome, detail: undefined };
          continue;
        }
        // A full gateway has space only for a queue's oldest job, which may be waiting for this slot.
        const blocksSlot = action === "nack" && isFull(error) && now() > leaseEnd;
        if (!isRefusal(error) && !blocksSlot && !this.worker.isGraceOver) {
          this.worker.log(explain(`can't ${action} the job yet; retrying`, error), this.job);
          await sleep(lastPause);
          continue;
        }
        this.worker.log(explain(`can't ${action} the job, so it may run again`, error), this.job);
        outcome = isRefusal(error) && !isLeaseLost(error) ? fallback(outcome, error) : undefined;
        this.state = "ended";
      }
    }
  }
}

/**
 * The nack that replaces an outcome that the cluster rejected.
 * @param {Outcome | undefined} outcome
 * @param {TandemError} error
 * @returns {Outcome | undefined}
 */
function fallback(outcome, error) {
  if (outcome?.action === "release") return { action: "nack", reason: "the worker stopped", delay: "0s" };
  if (outcome?.action === "nack") {
    const isPlain = !outcome.dead && !outcome.delay;
    return isPlain ? undefined : { action: "nack", reason: outcome.reason };
  }
  if (outcome?.action !== "ack" || !outcome.result) return undefined;
  const reason = `the cluster rejected the result: ${error.problem?.detail ?? error.message}`;
  // A retry would repeat the handler's effects, only to be rejected again.
  const isFinal = error.status === 413 || error.status === 422 || error.type === "scope-missing";
  return { action: "nack", reason, dead: isFinal || undefined };
}
