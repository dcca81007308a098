import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { env } from "node:process";
import { test } from "node:test";
import { inspect } from "node:util";
import { OutcomeUnknown, Rejected, Tandem, Unavailable } from "./support.mjs";
import { bounded, closedAddress, collect, proxy, serve, temporaryDirectory, uniqueName } from "./support.mjs";

const tandem = new Tandem();
const secure = { url: env.SECURE_URL, ca: env.SECURE_CA, token: env.SECURE_TOKEN };

function setEnvironment(t, variables) {
  Object.assign(env, variables);
  t.after(() => Object.keys(variables).forEach((name) => delete env[name]));
}

test("texts stay texts, and JSON values stay values, across pages", bounded, async () => {
  const recipient = ` ${uniqueName()} &+/é`;
  const contents = ["42", '{"a":1}', "a\n\nb\u2028😀", 0, false, [], { a: [null] }];
  const sent = await tandem.sendBatch(contents.map((content) => ({ sender: "alice", recipient, content })));
  assert.deepEqual(sent.map(({ content }) => content), contents);
  assert.deepEqual(await collect(tandem.messages({ recipient, limit: 2, since: 3600 })), contents);
  assert.deepEqual(await collect(tandem.subscribe({ recipient }), contents.length), contents);
  assert.deepEqual(await collect(tandem.messages({ recipient, after: sent[5].id })), contents.slice(6));
});

test("contains searches a list, and a subscription refuses it", bounded, async () => {
  const recipient = uniqueName();
  const contents = ["MÜLLER & Co+", "Muller & Co+", { name: "Müller & co+" }];
  await tandem.sendBatch(contents.map((content) => ({ sender: "alice", recipient, content })));
  const filter = { recipient, contains: "müller & co+" };
  assert.deepEqual(await collect(tandem.messages({ ...filter, limit: 1 })), [contents[0], contents[2]]);
  await assert.rejects(collect(tandem.subscribe(filter)), { name: "TypeError", message: /by attributes/ });
});

test("until ends a list, and a subscription refuses it", bounded, async () => {
  const recipient = uniqueName();
  const draft = (content) => ({ sender: "alice", recipient, content });
  const [, last] = await tandem.sendBatch(["first", "second"].map(draft));
  const until = new Date(Date.parse(last.timestamp) + 1);
  let later = last;
  while (new Date(later.timestamp) < until) {
    [later] = await tandem.sendBatch([{ ...draft("tick"), recipient: "clock" }]);
  }
  await tandem.sendBatch([draft("later")]);
  assert.deepEqual(await collect(tandem.messages({ recipient, until, limit: 1 })), ["first", "second"]);
  assert.deepEqual(await collect(tandem.messages({ recipient, until: 3600 })), []);
  await assert.rejects(collect(tandem.subscribe({ recipient, until })), { name: "TypeError", message: /has no end/ });
});

test("a search continues after empty pages, and its errors omit the text", bounded, async (t) => {
  const pages = [[], [], [{ content: "found" }]];
  const url = await serve(t, (_, response) => {
    if (pages.length === 0) return response.writeHead(200, { "Content-Type": "text/html" }).end("a page");
    const page = { messages: pages.shift(), more: true, next: `/messages?contains=secret&before=${pages.length + 1}` };
    response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(page));
  });
  const found = new Tandem({ url, timeout: 1 }).messages({ contains: "secret" });
  assert.deepEqual((await found.next()).value, { content: "found" });
  const error = await found.next().catch(Object);
  assert.match(error.message, /\/messages: /);
  assert.doesNotMatch(inspect(error), /secret/);
});

