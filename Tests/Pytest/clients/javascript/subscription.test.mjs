import assert from "node:assert/strict";
import { env } from "node:process";
import { test } from "node:test";
import { bounded, collect, proxy, Rejected, serve, Tandem, uniqueName } from "./support.mjs";

const tandem = new Tandem();

test("what is sent after onOpen arrives, in both directions of a conversation", bounded, async () => {
  const [a, b] = [uniqueName(), uniqueName()];
  for (let round = 0; round < 20; round++) {
    const pairs = [[a, b], [a, "other"], [b, a]];
    const drafts = pairs.map(([sender, recipient], index) => ({ sender, recipient, content: [round, index] }));
    const options = { participant: [a, b], onOpen: () => tandem.sendBatch(drafts) };
    assert.deepEqual(await collect(tandem.subscribe({ after: "latest", ...options }), 2), [[round, 0], [round, 2]]);
  }
});

test("a large message survives any split of its bytes", bounded, async () => {
  const recipient = uniqueName();
  const contents = ["€\n\n😀".repeat(80_000), "small"];
  const onOpen = () => tandem.sendBatch(contents.map((content) => ({ sender: "alice", recipient, content })));
  assert.deepEqual(await collect(tandem.subscribe({ recipient, after: "latest", onOpen }), 2), contents);
});

test("onOpen works on a gateway", bounded, async () => {
  const gateway = new Tandem(env.GATEWAY_URL);
  const recipient = uniqueName();
  const onOpen = () => gateway.send("alice", recipient, "new");
  assert.deepEqual(await collect(gateway.subscribe({ recipient, after: "latest", onOpen }), 1), ["new"]);
});

test("a subscription starts offline, and reports a hung node and each recovery", bounded, async (t) => {
  const recipient = uniqueName();
  const states = [];
  let isHung = true;
  const responses = [];
  const client = new Tandem({ url: await proxy(t, (_, response) => responses.push(response) && isHung), timeout: 1 });
  const onOpen = async () => {
    isHung = states.push("online") === 2;
    if (isHung) responses.at(-1).socket.cork();
    else await tandem.send("alice", recipient, "back");
  };
  const onError = () => {
    if (isHung) states.push("offline");
    isHung = false;
  };
  assert.deepEqual(await collect(client.subscribe({ recipient, onOpen, onError }), 1), ["back"]);
  assert.deepEqual(states, ["offline", "online", "offline", "online"]);
});

test("a subscription ends if the token function throws Rejected", bounded, async (t) => {
  const logout = new Rejected("signed out");
  const statuses = [200, 401];
  const url = await serve(t, (_, response) => {
    response.writeHead(statuses.shift(), { "Content-Type": "text/event-stream" }).end("id: 1\n\n");
  });
  let calls = 0;
  const token = () => (++calls === 1 ? "first" : Promise.reject(logout));
  await assert.rejects(new Tandem({ url, token }).subscribe().next(), (error) => error === logout);
  assert.equal(calls, 2);
});

test("a token function that returns an error document is retried", bounded, async () => {
  const results = ['{"error":"unavailable"}', "<h1>Unavailable</h1>", '"unavailable"', env.SECURE_TOKEN];
  const client = new Tandem({ url: env.SECURE_URL, ca: env.SECURE_CA, token: () => results.shift() });
  assert.deepEqual(await collect(client.messages({ recipient: `shop/${uniqueName()}` })), []);
  assert.deepEqual(results, []);
});

test("conversations come in pages, and a subscription continues after their position", bounded, async () => {
  const [me, room] = [uniqueName(), uniqueName()];
  const routes = [["a", me], ["b", room], [me, "c"]];
  await tandem.sendBatch(routes.map(([sender, recipient]) => ({ sender, recipient, content: { sender } })));
  const filter = { participant: me, recipient: [room], limit: 2 };
  const first = await tandem.conversations(filter);
  const second = await tandem.conversations({ ...filter, before: first.next });
  const rows = [...first.conversations, ...second.conversations].map((c) => [c.name, c.latest.content, c.unread]);
  assert.deepEqual(rows, [["c", { sender: me }, 0], [room, { sender: "b" }, 1], ["a", { sender: "a" }, 1]]);
  assert.equal(second.next, undefined);
  assert.equal((await tandem.conversations({ participant: me, recipient: [] })).conversations.length, 2);
  await tandem.send("d", me, "new");
  assert.deepEqual(await collect(tandem.subscribe({ participant: me, after: first.position }), 1), ["new"]);
});

