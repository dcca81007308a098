// Classifies and describes the errors that workers and subscriptions meet.
import { Fail, Rejected, Retry, TandemError } from "./errors.js";

/** The cluster stores only the beginning and the end of a longer text. */
const reasonMax = 1000;
const detailMax = 8000;

/** The errors with which token functions have refused a token, as after a logout. */
export const tokenRefusals = new WeakSet();

/**
 * Whether a retry is useless. Only Tandem can say so, because a proxy may send any response while it restarts. The
 * exceptions are a proxy's limit on the size of a request, and the application's own token function.
 * @param {unknown} error
 * @returns {error is Rejected}
 */
export const isRefusal = (error) =>
  error instanceof Rejected && (error.problem !== undefined || error.status === 413 || tokenRefusals.has(error));

/** @param {unknown} error */
export const isOutage = (error) => error instanceof TandemError && !isRefusal(error);

/** @param {unknown} error */
export const isLeaseLost = (error) => error instanceof TandemError && error.type === "lease-lost";

/** @param {unknown} error */
export const isFull = (error) => error instanceof TandemError && error.status === 507;

/**
 * Prefixes an error with what it means for the job.
 * @param {string} consequence
 * @param {unknown} error
 */
export function explain(consequence, error) {
  if (!(error instanceof TandemError)) return new Error(`${consequence}: ${error}`, { cause: error });
  const lostLease = "its lease is lost (it ran out, or the job timed out, expired, or was cancelled or deleted)";
  const cause = isLeaseLost(error) ? lostLease : error.message;
  return new /** @type {typeof TandemError} */ (error.constructor)(`${consequence}: ${cause}`, error);
}

/**
 * The fields of a nack. A handler can throw any value.
 * @param {unknown} error
 * @returns {{reason: string, detail?: string, delay?: string, dead?: boolean}}
 */
export function describe(error) {
  try {
    if (error instanceof Retry) return { reason: shorten(error.message, reasonMax), delay: error.after };
    const detail = shorten(stacks(error), detailMax) || undefined;
    if (error instanceof Fail) return { reason: shorten(error.message, reasonMax), detail, dead: true };
    const text = error?.constructor === Object ? JSON.stringify(error) : String(error);
    return { reason: shorten(text, reasonMax), detail };
  } catch {
    return { reason: "the handler threw a value that has no text" };
  }
}

/**
 * The stacks of an error and its causes. Its other properties stay out, because they often hold credentials.
 * @param {any} error
 */
function stacks(error) {
  const chain = new Set();
  for (let link = error; typeof link?.stack === "string" && !chain.has(link); link = link.cause) chain.add(link);
  return [...chain].map(({ stack }) => stack).join("\nCaused by: ");
}

/**
 * @param {string} text
 * @param {number} length
 */
function shorten(text, length) {
  const short = text.length > length ? `${text.slice(0, length / 2)}…${text.slice(-length / 2)}` : text;
  // The cluster rejects half of a surrogate pair.
  return short.replace(/\p{Surrogate}/gu, "\uFFFD");
}
