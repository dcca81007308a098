import assert from "node:assert/strict";
import { test } from "node:test";
import { bounded, collect, LastDiffers, proxy, Rejected, Tandem, uniqueName } from "./support.mjs";

const tandem = new Tandem();

test("a conditional send or batch needs the last ID", bounded, async () => {
  const recipient = uniqueName();
  const batch = [2, 3].map((content) => ({ sender: "ann", recipient, content }));
  await assert.rejects(tandem.send("ann", recipient, "early", { ifLast: 1 }), { name: "LastDiffers", lastId: 0 });
  const first = await tandem.send("ann", recipient, 1, { ifLast: 0 });
  const refusal = await tandem.sendBatch(batch, { ifLast: 0 }).catch(Object);
  assert.ok(refusal instanceof LastDiffers && refusal instanceof Rejected);
  assert.deepEqual([refusal.lastId, refusal.outcome], [first.id, "not-accepted"]);
  await tandem.sendBatch(batch, { ifLast: first.id });
  assert.deepEqual(await collect(tandem.messages({ recipient })), [1, 2, 3]);
});

test("a condition is never dropped", bounded, async () => {
  const recipient = uniqueName();
  const invalid = { name: "TypeError", message: /ifLast/ };
  /** @type {any[]} */
  const values = [undefined, null, false, -1, 0.5, NaN, "0"];
  for (const ifLast of values) {
    await assert.rejects(tandem.send("ann", recipient, "text", { ifLast }), invalid);
    await assert.rejects(tandem.sendBatch([{ sender: "ann", recipient, content: "text" }], { ifLast }), invalid);
  }
  // @ts-expect-error
  await assert.rejects(tandem.send("ann", recipient, "text", { ifLast: "333" }), /must be a number/);
  await assert.rejects(tandem.sendBatch([], { ifLast: 0 }), Rejected);
  await assert.rejects(tandem.send("ann", recipient, "text", { ifLast: 0, delay: "1h" }), Rejected);
  // @ts-expect-error
  await assert.rejects(tandem.queue(recipient).enqueue("text", { ifLast: 0 }), invalid);
  assert.deepEqual(await collect(tandem.messages({ recipient })), []);
});

test("the outcome of a conditional send is known after a lost response", bounded, async (t) => {
  const recipient = uniqueName();
  let attempts = 0;
  const url = await proxy(t, (_, response) => ++attempts % 2 === 1 && response.destroy());
  const stored = await new Tandem({ url }).send("ann", recipient, "stored", { ifLast: 0 });
  const refused = new Tandem({ url }).send("ann", recipient, "refused", { ifLast: 0 });
  await assert.rejects(refused, { name: "LastDiffers", lastId: stored.id });
  assert.equal(attempts, 4);
  assert.deepEqual(await collect(tandem.messages({ recipient })), ["stored"]);
});

test("extend fails once the lease is lost", bounded, async () => {
  const queue = tandem.queue(uniqueName());
  await queue.create({ attempts: 1 });
  const handle = await queue.enqueue("job");
  const stop = new AbortController();
  const outcomes = [];
  const handler = async (job) => {
    stop.abort();
    outcomes.push(await queue.extend(job));
    await handle.cancel();
    outcomes.push(await queue.extend(job).catch((error) => error instanceof Rejected && error.type));
  };
  await queue.work(handler, { signal: stop.signal, onError: () => {} });
  assert.deepEqual(outcomes, [undefined, "lease-lost"]);
  // @ts-expect-error
  await assert.rejects(queue.extend(handle), { name: "TypeError", message: /the job that the handler got/ });
});
