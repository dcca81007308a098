// Detects that the process's output has no reader. Every handler that prints could then fail.
import { spawnSync } from "node:child_process";
import { channel } from "node:diagnostics_channel";
import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import process from "node:process";
import { isatty } from "node:tty";
import { now } from "./timers.js";

const outputs = [1, 2];
/** @type {Set<(cause?: string) => void>} All workers share their listeners, because Node.js warns of more than ten. */
const watchers = new Set();
/** @type {Set<number>} Only these descriptors can hang up. Checking others before every job would be costly. */
let terminals = new Set();
/** @type {Set<number>} The descriptors whose terminal has hung up. */
const redirected = new Set();
let redirectedAt = -Infinity;
const childProcesses = channel("child_process");
/** When a child process that may have shared the output has last failed. */
let childFailedAt = -Infinity;
/** When such a child has last ended because of SIGPIPE. */
let childBrokeAt = -Infinity;
/** A shell exits with this status if SIGPIPE has ended its last command. */
const brokenPipeStatus = 141;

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
  child.once("exit", (/** @type {number | null} */ status, /** @type {string | null} */ signal) => {
    if (status === 0 || (child.stdout && child.stderr)) return;
    childFailedAt = now();
    if (isBrokenPipe({ status, signal })) childBrokeAt = childFailedAt;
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
  if (watchers.size === 0) {
    terminals = new Set([0, ...outputs].filter(isOrWasTerminal));
    listen("on");
  }
  watchers.add(watcher);
  return () => {
    watchers.delete(watcher);
    if (watchers.size > 0) return;
    listen("off");
    // At its exit, Node.js aborts if it can't restore the settings of a terminal.
    leaveHungUpTerminal();
  };
}

/** After a logout, redirects the terminal of the process and of its later children to /dev/null. */
export function leaveHungUpTerminal() {
  for (const descriptor of terminals) {
    if (!hasHungUp(descriptor)) continue;
    terminals.delete(descriptor);
    // Node.js has no `dup2`, but a new descriptor gets the lowest free number.
    closeSync(descriptor);
    if (openSync("/dev/null", "r+") !== descriptor) notify("its terminal has hung up");
    redirected.add(descriptor);
    redirectedAt = now();
  }
}

/**
 * Whether a handler may only have failed to print, because `writeSync` and child processes bypass the streams. Tells
 * the watchers if the reader has ended.
 * @param {unknown} error
 * @param {number} startedAt When the handler started.
 * @param {boolean} isFinal Whether no later attempt of the job would get this check.
 */
export function isFromLostOutput(error, startedAt, isFinal) {
  leaveHungUpTerminal();
  const causes = causesOf(error);
  const sawBrokenPipe = childBrokeAt >= startedAt || causes.some(isBrokenPipe);
  const isSuspect = sawBrokenPipe || childFailedAt >= startedAt || causes.some(isFromChildWithOutput);
  /** @type {boolean | undefined} */
  let decision;
  const mayWrite = () => (decision ??= sawBrokenPipe || (anyPipeLooksBroken() ?? isFinal));
  const isClosed = isSuspect && outputs.some((descriptor) => hasLostReader(descriptor, mayWrite));
  if (isClosed) notify();
  return isClosed || redirectedAt >= startedAt;
}

/**
 * @param {unknown} error
 * @returns {any[]} the error and its causes
 */
function causesOf(error) {
  const chain = new Set();
  for (let link = Object(error); link && !chain.has(link); link = link.cause) chain.add(link);
  return [...chain];
}

/** @param {{message?: unknown, status?: unknown, signal?: unknown}} failure */
function isBrokenPipe({ message, status, signal }) {
  // The error of a socket has the same code, but another message.
  const isFromWrite = typeof message === "string" && message.startsWith("EPIPE:");
  return isFromWrite || signal === "SIGPIPE" || status === brokenPipeStatus;
}

/**
 * `execSync` and `execFileSync` list the output that they have captured.
 * @param {{output?: unknown}} error
 */
function isFromChildWithOutput({ output }) {
  return Array.isArray(output) && output.slice(1, 3).includes(null);
}

/**
 * @param {number} descriptor
 * @param {() => boolean} mayWrite Whether the check may add a line break to the output.
 */
function hasLostReader(descriptor, mayWrite) {
  const write = () => {
    // An empty write fails on a socket, but always succeeds on a pipe.
    if (!fstatSync(descriptor).isFIFO()) writeSync(descriptor, "");
    else if (mayWrite()) writeSync(descriptor, "\n");
  };
  return errorCode(write) === "EPIPE";
}

/**
 * Checks the output's pipes without writing. Node.js can't poll a descriptor, but Bash can, and Linux reports the
 * writing end as ready for input once it has no reader. One child checks both, because its start blocks the process.
 * @returns {boolean | undefined} nothing if the system has no such check
 */
function anyPipeLooksBroken() {
  if (process.platform !== "linux") return undefined;
  const pipes = outputs.filter((descriptor) => fstatSync(descriptor).isFIFO());
  const script = pipes.map((_, index) => `read -t 0 -u ${3 + index}`).join(" || ");
  const { status } = spawnSync("bash", ["-c", script], {
    // As one of the first three descriptors, a pipe would become blocking for this process too.
    stdio: ["ignore", "ignore", "ignore", ...pipes],
    env: { PATH: process.env.PATH },
    timeout: 1000,
  });
  return status === 0 || status === 1 ? status === 0 : undefined;
}

/** @param {number} descriptor */
function isOrWasTerminal(descriptor) {
  return isatty(descriptor) || (hasHungUp(descriptor) && errorCode(() => writeSync(descriptor, "")) === "EIO");
}

/**
 * A terminal that has hung up is still a device. A program may also have closed the descriptor.
 * @param {number} terminal
 */
function hasHungUp(terminal) {
  return !isatty(terminal) && !errorCode(() => fstatSync(terminal)) && fstatSync(terminal).isCharacterDevice();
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