test("recipients come in pages, and a subscription continues after their position", bounded, async () => {
  const prefix = uniqueName();
  const names = [`${prefix} +&?=ü`, `${prefix}b`];
  await tandem.sendBatch([...names, names[0]].map((recipient, n) => ({ sender: "a", recipient, content: { n } })));
  const first = await tandem.recipients({ prefix, limit: 1 });
  const second = await tandem.recipients({ prefix, limit: 1, after: first.next });
  const rows = [...first.recipients, ...second.recipients].map(({ name, latest }) => [name, latest.content.n]);
  assert.deepEqual(rows, [[names[0], 2], [names[1], 1]]);
  assert.deepEqual([first.next, second.next], [names[0], undefined]);
  await tandem.send("a", names[1], "new");
  assert.deepEqual(await collect(tandem.subscribe({ recipientPrefix: prefix, after: first.position }), 1), ["new"]);
  // @ts-expect-error Unlike in Python, the prefix is an option.
  await assert.rejects(tandem.recipients(prefix), TypeError);
});

test("a missing scope renews the token once", bounded, async () => {
  let calls = 0;
  const token = () => (++calls === 1 ? env.READ_TOKEN : env.SECURE_TOKEN);
  const client = new Tandem({ url: env.SECURE_URL, ca: env.SECURE_CA, token });
  for (const recipient of ["shop/news", "shop/room"]) await client.messages({ recipient }).next();
  assert.equal(calls, 2);
  await assert.rejects(client.subscribe({ recipient: "blog/room" }).next(), { type: "scope-missing" });
  assert.equal(calls, 3);
});

test("a subscription renews its token when its mailbox gains a room", bounded, async () => {
  const options = { url: env.SECURE_URL, ca: env.SECURE_CA };
  const server = new Tandem({ ...options, token: env.SECURE_TOKEN });
  const [consumer, room] = [`shop/${uniqueName()}`, `shop/${uniqueName()}`];
  const path = `/consumers/${encodeURIComponent(consumer)}`;
  await server.request("PUT", path, { recipient: "shop/news" });
  await server.send("shop/app", "shop/news", "first");
  let calls = 0;
  const token = () => (++calls === 1 ? env.READ_TOKEN : env.SECURE_TOKEN);
  const messages = new Tandem({ ...options, token }).subscribe({ consumer });
  assert.equal((await messages.next()).done, false);
  await server.request("PATCH", path, { recipient: null, recipients: ["shop/news", room] });
  await server.send("shop/app", room, "welcome");
  assert.deepEqual(await collect(messages, 1), ["welcome"]);
  assert.equal(calls, 2);
});

test("a participant without rooms gets only her own messages", bounded, async () => {
  const participant = uniqueName();
  await tandem.send("bob", uniqueName(), "foreign");
  await tandem.send("bob", participant, "own");
  assert.deepEqual(await collect(tandem.subscribe({ participant, recipient: [] }), 1), ["own"]);
  await assert.rejects(tandem.subscribe({ recipient: [] }).next(), /empty list/);
  await assert.rejects(tandem.subscribe({ participant: [], recipient: [] }).next(), /empty list/);
});

test("each new call asks a failing token function, and its retries wait", bounded, async () => {
  let calls = 0;
  const token = () => Promise.reject(new Error(`failure ${++calls}`));
  const client = new Tandem({ token, timeout: 0.2 });
  await assert.rejects(client.messages().next(), /failure 1/);
  const before = calls;
  assert.ok(before <= 2);
  await assert.rejects(client.messages().next(), /can't get a token/);
  assert.ok(calls > before);
});

test("the pause after many failures of the token function is at most 5 s", bounded, async (t) => {
  let milliseconds = 0;
  t.mock.method(performance, "now", () => milliseconds);
  const { token } = new Tandem({ token: () => Promise.reject(new Error(`offline at ${milliseconds}`)) }).cluster;
  for (; milliseconds < 60_000; milliseconds += 5000) {
    const attempt = token.get(true);
    await assert.rejects(attempt, { message: `offline at ${milliseconds}` });
    token.backOff(attempt, new Error("paused"));
    token.discard(attempt);
  }
});

test("an ack does not wait for the backoff of the token function", bounded, async () => {
  // With the backoff, these failures would outlast the lease.
  let failures = 0;
  const token = () => (failures-- > 0 ? Promise.reject(new Error("down")) : env.SECURE_TOKEN);
  const client = new Tandem({ url: env.SECURE_URL, ca: env.SECURE_CA, token });
  const queue = client.queue(`shop/${uniqueName()}`);
  await queue.create({ attempts: 1, lease: 20 });
  await queue.enqueue(1);
  function expireToken() {
    failures = 8;
    client.cluster.token.current = undefined;
  }
  await queue.work(expireToken, { untilEmpty: true });
  assert.equal((await queue.status()).dead, 0);
  assert.ok(failures < 0);
});

test("a stream that sends only its headers is reported as buffered", bounded, async (t) => {
  const headers = { "Content-Type": "text/event-stream", "Preference-Applied": "keep-alive=1" };
  const url = await serve(t, (_, response) => response.writeHead(200, headers).flushHeaders());
  const onError = (error) => assert.fail(error);
  await assert.rejects(new Tandem(url).subscribe({ onError }).next(), /proxy may be buffering/);
});