test("no integer is rounded, and each keeps its type", bounded, async () => {
  const recipient = uniqueName();
  const id = 3889108265204450030n;
  const numbers = [2 ** 53 - 1, -(2 ** 53), 1e20, 3889108265204450000, 0.12345678901234568, 1e300];
  // A Number would print the first with the same digits, but hold another value.
  const others = [1290505808844865500n, 2n ** 53n];
  const contents = [id, { id: -id, numbers, others, texts: ["\\", `": ${id}`], [` ${id}`]: [10n ** 4400n] }];
  const sent = await tandem.sendBatch(contents.map((content) => ({ sender: "alice", recipient, content })));
  assert.deepEqual(sent.map(({ content }) => content), contents);
  assert.deepEqual(await collect(tandem.messages({ recipient })), contents);
  assert.deepEqual(await collect(tandem.subscribe({ recipient }), 2), contents);
  assert.deepEqual(await collect(tandem.messages({ recipient, content: undefined }), 1), [`${id}`]);
});

test("after one forgotten connection, a retry uses none of the other idle ones", bounded, async (t) => {
  const connections = new Set();
  let isForgotten = false;
  let failures = 0;
  const url = await serve(t, ({ socket }, response) => {
    if (!isForgotten) connections.add(socket);
    if (isForgotten && connections.has(socket)) return ++failures && socket.destroy();
    response.writeHead(204).end();
  });
  const client = new Tandem(url);
  await Promise.all(Array.from({ length: 8 }, () => client.request("GET", "/")));
  isForgotten = true;
  await client.request("GET", "/");
  assert.ok(connections.size > 1);
  assert.equal(failures, 1);
});

test("a send outlasts the responses of a restarting proxy", bounded, async (t) => {
  const recipient = uniqueName();
  const responses = [[404, "text/html"], [200, "text/html"], [403, "application/problem+json"]];
  const url = await proxy(t, (_, response) => {
    const [status, type] = responses.shift() ?? [];
    return status && response.writeHead(status, { "Content-Type": type }).end('{"type":"about:blank"}');
  });
  await new Tandem(url).send("alice", recipient, "once");
  assert.deepEqual(await collect(tandem.messages({ recipient })), ["once"]);
});

test("a mock of the global fetch gets the requests", bounded, async (t) => {
  const client = new Tandem();
  const builtIn = globalThis.fetch;
  const spy = t.mock.fn(builtIn);
  globalThis.fetch = spy;
  t.after(() => Object.assign(globalThis, { fetch: builtIn }));
  await client.request("GET", "/status");
  assert.ok(spy.mock.callCount() > 0);
});

test("the option fetch sends the requests", bounded, async () => {
  const url = `http://${await closedAddress()}`;
  const client = new Tandem({ url, fetch: (target, init) => fetch(target.replace(url, env.TANDEM_URL), init) });
  assert.equal((await client.send("alice", uniqueName(), "rerouted")).content, "rerouted");
});

test("send passes on its options", bounded, async () => {
  const attributes = { a: uniqueName() };
  const options = { group: "g", priority: 7, attributes, expires: 90.5, key: uniqueName() };
  const sent = await tandem.send("alice", "js-options", "hello", options);
  assert.deepEqual([sent.group, sent.priority, sent.attributes], ["g", 7, attributes]);
  await tandem.send("alice", "js-options", "other");
  assert.deepEqual(await collect(tandem.messages({ recipient: "js-options", attributes })), ["hello"]);
  assert.equal(Date.parse(sent.expires) - Date.parse(sent.timestamp), 90_500);
  assert.equal((await tandem.send("alice", "js-options", "hello", options)).id, sent.id);
  const delay = new Date(Date.now() + 3_600_000);
  const { scheduled, due } = await tandem.send("alice", "js-options", "later", { delay });
  assert.equal(due, delay.toISOString());
  assert.equal(await tandem.request("DELETE", `/scheduled/${scheduled}`), undefined);
});

