// Detects that the reader of the process's output has ended. Every handler that prints could then fail.
import { channel } from "node:diagnostics_channel";
import { fstatSync, writeSync } from "node:fs";
import process from "node:process";
import { now } from "./timers.js";

/** @type {Set<(cause?: string) => void>} All workers share their listeners, because Node.js warns of more than ten. */
const watchers = new Set();
const childProcesses = channel("child_process");
/** When a child process that may have shared the output has last failed. */
let childFailedAt = -Infinity;

/**
 * @this {{fd: number}}
 * @param {Error} error
 */
function notify(error) {
  // After a logout, the streams discard their output, and no handler fails for that.
  if (isHangUp(error, this.fd)) return;
  const cause = isBrokenPipe(error) ? undefined : `its output has failed (${error.message})`;
  for (const watcher of watchers) watcher(cause);
}

/**
 * A handler that calls `spawn` throws an error of its own, which does not reveal the child.
 * @param {any} message
 */
function watchChild({ process: child }) {
  child.once("exit", (/** @type {number | null} */ status) => {
    if (status !== 0 && !(child.stdout && child.stderr)) childFailedAt = now();
  });
}

/** @param {"on" | "off"} method */
function listen(method) {
  for (const stream of [process.stdout, process.stderr]) stream[method]("error", notify);
  childProcesses[method === "on" ? "subscribe" : "unsubscribe"](watchChild);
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
 * Whether a handler has failed for this reason. `writeSync` and child processes bypass the streams. That includes a
 * terminal that has hung up, because Node.js has no `dup2` with which to replace it.
 * @param {unknown} error
 * @param {number} startedAt When the handler's job started.
 */
export function isFromClosedOutput(error, startedAt) {
  // The check writes a line break, so other failures must not cause it.
  return (childFailedAt >= startedAt || mayBeFromOutput(error)) && [1, 2].some(isClosed);
}

/** @param {unknown} error */
function mayBeFromOutput(error) {
  const chain = new Set();
  for (let link = Object(error); link && !chain.has(link); link = link.cause) chain.add(link);
  return [...chain].some(({ message, signal, output }) => {
    // `execSync` and `execFileSync` list the output that they have captured.
    const isFromChild = signal === "SIGPIPE" || (Array.isArray(output) && output.slice(1, 3).includes(null));
    // The error of a socket has the same code, but another message.
    return isFromChild || (typeof message === "string" && /^(EPIPE|EIO):/.test(message));
  });
}

/** @param {number} descriptor */
function isClosed(descriptor) {
  try {
    // Node.js can't poll a descriptor, and an empty write to a pipe always succeeds.
    writeSync(descriptor, fstatSync(descriptor).isFIFO() ? "\n" : "");
    return false;
  } catch (error) {
    return isBrokenPipe(error) || isHangUp(error, descriptor);
  }
}

/** @param {unknown} error */
function isBrokenPipe(error) {
  return Object(error).code === "EPIPE";
}

/**
 * @param {unknown} error
 * @param {number} descriptor
 */
function isHangUp(error, descriptor) {
  return Object(error).code === "EIO" && fstatSync(descriptor).isCharacterDevice();
}
