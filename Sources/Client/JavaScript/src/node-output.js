// Detects that the process's output has no reader. Every handler that prints could then fail.
import { channel } from "node:diagnostics_channel";
import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import process from "node:process";
import { isatty } from "node:tty";
import { now } from "./timers.js";

const descriptors = [1, 2];
/** @type {Set<(cause?: string) => void>} All workers share their listeners, because Node.js warns of more than ten. */
const watchers = new Set();
/** @type {Set<number>} The descriptors whose terminal has hung up. */
const redirected = new Set();
let redirectedAt = -Infinity;
const childProcesses = channel("child_process");
/** When a child process that may have shared the output has last failed. */
let childFailedAt = -Infinity;

/** @param {string} [cause] */
function notify(cause) {
  for (const watcher of watchers) watcher(cause);
}

/**
 * @this {{fd: number}}
 * @param {Error} error
 */
function noteStreamError(error) {
  leaveHungUpTerminal();
  // A stream has its own descriptor for the terminal. It discards its output, and no handler fails for that.
  if (redirected.has(this.fd)) return;
  notify(Object(error).code === "EPIPE" ? undefined : `its output has failed (${error.message})`);
}

/**
 * A handler that calls `spawn` throws an error of its own, which does not reveal the child. SIGCHLD would reveal that
 * of `spawnSync` too, but it does not say whether a child has failed.
 * @param {any} message
 */
function watchChild({ process: child }) {
  child.once("exit", (/** @type {number | null} */ status) => {
    if (status !== 0 && !(child.stdout && child.stderr)) childFailedAt = now();
  });
}

/** @param {"on" | "off"} method */
function listen(method) {
  for (const stream of [process.stdout, process.stderr]) stream[method]("error", noteStreamError);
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
    if (watchers.size > 0) return;
    listen("off");
    // At its exit, Node.js aborts if it can't restore the settings of a terminal.
    leaveHungUpTerminal();
  };
}

/** After a logout, redirects the output of the process and of its later children to /dev/null. */
export function leaveHungUpTerminal() {
  for (const descriptor of descriptors.filter(hasHungUp)) {
    // Node.js has no `dup2`, but a new descriptor gets the lowest free number.
    closeSync(descriptor);
    if (openSync("/dev/null", "w") !== descriptor) notify("its terminal has hung up");
    redirected.add(descriptor);
    redirectedAt = now();
  }
}

/**
 * Whether a handler may only have failed to print, because `writeSync` and child processes bypass the streams. Tells
 * the watchers if the reader has ended.
 * @param {unknown} error
 * @param {number} startedAt When the handler started.
 */
export function isFromLostOutput(error, startedAt) {
  leaveHungUpTerminal();
  // The check writes a line break to a pipe, so other failures must not cause it.
  const isClosed = (childFailedAt >= startedAt || mayBeFromOutput(error)) && descriptors.some(hasLostReader);
  if (isClosed) notify();
  return isClosed || redirectedAt >= startedAt;
}

/** @param {unknown} error */
function mayBeFromOutput(error) {
  const chain = new Set();
  for (let link = Object(error); link && !chain.has(link); link = link.cause) chain.add(link);
  return [...chain].some(({ message, signal, output }) => {
    // `execSync` and `execFileSync` list the output that they have captured.
    const isFromChild = signal === "SIGPIPE" || (Array.isArray(output) && output.slice(1, 3).includes(null));
    // The error of a socket has the same code, but another message.
    return isFromChild || (typeof message === "string" && message.startsWith("EPIPE:"));
  });
}

/** @param {number} descriptor */
function hasLostReader(descriptor) {
  // Node.js can't poll a descriptor, and an empty write to a pipe always succeeds.
  return errorCode(() => writeSync(descriptor, fstatSync(descriptor).isFIFO() ? "\n" : "")) === "EPIPE";
}

/** @param {number} descriptor */
function hasHungUp(descriptor) {
  if (isatty(descriptor)) return false;
  return errorCode(() => fstatSync(descriptor).isCharacterDevice() && writeSync(descriptor, "")) === "EIO";
}

/** @param {() => unknown} action */
function errorCode(action) {
  try {
    action();
    return undefined;
  } catch (error) {
    return Object(error).code;
  }
}
