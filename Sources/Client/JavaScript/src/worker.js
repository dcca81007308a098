import { lastPause } from "./cluster.js";
import { Retry, TandemError } from "./errors.js";
import { extendLeases } from "./extender.js";
import { isOutage } from "./failures.js";
import { Leases } from "./leases.js";
import { Quarantine } from "./quarantine.js";
import { rateLimitPauses } from "./retry-after.js";
import { Run } from "./run.js";
import { after, onAbort, sleep } from "./timers.js";
import { check, checkOptions, seconds } from "./values.js";

/** @typedef {import("../tandem-client").Job} Job */

/**
 * A long poll is short, because a stopping worker must await its response, or those leases would count as attempts.
 * The tenth makes up for the reads of the settings, so that an idle worker makes at most one request per second.
 */
const leaseWait = 1.1;
const refreshInterval = 20;
const lastResponseTimeout = 3;
const rateLimitPauseMax = 60;
/** How long after the grace period a worker still tries to report its jobs. */
const lastReportTimeout = 6;
/** How many handlers, beyond `concurrency`, may still run after their timeout. */
const abandonedMax = 100;

/** Leases as many jobs as it has free slots, and runs the handler for each. */
export class Worker {
  /**
   * @param {import("./queue.js").Queue} queue
   * @param {(job: Job) => unknown} handler
   * @param {import("../tandem-client").WorkOptions} options
   */
  constructor(queue, handler, options) {
    check(typeof handler === "function", "work needs a function that handles a job");
    checkOptions(options, ["concurrency", "grace", "untilEmpty", "signal", "onError", "timeout", "around"]);
    const isGenerator = /Generator/.test(Reflect.get(handler, Symbol.toStringTag) ?? "");
    check(!isGenerator, "the handler is a generator, so calling it would not run the job; use an async function");
    const { concurrency = 1, grace = 20, signal, around } = options;
    const timeout = options.timeout === undefined ? undefined : seconds("timeout", options.timeout);
    check(timeout !== 0, "timeout must be more than 0 seconds; omit it for no limit");
    check(around === undefined || typeof around === "function", "around must be a function: (job, run) => run()");
    check(!signal || "aborted" in Object(signal), "signal must be an AbortSignal, such as controller.signal");
    check(Number.isInteger(concurrency) && concurrency > 0, "concurrency must be a whole number, 1 or more");
    this.queue = queue;
    const isolate = queue.cluster.platform.captureContext?.() ?? ((action) => action());
    /** Calls the application's code, so that no job sees what another has put into an `AsyncLocalStorage`. */
    this.call = (/** @type {Job} */ job) => isolate(() => (around ? callWithin(around, handler, job) : handler(job)));
    this.options = { ...options, concurrency, timeout, grace: seconds("grace", grace) };
    this.stop = new AbortController();
    this.quarantine = new Quarantine(this);
    const wantsJobs = () => !this.stop.signal.aborted && !this.quarantine.isActive;
    this.leases = new Leases(queue, (delivery) => this.accept(delivery), wantsJobs);
    /** @type {Map<number, Run>} The latest run of each message. */
    this.latest = new Map();
    /** @type {Set<Run>} */
    this.runs = new Set();
    /** @type {Set<Run>} The runs whose handlers have not returned since their timeout or a lost lease. */
    this.abandoned = new Set();
    /** @type {Error | undefined} Why the worker has stopped itself. */
    this.failure = undefined;
    this.extension = new AbortController();
    this.isGraceOver = false;
    /** The queue's setting. */
    this.attempts = 0;
    /** Wakes the loop that waits for a free slot. */
    this.wake = () => {};
  }

  async run() {
    const stop = () => this.stop.abort();
    const lastRequest = new AbortController();
    const cleanups = [this.options.signal ? onAbort(this.options.signal, stop) : onTermination(stop)];
    const { onOutputClosed } = this.queue.cluster.platform;
    if (onOutputClosed) cleanups.push(onOutputClosed((cause) => this.noteClosedOutput(cause)));
    onAbort(this.stop.signal, () => {
      cleanups.push(after(lastResponseTimeout, () => lastRequest.abort()));
      cleanups.push(after(this.options.grace, () => this.endGrace()));
      cleanups.push(after(this.options.grace + lastReportTimeout, () => this.leases.close()));
      this.wake();
    });
    this.followSettings();
    try {
      await this.leaseThroughOutages(lastRequest.signal);
    } finally {
      stop();
      // An ack in flight may still add runs, which release their jobs.
      for (const run of this.runs) await run.done;
      this.leases.close();
      this.extension.abort();
      for (const cleanup of cleanups) cleanup();
    }
    if (this.failure) throw this.failure;
  }

  /**
   * Only the end of the process frees what hung handlers hold, so too many of them stop the worker.
   * @param {Run} run
   */
  noteAbandoned(run) {
    const { size } = this.abandoned.add(run);
    if (size <= this.options.concurrency + abandonedMax) return;
    const remedy = "restart the process, and make the handler stop when job.signal is aborted";
    this.failure = new TandemError(`${size} handlers are still running after their timeout; ${remedy}`);
    this.stop.abort();
  }

  noteClosedOutput(cause = "the reader of its output has ended") {
    this.failure ??= new TandemError(`the worker has stopped, because ${cause}`);
    this.stop.abort();
  }

  endGrace() {
    this.isGraceOver = true;
    for (const run of this.runs) run.interrupt();
  }

  /** @param {AbortSignal} lastRequest */
  async leaseThroughOutages(lastRequest) {
    const { signal } = this.stop;
    while (!signal.aborted) {
      try {
        return await this.leaseUntilDone(lastRequest);
      } catch (error) {
        if (signal.aborted && !(error instanceof TandemError)) return;
        if (!isOutage(error)) throw error;
        this.log(error);
        const asked = rateLimitPauses.get(Object(error)) ?? 0;
        await sleep(Math.min(Math.max(asked, lastPause), rateLimitPauseMax), signal);
      }
    }
  }

