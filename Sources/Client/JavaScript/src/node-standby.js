import { Worker as Thread } from "node:worker_threads";
import { explain } from "./failures.js";

/**
 * A thread that also extends a worker's leases, so that a handler may block the event loop. It does so only for
 * `timeout` after the latest handler started, or else an endless loop would hold its jobs forever.
 */
export class Standby {
  /**
   * @param {import("./worker.js").Worker} worker
   * @param {string} [ca] As PEM.
   */
  constructor(worker, ca) {
    const { queue, leases, options } = worker;
    this.cluster = queue.cluster;
    const workerData = { url: this.cluster.nodes, ca, name: queue.name, lease: leases.seconds, limit: options.timeout };
    const warn = (/** @type {unknown} */ error) =>
      worker.log(explain("a blocked event loop can lose leases; allow threads, and don't bundle this package", error));
    try {
      // This path also leads there from the CommonJS build.
      const file = new URL("../src/node-standby-thread.js", import.meta.url);
      this.thread = new Thread(file, { workerData, execArgv: [] }).on("error", warn);
    } catch (error) {
      warn(error);
    }
  }

  /** @param {string} lease */
  hold(lease) {
    this.thread?.postMessage({ held: lease, token: this.cluster.token.latest });
  }

  /** @param {string} lease */
  drop(lease) {
    this.thread?.postMessage({ dropped: lease });
  }

  close() {
    this.thread?.terminate();
  }
}
