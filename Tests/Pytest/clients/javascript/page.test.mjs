// The events of a web page, without a browser. integrations/test_navigation.py uses a real back/forward cache.
import assert from "node:assert/strict";
import { webcrypto } from "node:crypto";
import { env } from "node:process";
import { test } from "node:test";

// Unlike a browser, Node.js 18 lacks this global.
globalThis.crypto ??= webcrypto;
// The package looks for these when it loads.
const page = new EventTarget();
globalThis.addEventListener = page.addEventListener.bind(page);
globalThis.removeEventListener = page.removeEventListener.bind(page);
const { Tandem } = await import("../../../../Sources/Client/JavaScript/src/index.js");
const { bounded, collect, proxy, uniqueName, waitUntil } = await import("./support.mjs");

const tandem = new Tandem(env.TANDEM_URL);

/** A client, and the responses that its proxy has begun. The timeout is longer than a test, so it closes nothing. */
async function connect(t, { holdsFirstResponse = false } = {}) {
  const responses = [];
  const url = await proxy(t, (_, response) => responses.push(response) === 1 && holdsFirstResponse);
  t.after(() => page.dispatchEvent(new Event("pageshow")));
  return { client: new Tandem({ url, timeout: "1h" }), responses };
}

async function leave(responses) {
  await waitUntil("a request", () => responses.length > 0);
  page.dispatchEvent(new Event("pagehide"));
  await waitUntil("the end of each connection", () => responses.every(({ destroyed }) => destroyed));
}

for (const state of ["open", "opening"]) {
  test(`an ${state} stream closes on pagehide, and continues after pageshow`, bounded, async (t) => {
    const { client, responses } = await connect(t, { holdsFirstResponse: state === "opening" });
    const recipient = uniqueName();
    await tandem.send("alice", recipient, "first");
    const messages = client.subscribe({ recipient, onError: assert.ifError, signal: t.signal });
    const first = messages.next();
    if (state === "open") await first;
    const rest = collect(messages, 2);
    await leave(responses);
    await tandem.send("alice", recipient, "missed");
    assert.equal(responses.length, 1);
    page.dispatchEvent(new Event("pageshow"));
    await tandem.send("alice", recipient, "last");
    assert.deepEqual([Object((await first).value).content, ...(await rest)], ["first", "missed", "last"]);
  });
}

test("a long poll that waits for pageshow can be aborted", bounded, async (t) => {
  const { client, responses } = await connect(t, { holdsFirstResponse: true });
  const stop = new AbortController();
  const next = client.messages({ recipient: uniqueName(), wait: 0.01, signal: stop.signal }).next();
  await leave(responses);
  stop.abort(new Error("no longer needed"));
  await assert.rejects(next, /no longer needed/);
});
