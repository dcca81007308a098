/**
 * The seconds of `Retry-After`. A date is measured against the response's own, because the client's clock may be wrong.
 * @param {Headers} headers
 */
export function retryAfter(headers) {
  const text = headers.get("Retry-After") ?? "";
  if (!Number.isNaN(Number(text))) return Number(text);
  // A page sees `Date` only if the server exposes it.
  const now = parseDate(headers.get("Date") ?? "") || Date.now();
  return Math.max((parseDate(text) - now) / 1000, 0) || 0;
}

/**
 * The seconds to wait after a round. A node speaks for the whole cluster, but a proxy only for its own URL.
 * @param {import("./cluster.js").Failure[]} failures
 */
export function askedPause(failures) {
  const pauses = (/** @type {typeof failures} */ some) => some.map((failure) => failure.retryAfter ?? 0);
  const ofNodes = pauses(failures.filter(({ error }) => error.problem));
  const ofAll = pauses(failures.filter(({ primary }) => !primary));
  return Math.max(0, ...ofNodes, ofAll.length > 0 ? Math.min(...ofAll) : 0);
}

/** @type {WeakMap<object, number>} The seconds that a 429 has asked for, by the error that has ended the call. */
export const rateLimitPauses = new WeakMap();

/**
 * Like `askedPause`, but ignores every status except 429.
 * @param {import("./cluster.js").Failure[]} failures
 */
export const rateLimitPause = (failures) =>
  askedPause(failures.map((failure) => (failure.status === 429 ? failure : { ...failure, retryAfter: 0 })));

/**
 * One of HTTP's date formats has no zone, for which `Date` would assume the local one.
 * @param {string} text
 */
const parseDate = (text) => Date.parse(text.replace(/:\d\d \d{4}$/, "$& GMT"));
