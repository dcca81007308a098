import { lastPause } from "./cluster.js";
import { isLeaseLost, isRefusal } from "./failures.js";
import { leasesMax, secondsMin } from "./leases.js";
import { now, sleep } from "./timers.js";

/**
 * @typedef {object} Holder A running job.
 * @property {string} lease
 * @property {number} startedAt
 * @property {boolean} holdsLease
 * @property {(error: unknown) => void} extensionDelayed
 * @property {(lease: string, error: unknown) => unknown} extensionRefused
 *
 * @typedef {{leases: import("./leases.js").Leases, runs: {values(): Iterable<Holder>}}} Worker
 */

/**
 * Extends the leases of all running jobs together, through outages, until the signal is aborted.
 * @param {Worker} worker
 * @param {AbortSignal} signal
 */
export async function extendLeases(worker, signal) {
  const { leases } = worker;
  let lastRound = now();
  while (!signal.aborted) {
    const interval = leases.shortest / 3;
    const left = lastRound + interval - now();
    if (left > 0) {
      // The sleep is brief, because a shorter lease may arrive meanwhile.
      await sleep(Math.min(left, secondsMin / 3), signal);
      continue;
    }
    // A job that has just started can wait for the next round, and its ack would make this request fail.
    const startedBy = leases.shortest === leases.seconds ? now() - interval / 4 : Infinity;
    leases.shortest = leases.seconds;
    const runs = [...worker.runs.values()].filter((run) => run.startedAt <= startedBy);
    const requests = [];
    while (runs.length > 0) requests.push(extend(worker, runs.splice(0, leasesMax)));
    const hasFailed = (await Promise.all(requests)).includes(false);
    if (hasFailed) leases.noteLease(3 * lastPause);
    lastRound = now();
  }
}

/**
 * @param {Worker} worker
 * @param {Holder[]} runs
 * @returns {Promise<boolean>} false after an outage
 */
async function extend(worker, runs) {
  const byLease = new Map(runs.filter((run) => run.holdsLease).map((run) => [run.lease, run]));
  if (byLease.size === 0) return true;
  try {
    await worker.leases.extend([...byLease.keys()]);
    return true;
  } catch (error) {
    if (!isRefusal(error)) {
      for (const run of byLease.values()) run.extensionDelayed(error);
      return false;
    }
    /** @type {string[]} */
    const named = isLeaseLost(error) ? error.problem?.leases ?? [] : [];
    const lost = named.some((lease) => byLease.has(lease)) ? named : [...byLease.keys()];
    for (const lease of lost) {
      byLease.get(lease)?.extensionRefused(lease, error);
      byLease.delete(lease);
    }
    // The request is atomic, so it has extended none of the others.
    return extend(worker, [...byLease.values()]);
  }
}