test("a write whose response is lost is stored once, and an unkeyed POST is not repeated", bounded, async (t) => {
  const recipient = uniqueName();
  const lossy = await proxy(t, (_, response) => response.destroy());
  const url = [await closedAddress(), lossy, env.TANDEM_URL];
  await new Tandem({ url }).send("alice", recipient, "once");
  assert.deepEqual(await collect(tandem.messages({ recipient })), ["once"]);
  await assert.rejects(new Tandem({ url }).request("POST", "/consumers/js-none/redrive"), OutcomeUnknown);
  const doubt = await new Tandem({ url: lossy, timeout: 0.1 }).send("alice", recipient, "maybe").catch(Object);
  assert.deepEqual([doubt.name, doubt.outcome], ["OutcomeUnknown", "unknown"]);
  await tandem.send("alice", recipient, "maybe", { key: doubt.key });
  assert.deepEqual(await collect(tandem.messages({ recipient })), ["once", "maybe"]);
});

test("request accepts a key, and a long poll may outlast the timeout", bounded, async () => {
  const draft = { sender: "alice", recipient: uniqueName(), content: "once" };
  const send = () => new Tandem([env.TANDEM_URL]).request("POST", "/messages", draft, { key: draft.recipient });
  assert.equal((await send()).id, (await send()).id);
  const page = await new Tandem({ timeout: "500ms" }).request("GET", "/messages?wait=0.6s&recipient=js-silent");
  assert.deepEqual(page.messages, []);
});

test("a redirect to the primary is followed", bounded, async (t) => {
  const url = await serve(t, (request, response) =>
    response.writeHead(307, { Location: env.TANDEM_URL + request.url }).end(),
  );
  assert.equal((await new Tandem(url).send("alice", uniqueName(), "redirected")).content, "redirected");
});

test("a subscription resumes after the last message, and ends with its signal", bounded, async (t) => {
  const recipient = uniqueName();
  const streams = [];
  const breakable = await proxy(t, (_, response) => void streams.push(response));
  const stop = new AbortController();
  const { id } = await tandem.send("alice", recipient, "old");
  await tandem.send("alice", recipient, "first");
  const client = new Tandem({ url: [breakable, env.TANDEM_URL] });
  const subscription = client.subscribe({ recipient, after: id, signal: stop.signal });
  assert.equal((await subscription.next()).value?.content, "first");
  streams[0].destroy();
  await tandem.send("alice", recipient, "second");
  assert.equal((await subscription.next()).value?.content, "second");
  const end = subscription.next();
  stop.abort();
  assert.equal((await end).done, true);
});

test("a subscription reports gaps and outages, and rereads a truncated event", bounded, async (t) => {
  const stream = { "Content-Type": "text/event-stream" };
  const events = 'id: 5\nevent: gap\ndata: {"through":5}\n\n: keep-alive\n\nid: 6\nevent: message\ndata: {"content":';
  const gaps = [];
  const errors = [];
  const positions = [];
  const url = await serve(t, (request, response) => {
    positions.push(request.url.match(/(after|lastEventId)=\w+/g).join());
    if (positions.length === 1) response.writeHead(200, stream).end(events);
    else if (errors.length === 0) response.writeHead(502).end();
    else response.writeHead(200, stream).end('id: 6\nevent: message\ndata: {"content":"whole"}\n\n');
  });
  const options = { onGap: (through) => gaps.push(through), onError: ({ name }) => errors.push(name) };
  const subscription = new Tandem({ url, timeout: 0.05 }).subscribe({ after: "latest", ...options });
  assert.deepEqual(await collect(subscription, 1), ["whole"]);
  assert.deepEqual([gaps, errors[0]], [[5], "Unavailable"]);
  assert.deepEqual([...new Set(positions)], ["after=latest", "lastEventId=5"]);
});

