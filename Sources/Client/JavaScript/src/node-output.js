// Detects that the process's output has no reader. Every handler that prints could then fail.
import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import process from "node:process";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isatty } from "node:tty";
import { now } from "./timers.js";

const descriptors = [1, 2];
/** @type {Set<(cause?: string) => void>} All workers share their listeners, because Node.js warns of more than ten. */
const watchers = new Set();
/** @type {Set<number>} The descriptors whose terminal has hung up. */
const redirected = new Set();
let redirectedAt = -Infinity;
let childEndedAt = -Infinity;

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

/** Only the signal reveals the child of a handler that calls `spawnSync`, and throws an error of its own. */
function noteChildEnd() {
  childEndedAt = now();
}

/** @param {"on" | "off"} method */
function listen(method) {
  for (const stream of [process.stdout, process.stderr]) stream[method]("error", noteStreamError);
  process[method]("SIGCHLD", noteChildEnd);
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
export async function isFromLostOutput(error, startedAt) {
  // The event loop polls for signals between two turns.
  await nextTurn();
  await nextTurn();
  leaveHungUpTerminal();
  // The check writes a line break to a pipe, so other failures must not cause it.
  const isClosed = mayBeFromOutput(error, startedAt) && descriptors.some(hasLostReader);
  if (isClosed) notify();
  return isClosed || redirectedAt >= startedAt;
}

/**
 * @param {unknown} error
 * @param {number} startedAt
 */
function mayBeFromOutput(error, startedAt) {
  const chain = new Set();
  for (let link = Object(error); link && !chain.has(link); link = link.cause) chain.add(link);
  const links = [...chain];
  // The error of a socket has the same code, but another message.
  const isWriteError = links.some(({ message }) => typeof message === "string" && message.startsWith("EPIPE:"));
  if (isWriteError || links.some(({ signal }) => signal === "SIGPIPE")) return true;
  // The errors of `exec` and its variants have the output that they have captured.
  const isCaptured = links.some(({ stdout, stderr }) => stdout != null && stderr != null);
  return childEndedAt >= startedAt && !isCaptured;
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
