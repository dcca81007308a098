import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageChannel } from "node:worker_threads";
import { Cluster } from "../../../../Sources/Client/JavaScript/src/cluster.js";
import { Standby } from "../../../../Sources/Client/JavaScript/src/node-standby.js";

// A blocked event loop can cause this order of events, but not reliably.
test("a worker receives the jobs of a reply that is waiting when its request times out", async (t) => {
  const { port1: own, port2: thread } = new MessageChannel();
  const standby = new Standby(own);
  t.after(() => standby.close());
  const leased = { deliveries: [{ lease: "one" }] };
  const response = { status: 200, headers: { "Content-Type": "application/json" }, body: JSON.stringify(leased) };
  function replyAtTimeout(url, init) {
    init.signal.addEventListener("abort", () => thread.postMessage({ id: 1, leases: ["one"], response }));
    return standby.send(url, init);
  }
  const cluster = new Cluster({ url: "http://tandem.invalid", timeout: 0.1 }, {});
  const call = { method: "POST", path: "/consumers/jobs/leases", fetch: replyAtTimeout };
  assert.deepEqual(await cluster.call(call), leased);
});
