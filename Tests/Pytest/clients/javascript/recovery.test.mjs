import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHmac } from "node:crypto";
import { env } from "node:process";
import { test } from "node:test";
import { Tandem as PageClient } from "../../../../Sources/Client/JavaScript/src/index.js";
import { bounded, collect, proxy, serve, Tandem, uniqueName, waitUntil } from "./support.mjs";

const tandem = new Tandem();
const secure = { url: env.SECURE_URL, ca: env.SECURE_CA };
const currentSecond = () => Math.floor(Date.now() / 1000);

function sign(sub, iat = currentSecond()) {
  const claims = { iss: "chat", sub, iat, exp: iat + 600, scope: ["send", `read:${sub}`, "revoke"] };
  const text = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return [...text, createHmac("sha256", env.CHAT_KEY).update(text.join(".")).digest("base64url")].join(".");
}

const backend = new Tandem({ ...secure, token: () => sign("backend") });
const revoke = (subject) => backend.request("POST", "/revocations", { issuer: "chat", subject });

test("recovery", { ...bounded, concurrency: true }, async (suite) => {
  const tests = [];
  const it = (name, body) => tests.push(suite.test(name, body));

  it("a subscription continues although its first new token is revoked too", async () => {
    const user = uniqueName();
    const early = [sign(user), sign(user)];
    const client = new Tandem({ ...secure, token: () => early.pop() ?? sign(user), timeout: 1 });
    const subscription = client.subscribe({ recipient: user, onOpen: () => {}, onError: () => {} });
    await backend.send("backend", user, "before");
    assert.equal((await subscription.next()).value?.content, "before");
    const next = subscription.next();
    await revoke(user);
    await waitUntil("the renewal", () => early.length === 0);
    await backend.send("backend", user, "after");
    assert.equal((await next).value?.content, "after");
    await subscription.return();
  });

  it("a subscription ends if every new token is revoked", async (t) => {
    const user = uniqueName();
    const revoked = sign(user);
    await revoke(user);
    const token = t.mock.fn(() => revoked);
    const client = new Tandem({ ...secure, token });
    await assert.rejects(client.subscribe({ recipient: user }).next(), { name: "Rejected", type: "token-revoked" });
    assert.equal(token.mock.callCount(), 5);
  });

  it("a send and a stream leave a hung node without their timeouts, and without a duplicate", async (t) => {
    const recipient = uniqueName();
    const responses = [];
    let isHung = false;
    const url = [await proxy(t, (_, response) => responses.push(response) && isHung), env.TANDEM_URL];
    const client = new Tandem({ url, timeout: "1h" });
    await tandem.send("alice", recipient, "before");
    const subscription = client.subscribe({ recipient });
    await subscription.next();
    isHung = true;
    for (const response of responses) response.socket?.cork();
    const next = subscription.next();
    await client.send("alice", recipient, "once");
    assert.equal((await next).value?.content, "once");
    await subscription.return();
    assert.deepEqual(await collect(tandem.messages({ recipient })), ["before", "once"]);
  });

  it("a page's timeout names the browser's limit on connections", async (t) => {
    const client = new PageClient({ url: await serve(t, () => {}), timeout: 0.1 });
    await assert.rejects(client.messages().next(), { message: /browser may have no connection left/ });
  });

  it("a call times out although fetch ignores its signal", async (t) => {
    const silences = [() => {}, (_, response) => response.flushHeaders()];
    for (const silence of silences) {
      const client = new PageClient({ url: await serve(t, silence), timeout: 0.1, fetch: (url) => fetch(url) });
      await assert.rejects(client.messages().next(), { message: /no response/ });
    }
  });

  for (const [platform, Client] of Object.entries({ "Node.js": Tandem, "a page": PageClient })) {
    it(`an abort closes a connecting stream in ${platform}, although fetch drops the signal`, async (t) => {
      let closed = 0;
      const url = await proxy(t, (_, response) => void response.on("close", () => closed++));
      // The abort comes before the response, and then at each step of its way to the subscription.
      for (let steps = 0; steps < 20; steps++) {
        const stop = new AbortController();
        const abortLater = (left) => (left ? Promise.resolve(left - 1).then(abortLater) : stop.abort());
        // The mock retains the response, which a garbage collection would otherwise close.
        const withoutSignal = t.mock.fn(async (target, { headers }) => {
          const response = await fetch(target, { headers });
          abortLater(steps);
          return response;
        });
        const client = new Client({ url, fetch: withoutSignal });
        assert.deepEqual(await collect(client.subscribe({ recipient: uniqueName(), signal: stop.signal })), []);
        await waitUntil(`the end of the stream after ${steps} steps`, () => closed > steps);
      }
    });
  }

  for (const [status, delay] of Object.entries({ 201: undefined, 202: "1h" })) {
    it(`a ${status} whose type a proxy has changed is an unknown outcome`, async (t) => {
      const url = await proxy(t, (_, __, { headers }) => void (headers["content-type"] = "text/plain"));
      const recipient = uniqueName();
      const sending = new Tandem({ url, timeout: 2 }).send("alice", recipient, "once", { delay, key: recipient });
      await assert.rejects(sending, { name: "OutcomeUnknown", key: recipient });
      await assert.rejects(tandem.send("alice", recipient, "other", { key: recipient }), { type: "key-reused" });
    });
  }

  it("a page's waits for results leave connections for the worker", async () => {
    const polls = { open: 0, most: 0 };
    async function countingFetch(url, init) {
      const count = Number(url.includes("wait="));
      polls.open += count;
      polls.most = Math.max(polls.most, polls.open);
      return fetch(url, init).finally(() => (polls.open -= count));
    }
    const queue = new PageClient({ url: env.TANDEM_URL, fetch: countingFetch }).queue(uniqueName());
    await queue.create();
    const numbers = [...Array(20).keys()];
    const jobs = await queue.enqueueMany(numbers, { result: true, key: queue.name });
    const results = Promise.all(jobs.map((job) => job.result()));
    await waitUntil("long polls", () => polls.open > 1);
    await queue.work(({ content }) => content, { untilEmpty: true });
    assert.deepEqual(await results, numbers);
    assert.equal(polls.most, 2);
  });

  it("an aborted signal stores nothing", async () => {
    const recipient = uniqueName();
    const stop = new AbortController();
    stop.abort();
    const { signal } = stop;
    await assert.rejects(tandem.send("alice", recipient, "no", { signal }), { name: "AbortError" });
    await assert.rejects(tandem.queue(recipient).enqueue("no", { signal }), { name: "AbortError" });
    assert.deepEqual(await collect(tandem.messages({ recipient })), []);
  });

  it("a handle cancels its job in any state", async () => {
    const queue = tandem.queue(uniqueName());
    await queue.create();
    const [done, dead, leased, unread] = await queue.enqueueMany([0, 1, 2, 3]);
    const { deliveries } = await tandem.request("POST", `/consumers/${queue.name}/lease`, { max: 3 });
    await tandem.request("POST", `/consumers/${queue.name}/ack`, { leases: [deliveries[0].lease] });
    await tandem.request("POST", `/consumers/${queue.name}/nack`, { leases: [deliveries[1].lease], dead: true });
    const [delayed, due] = [await queue.enqueue(4, { delay: "1h" }), await queue.enqueue(5, { delay: 0.05 })];
    await waitUntil("the due job", async () => (await queue.status()).unread === 2);
    const cancelAll = () => Promise.all([done, dead, leased, unread, delayed, due].map((job) => job.cancel()));
    assert.deepEqual(await cancelAll(), [false, true, true, true, true, true]);
    assert.deepEqual(await cancelAll(), [false, false, false, false, false, false]);
    const status = await queue.status();
    assert.deepEqual([status.unread, status.leased, status.dead], [0, 0, 0]);
  });

  it("jobs and results follow a queue's recipient", async () => {
    const [mailer, emails] = [tandem.queue(uniqueName()), tandem.queue(uniqueName())];
    await mailer.create({ recipient: emails.name, removeHandled: "1d" });
    const jobs = [await mailer.enqueue(1, { result: true }), await emails.enqueue(2, { result: true })];
    await mailer.work(({ content }) => 2 * content, { untilEmpty: true });
    jobs.push(emails.job(jobs[0].id));
    assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), [2, 4, 2]);
    const several = tandem.queue(uniqueName());
    await several.create({ recipients: [uniqueName(), uniqueName()], removeHandled: "1d" });
    await assert.rejects(several.enqueue(1), { name: "Rejected", message: /can't choose a recipient/ });
  });

  for (const status of [200, 403, 404, 502]) {
    it(`enqueue works through a proxy that passes only /messages, and otherwise responds with ${status}`, async (t) => {
      const isBlocked = (request) => !request.url.startsWith("/messages");
      const url = await proxy(t, (request, response) => isBlocked(request) && response.writeHead(status).end());
      const recipient = uniqueName();
      await new Tandem({ url, timeout: "1h" }).queue(recipient).enqueue("passed");
      assert.deepEqual(await collect(tandem.messages({ recipient })), ["passed"]);
    });

    it(`enqueue finds the recipient after a restarting proxy has responded with ${status}`, async (t) => {
      const queue = tandem.queue(uniqueName());
      await queue.create({ recipient: uniqueName(), removeHandled: "1d" });
      let pages = 3;
      const url = await proxy(t, (_, response) => pages-- > 0 && response.writeHead(status).end());
      await new Tandem(url).queue(queue.name).enqueue(1);
      assert.equal((await queue.status()).unread, 1);
    });
  }

  await Promise.all(tests);
});