test("errors name their cause", bounded, async (t) => {
  const url = await closedAddress();
  const unreachable = new Tandem({ url, timeout: 0.1 });
  const refused = { name: "Unavailable", outcome: "not-accepted", message: new RegExp(`ECONNREFUSED ${url}`) };
  await assert.rejects(unreachable.send("a", "b", "c"), refused);
  await assert.rejects(unreachable.subscribe().next(), refused);
  const silent = new Tandem({ url: await serve(t, () => {}), timeout: 0.1 });
  await assert.rejects(silent.messages().next(), { name: "Unavailable", message: /no response within/ });
  const stop = new AbortController();
  const abandoned = new Tandem(await serve(t, () => stop.abort()));
  await assert.rejects(abandoned.send("a", "b", "c", { signal: stop.signal }), { name: "AbortError" });
  const foreign = new Tandem({ url: await serve(t, (_, response) => response.end("<html>")), timeout: 0.05 });
  await assert.rejects(foreign.send("a", "b", "c"), { name: "Rejected", message: /points to Tandem/ });
  const invalid = { name: "Rejected", type: "invalid-field", status: 422, message: /priority/ };
  await assert.rejects(tandem.send("a", "b", "c", { priority: 10 }), invalid);
  await assert.rejects(tandem.subscribe({ recipent: "b" }).next(), { type: "unknown-parameter" });
});

test("invalid arguments are rejected before any request", bounded, async () => {
  const options = [
    [{ url: "ftp://localhost" }, /not a node's URL/],
    [{ url: "localhost:1/path" }, /not a node's URL/],
    [{ url: "" }, /must name a node/],
    [{ url: "http://tandem.test", token: "t" }, /unencrypted/],
    [{ token: "two\nlines" }, /one word/],
    [{ ca: "/nonexistent" }, /can't read the CA file/],
    [{ timeout: "15" }, /number of seconds/],
    [{ urls: [] }, /unknown option urls/],
  ];
  for (const [given, message] of options) {
    assert.throws(() => new Tandem(Object(given)), { name: "TypeError", message });
  }
  const contents = [[null, /not null/], [{ a: NaN }, /a is NaN/], [new Map(), /Map, not JSON/]];
  for (const [content, message] of contents) {
    await assert.rejects(tandem.send("a", "b", /** @type {any} */ (content)), { message });
  }
  await assert.rejects(tandem.send("a", "b", "c", { delay: -1 }), /delay must be/);
  await assert.rejects(tandem.send("a", "b", "c", { key: "é" }), /printable ASCII/);
  await assert.rejects(tandem.messages({ recipient: [] }).next(), /empty list/);
  await assert.rejects(tandem.subscribe({ keepAlive: 0 }).next(), /keepAlive must be/);
});

test("TLS needs the CA and a valid token", bounded, async () => {
  const recipient = `shop/${uniqueName()}`;
  const client = new Tandem({ ...secure, url: new URL(secure.url).host });
  await client.send("shop/alice", recipient, "é");
  assert.deepEqual(await collect(client.subscribe({ recipient }), 1), ["é"]);
  const send = (options) => new Tandem({ ...secure, ...options }).send("shop/alice", recipient, "no");
  await assert.rejects(send({ token: "wrong" }), { name: "Rejected", type: "token-invalid" });
  await assert.rejects(send({ token: () => "wrong" }), Rejected);
  await assert.rejects(send({ token: () => Promise.reject(new Error("no login")), timeout: 0.1 }), Unavailable);
  await assert.rejects(send({ ca: undefined }), { name: "Rejected", message: /TANDEM_CA/ });
  await assert.rejects(send({ url: env.TANDEM_URL }), { name: "Rejected", message: /uses TLS/ });
});

test("the token file is read again after a 401", bounded, async (t) => {
  const file = `${temporaryDirectory(t)}/token`;
  writeFileSync(file, "expired\n");
  setEnvironment(t, { TANDEM_TOKEN_FILE: file, TANDEM_CA: secure.ca });
  const client = new Tandem(secure.url);
  writeFileSync(file, `${secure.token}\n`);
  assert.equal((await client.send("shop/alice", "shop/js-file", "renewed")).content, "renewed");
});
