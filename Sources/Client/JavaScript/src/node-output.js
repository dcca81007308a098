// Detects that the reader of the process's output has ended. Every handler that prints could then fail.
import { writeSync } from "node:fs";
import process from "node:process";

/** @type {Set<(cause?: string) => void>} All workers share their listeners, because Node.js warns of more than ten. */
const watchers = new Set();

/** @param {Error} error */
function notify(error) {
  const cause = isBrokenPipe(error) ? undefined : `its output has failed (${error.message})`;
  for (const watcher of watchers) watcher(cause);
}

/** @param {"on" | "off"} method */
function listen(method) {
  for (const stream of [process.stdout, process.stderr]) stream[method]("error", notify);
}

/**
 * Without a listener, an error of these streams would end the process while its jobs are leased.
 * @param {(cause?: string) => void} watcher Gets a cause unless the reader has ended.
 * @returns {() => void} a function that removes `watcher`
 */
export function onOutputClosed(watcher) {
  if (watchers.size === 0) listen("on");
  watchers.add(watcher);
  return () => {
    watchers.delete(watcher);
    if (watchers.size === 0) listen("off");
  };
}

/**
 * Whether a handler has failed for this reason. `writeSync` and child processes bypass the streams.
 * @param {unknown} error
 */
export function isFromClosedOutput(error) {
  const { message, signal } = Object(error);
  // The error of a socket has the same code, but another message.
  const isSuspect = signal === "SIGPIPE" || (typeof message === "string" && message.startsWith("EPIPE:"));
  return isSuspect && [1, 2].some(isClosed);
}

/** @param {number} descriptor */
function isClosed(descriptor) {
  try {
    // Node.js can't poll a descriptor, and an empty write to a pipe always succeeds.
    writeSync(descriptor, "\n");
    return false;
  } catch (error) {
    return isBrokenPipe(error);
  }
}

/** @param {unknown} error */
function isBrokenPipe(error) {
  return Object(error).code === "EPIPE";
}
