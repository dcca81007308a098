/** Monotonic seconds. */
export const now = () => performance.now() / 1000;

/**
 * @param {number} seconds
 * @param {() => void} action
 * @returns {() => void} a function that cancels the timer
 */
export function after(seconds, action) {
  // A longer delay would overflow, and fire at once.
  const timer = setTimeout(action, Math.min(1000 * Math.max(seconds, 0), 2 ** 31 - 1));
  return () => clearTimeout(timer);
}

/**
 * Calls the listener when the signal is aborted, or now if it already is.
 * @param {AbortSignal | undefined} signal
 * @param {() => void} listener
 * @returns {() => void} a function that removes the listener
 */
export function onAbort(signal, listener) {
  if (signal?.aborted) listener();
  signal?.addEventListener("abort", listener);
  return () => signal?.removeEventListener("abort", listener);
}

/**
 * Whether a promise is fulfilled or rejected in time.
 * @param {number} seconds
 * @param {Promise<unknown>} promise
 * @returns {Promise<boolean>}
 */
export function settlesWithin(seconds, promise) {
  return new Promise((resolve) => {
    const cancelTimer = after(seconds, () => resolve(false));
    const settle = () => {
      cancelTimer();
      resolve(true);
    };
    promise.then(settle, settle);
  });
}

/**
 * Ends early if the signal is aborted.
 * @param {number} seconds
 * @param {AbortSignal} [signal]
 */
export async function sleep(seconds, signal) {
  /** @type {(() => void)[]} */
  const cleanups = [];
  await new Promise((resolve) => {
    const wake = () => resolve(undefined);
    cleanups.push(after(seconds, wake), onAbort(signal, wake));
  });
  for (const cleanup of cleanups) cleanup();
}

/**
 * Throws the signal's reason if it is aborted first. The work behind the promise continues.
 * @template T
 * @param {Promise<T> | T} promise
 * @param {AbortSignal | undefined} signal
 * @returns {Promise<T>}
 */
export function abortable(promise, signal) {
  return new Promise((resolve, reject) => {
    const removeListener = onAbort(signal, () => reject(signal?.reason));
    Promise.resolve(promise).then(resolve, reject).finally(removeListener);
  });
}
