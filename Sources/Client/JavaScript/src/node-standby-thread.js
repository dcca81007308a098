// The thread of a `Standby`. It reports no failures, because the worker's own extensions meet the same ones.
import { parentPort, workerData } from "node:worker_threads";
import { Cluster } from "./cluster.js";
import { Token } from "./credentials.js";
import { extendLeases } from "./extender.js";
import { Leases } from "./leases.js";
import { directFetch } from "./node-fetch.js";
import { Queue } from "./queue.js";
import { now } from "./timers.js";

const { url, ca, name, lease, limit } = workerData;
const { signal } = new AbortController();
const cluster = new Cluster({ url }, { fetch: directFetch(ca) });
const leases = new Leases(new Queue(cluster, name), () => {}, signal);
leases.seconds = lease;
/** @type {Map<string, import("./extender.js").Holder>} */
const runs = new Map();
let deadline = 0;

parentPort.on("message", (/** @type {Record<string, string>} */ { held, dropped, token }) => {
  if (dropped) return void runs.delete(dropped);
  cluster.token = new Token(token);
  deadline = now() + limit;
  runs.set(held, {
    lease: held,
    startedAt: runs.get(held)?.startedAt ?? now(),
    get holdsLease() {
      return now() < deadline;
    },
    extensionDelayed: () => {},
    extensionRefused: () => runs.delete(held),
  });
});
extendLeases({ leases, runs }, signal);
