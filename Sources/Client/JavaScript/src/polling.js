// Over HTTP/1.1, a browser opens only six connections to a host. Long polls must leave some for sends and acks.
import { sleep } from "./timers.js";

const longPollsMax = 2;
/** The pause between short polls grows with their number, so that together they stay below a user's rate limit. */
const pauseMin = 0.1;
const pausePerPoll = 0.03;

/** All clients of a page share the connections. */
const longPolls = new Set();
const shortPolls = new Set();

/**
 * Makes a long poll if few are open. Otherwise it pauses, and then makes a request that does not wait.
 * @param {number} wait
 * @param {AbortSignal | undefined} signal
 * @param {(wait: number) => Promise<any>} request
 */
export async function pollSparingly(wait, signal, request) {
  const polls = longPolls.size < longPollsMax ? longPolls : shortPolls;
  polls.add(request);
  try {
    if (polls === longPolls) return await request(wait);
    await sleep(Math.min(wait, pauseMin + pausePerPoll * shortPolls.size), signal);
    return await request(0);
  } finally {
    polls.delete(request);
  }
}
