import assert from "node:assert/strict";
import { test } from "node:test";
import { bounded, collect, Tandem, uniqueName } from "./support.mjs";

const tandem = new Tandem();

test("a batch stores only the messages whose keys are new", bounded, async () => {
  const recipient = uniqueName();
  const scan = (number) => ({ key: `${recipient}-${number}`, sender: "depot", recipient, content: { number } });
  const [second] = await tandem.sendBatch([scan(2)]);
  const sent = await tandem.sendBatch([1, 2, 3].map(scan));
  assert.deepEqual(sent[1], second);
  assert.deepEqual(await collect(tandem.messages({ recipient })), [{ number: 2 }, { number: 1 }, { number: 3 }]);
});
