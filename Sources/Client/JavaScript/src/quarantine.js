import { TandemError } from "./errors.js";
import { explain } from "./failures.js";
import { now } from "./timers.js";
import { duration } from "./values.js";

/**
 * @typedef {import("./run.js").Run} Run
 * @typedef {import("./run.js").Outcome} Outcome
 */

/**
 * Keeps a job that crashes the process from making dead letters of the jobs beside it.
 *
 * A suspect is a job on its last attempt whose previous lease expired. It starts alone. It never waits for that with a
 * lease, because another crash would use up the attempt. Earlier attempts run together, so that one killed worker does
 * not slow down the others.
 */
export class Quarantine {
  /** @param {import("./worker.js").Worker} worker */
  constructor(worker) {
    this.worker = worker;
    /** Whether the worker leases one job at a time. */
    this.isActive = false;
    /** @type {Run | undefined} The latest suspect that has started. */
    this.suspect = undefined;
    /** @type {Set<Promise<unknown>>} Lookups and releases of possible suspects. No handler starts during one. */
    this.checks = new Set();
  }

  /** How many jobs the worker may lease now. */
  get slots() {
    if (!this.isActive) return Infinity;
    return this.isQuiet() ? 1 : 0;
  }

  /**
   * Waits until the run may start.
   * @param {Run} run
   * @returns {Promise<Outcome | undefined>} the release of a suspect that can't start alone
   */
  async admit(run) {
    const { attempts } = this.worker;
    const isLastRetry = attempts > 1 && run.job.attempt >= attempts;
    // This always yields, so all jobs of a response begin their checks before any of them starts.
    const release = await (isLastRetry && this.worker.options.concurrency > 1 ? this.check(run) : undefined);
    while (!release && this.checks.size > 0) await Promise.all(this.checks);
    return release;
  }

  /**
   * Ends the quarantine once a request for a single job has brought no suspect.
   * @param {boolean} wasActive Whether it was active before the request.
   */
  async noteLease(wasActive) {
    await Promise.all(this.checks);
    if (wasActive) this.isActive = this.suspect !== undefined && this.isRecent(this.suspect);
  }

  /** @param {Run} run */
  check(run) {
    const decision = this.mayHaveCrashed(run.job).then((isSuspect) => (isSuspect ? this.isolate(run) : undefined));
    /** @type {Promise<void>} */
    const check = decision.then((release) => release && run.done).then(() => void this.checks.delete(check));
    this.checks.add(check);
    return decision;
  }

  /**
   * @param {Run} run
   * @returns {Outcome | undefined}
   */
  isolate(run) {
    const { runs, leases } = this.worker;
    const isOccupied = this.suspect !== undefined && runs.has(this.suspect);
    if (isOccupied) return { action: "release", delay: duration("lease", leases.seconds) };
    this.isActive = true;
    if (!this.isQuiet(run)) return { action: "release" };
    this.suspect = run;
    return undefined;
  }

  /** @param {import("../tandem-client").Job} job */
  async mayHaveCrashed(job) {
    try {
      const { leaseExpired } = await this.worker.leases.lookUp(job.message.id);
      // A release clears the cause of the last failure, unlike a failed handler.
      return leaseExpired ?? true;
    } catch (error) {
      // A gateway keeps no reasons.
      if (error instanceof TandemError && error.type === "not-on-this-engine") return true;
      this.worker.log(explain("can't tell whether the job must run alone", error), job);
      return false;
    }
  }

  /**
   * Whether no other job has started recently, or is about to arrive.
   * @param {Run} [own]
   */
  isQuiet(own) {
    const { runs, leases } = this.worker;
    return leases.inFlight.size === 0 && ![...runs].some((run) => run !== own && this.isRecent(run));
  }

  /**
   * The worker waits at most one lease for a run, so that a long or hung job can't stop it.
   * @param {Run} run
   */
  isRecent(run) {
    return this.worker.runs.has(run) && now() < run.startedAt + this.worker.leases.seconds;
  }
}
