// The entry point for Node.js. It adds the environment variables and the CA file.
import { AsyncResource } from "node:async_hooks";
import { webcrypto } from "node:crypto";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { env, pid, versions } from "node:process";
import { clientOptions, Tandem as Client } from "./client.js";
import { checkToken } from "./credentials.js";
import { defaultFetch, directFetch, isFetchCustomized } from "./node-fetch.js";
import { isFromLostOutput, leaveHungUpTerminal, onOutputClosed } from "./node-output.js";
import { Standby } from "./node-standby.js";
import { check } from "./values.js";

export * from "./errors.js";

export class Tandem extends Client {
  /** @param {import("../tandem-client").TandemOptions | string | string[]} options */
  constructor(options = {}) {
    const given = clientOptions(options);
    const { url = env.TANDEM_URL || undefined, token = environmentToken(), ca = env.TANDEM_CA || undefined } = given;
    check(!given.fetch || ca === undefined, "fetch can't be combined with ca or TANDEM_CA; give the CA to your fetch");
    // These runtimes only emulate the HTTP modules of Node.js.
    const isEmulated = Boolean(versions.bun ?? versions.deno);
    const prefersBuiltIn = isEmulated && ca === undefined;
    /** @type {import("./cluster.js").Platform} */
    const platform = {
      hasManyConnections: true,
      crypto: webcrypto,
      workerName,
      captureContext,
      onOutputClosed,
      isFromLostOutput,
      leaveHungUpTerminal,
    };
    if (!prefersBuiltIn && !given.fetch) {
      const certificates = ca === undefined ? undefined : readCA(ca);
      platform.fetch = certificates === undefined ? defaultFetch : directFetch(certificates);
      platform.standby = async (worker) => {
        const isDirect = certificates !== undefined || !isFetchCustomized();
        return isDirect && !isEmulated ? Standby.start(worker, certificates) : undefined;
      };
    }
    super({ ...given, url, token, ca }, platform);
  }
}

/** `HOST:PID`, in at most 64 printable ASCII characters. */
function workerName() {
  // Deno would ask for a permission that a worker does not otherwise need.
  const host = versions.deno ? "deno" : hostname();
  return `${host.replace(/[^!-~]/g, "?").slice(0, 53)}:${pid}`;
}

/** @returns {import("./cluster.js").Isolate} */
function captureContext() {
  const worker = new AsyncResource("TandemWorker");
  return (action) => worker.runInAsyncScope(() => new AsyncResource("TandemJob").runInAsyncScope(action));
}

/** @returns {import("../tandem-client").TandemOptions["token"]} */
function environmentToken() {
  const { TANDEM_TOKEN: token, TANDEM_TOKEN_FILE: path } = env;
  check(!token || !path, "TANDEM_TOKEN can't be combined with TANDEM_TOKEN_FILE");
  if (!path) return token || undefined;
  const read = () => checkToken(readFile("the token file", path));
  // Read it now, so that a wrong path is reported at once.
  const unused = [read()];
  return () => unused.pop() ?? read();
}

/**
 * @param {string} description
 * @param {string} path
 * @returns {string}
 */
function readFile(description, path) {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    throw new TypeError(`can't read ${description}: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
}

/** @param {string} path */
function readCA(path) {
  const ca = readFile("the CA file", path);
  check(ca.includes("-----BEGIN CERTIFICATE-----"), `${path} has no PEM certificate; use tandem.secret.ca.pem`);
  return ca;
}