  /** @param {AbortSignal} lastRequest */
  async leaseUntilDone(lastRequest) {
    const { signal } = this.stop;
    const { concurrency, untilEmpty } = this.options;
    await this.readSettings();
    // Running jobs depend on their extensions, so those continue while there are any.
    if (this.runs.size === 0) await this.startExtensions();
    let wait = 0;
    while (!signal.aborted) {
      const { isActive, slots } = this.quarantine;
      const free = Math.min(concurrency - this.latest.size, slots);
      if (free <= 0) {
        // A quarantine also frees a slot as time passes.
        const cancelTimer = isActive ? after(leaseWait, () => this.wake()) : undefined;
        await new Promise((resolve) => (this.wake = () => resolve(undefined)));
        cancelTimer?.();
        continue;
      }
      const count = await this.leases.lease(free, wait, lastRequest);
      await this.quarantine.noteLease(isActive);
      wait = untilEmpty && count > 0 ? 0 : leaseWait;
      if (untilEmpty && count === 0) {
        const { unread, unreadIsLowerBound, leased, waiting } = await this.queue.status({ signal });
        if (unread + leased + waiting === 0 && !unreadIsLowerBound) return;
      }
    }
  }

  async readSettings() {
    const settings = await this.queue.status({ signal: this.stop.signal });
    this.leases.configure(settings);
    this.attempts = Number(settings.attempts);
  }

  async followSettings() {
    const { signal } = this.stop;
    for (;;) {
      await sleep(refreshInterval, signal);
      if (signal.aborted) return;
      // The requests for leases report an outage.
      await this.readSettings().catch(() => {});
    }
  }

  async startExtensions() {
    this.extension.abort();
    this.extension = new AbortController();
    extendLeases(this, this.extension.signal);
    const standby = await this.queue.cluster.platform.standby?.(this);
    onAbort(this.extension.signal, () => standby?.close());
    this.leases.standby = standby;
  }

  /** @param {import("./leases.js").Delivery} delivery */
  accept(delivery) {
    const { id } = delivery.message;
    const previous = this.latest.get(id);
    if (delivery.restart && previous?.state === "running") {
      previous.lose(new TandemError("stopping the job: it timed out or was cancelled, and starts again"));
    }
    // After an outage, the cluster may deliver a job that this worker is still handling.
    if (previous?.needsLease && !delivery.restart) {
      if (previous.lease !== delivery.lease) this.leases.standby?.drop(previous.lease);
      previous.lease = delivery.lease;
      return;
    }
    const run = new Run(this, delivery, previous);
    this.latest.set(id, run);
    this.runs.add(run);
    run.done.then(() => {
      if (this.latest.get(id) === run) this.latest.delete(id);
      this.runs.delete(run);
      this.leases.standby?.drop(run.lease);
      this.wake();
    });
  }

  /**
   * @param {unknown} error
   * @param {Job} [job]
   */
  async log(error, job) {
    const subject = job ? `${this.queue.name}, job ${job.id}, attempt ${job.attempt}` : this.queue.name;
    // Only a handler's failure needs its stack.
    const isExpected = [TandemError, Retry].some((type) => error instanceof type);
    if (!this.options.onError) return console.error("Tandem queue %s:", subject, isExpected ? `${error}` : error);
    try {
      await this.options.onError(error, job);
    } catch (failure) {
      console.error("Tandem queue %s: onError failed:", subject, failure);
    }
  }
}

/**
 * A hook can fail a job, but can't make it succeed: only the end of the handler does that.
 * @param {NonNullable<import("../tandem-client").WorkOptions["around"]>} around
 * @param {(job: Job) => unknown} handler
 * @param {Job} job
 */
async function callWithin(around, handler, job) {
  /** @type {Promise<unknown> | undefined} */
  let handled;
  /** @type {Promise<unknown> | undefined} */
  let settled;
  try {
    await around(job, () => {
      handled = new Promise((resolve) => resolve(handler(job))).then((value) => {
        // A cancelled job runs again, so the hook must not commit its work.
        if (job.signal.aborted) throw job.signal.reason;
        return value;
      });
      settled = Promise.allSettled([handled]);
      return handled;
    });
  } finally {
    await settled;
  }
  check(handled !== undefined, "around returned without running the job; await its second argument, run()");
  return handled;
}

/** @type {Set<() => void>} All workers share their listeners, because Node.js warns of more than ten. */
const stoppers = new Set();
const signals = ["SIGTERM", "SIGINT"];
/** A launcher such as `npm run` forwards a signal that its whole group has got. Only a later signal is deliberate. */
const repeatInterval = 1;

function stopAll() {
  for (const stop of stoppers) stop();
}

/** @param {"on" | "off"} method */
function listen(method) {
  for (const signal of signals) Reflect.get(globalThis, "process")?.[method]?.(signal, stopAll);
}

/**
 * Signals within `repeatInterval` of the first count as one. A later one finds no listener, and ends the process.
 * @param {() => void} stop
 * @returns {() => void} a function that removes `stop`
 */
function onTermination(stop) {
  /** @type {(() => void) | undefined} */
  let cancelTimer;
  const stopper = () => {
    cancelTimer ??= after(repeatInterval, remove);
    stop();
  };
  const remove = () => {
    cancelTimer?.();
    stoppers.delete(stopper);
    if (stoppers.size === 0) listen("off");
  };
  if (stoppers.size === 0) listen("on");
  stoppers.add(stopper);
  return remove;
}
