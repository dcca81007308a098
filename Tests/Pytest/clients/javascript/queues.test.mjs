// scenarios.yaml covers the rules that all workers share.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { env } from "node:process";
import { test } from "node:test";
import { inspect } from "node:util";
import { bounded, collect, Fail, proxy, Retry, Tandem, uniqueName, waitUntil } from "./support.mjs";

const tandem = new Tandem();

async function createQueue(settings = {}, client = tandem, name = uniqueName()) {
  const queue = client.queue(name);
  assert.equal(await queue.create(settings), true);
  return queue;
}

/** Runs a worker until the end of the test, and returns the errors that it reports. */
function work(t, queue, handler, options = {}) {
  const stop = new AbortController();
  const errors = [];
  const worker = queue.work(handler, { signal: stop.signal, onError: (error) => errors.push(error), ...options });
  t.after(() => {
    stop.abort();
    return worker;
  });
  return errors;
}

// Concurrent, because a stopping worker waits for its long poll.
test("queues", { ...bounded, concurrency: true }, async (suite) => {
  const tests = [];
  const it = (name, body) => tests.push(suite.test(name, body));

  it("create never changes an existing queue", async () => {
    const queue = await createQueue({ lease: 5, backoff: [0.5, "1m"] });
    assert.equal(await queue.create({ lease: 9 }), false);
    const { lease, backoff, removeHandled } = await queue.status();
    assert.deepEqual([lease, backoff, removeHandled], ["5s", ["500ms", "1m"], "1d"]);
  });

  it("a new queue with another filter must choose its cleanup", async () => {
    const recipientPrefix = uniqueName();
    await assert.rejects(createQueue({ recipientPrefix }), { name: "TypeError", message: /removeHandled: "1d"/ });
    const queue = await createQueue({ recipientPrefix, removeHandled: "90d" });
    assert.equal(await queue.create({ recipientPrefix }), false);
    const status = await queue.status();
    assert.deepEqual([status.recipientPrefix, status.removeHandled], [recipientPrefix, "90d"]);
  });

  it("a job with an invalid result does not run again, unlike one that asks for a retry", async () => {
    const queue = await createQueue({ attempts: 2, backoff: [] });
    const handlers = {
      map: () => new Map(),
      large: () => "x".repeat(2 ** 20),
      retry: () => Promise.reject(new Retry()),
    };
    const [map, large, retry] = await queue.enqueueMany(Object.keys(handlers), { result: true, delay: 0 });
    await queue.work(({ content }) => handlers[content](), { untilEmpty: true, grace: "1m", onError: () => {} });
    await assert.rejects(map.result({ timeout: "1m" }), { reason: /not JSON/, attempt: 1 });
    await assert.rejects(large.result(), { reason: /rejected the result/, attempt: 1 });
    await assert.rejects(retry.result(), { reason: "retry requested", attempt: 2 });
    assert.equal(map.due, null);
  });

  it("a negative delay retries at once", async (t) => {
    const queue = await createQueue({ attempts: 2, backoff: ["1h"] });
    const retry = new Retry("overdue", -1.5);
    work(t, queue, () => Promise.reject(retry));
    const job = await queue.enqueue(1, { result: true });
    await assert.rejects(job.result(), { reason: "overdue", attempt: 2 });
  });

  it("a job returns its value to any process, also if it is delayed", async (t) => {
    const queue = await createQueue();
    const errors = work(t, queue, ({ id, content }) => (content === "nothing" ? undefined : [id, content]));
    const [text, nothing] = await queue.enqueueMany(["7", "nothing"], { result: true });
    const delayed = await queue.enqueue({ a: 1 }, { result: 60, delay: 0.1 });
    assert.deepEqual(await text.result(), [text.id, "7"]);
    assert.equal(await nothing.result({ timeout: Infinity }), null);
    const { id, due } = JSON.parse(JSON.stringify(delayed));
    assert.deepEqual(await new Tandem().queue(queue.name).job(id, due).result(), [id, { a: 1 }]);
    assert.deepEqual(errors, []);
  });

  it("a failed job throws its reason", async (t) => {
    const queue = await createQueue({ attempts: 1 });
    const handlers = {
      fail: () => Promise.reject(new Fail("hopeless")),
      map: () => new Map(),
      object: () => Promise.reject({ code: 7 }),
      long: () => Promise.reject(new RangeError("😀".repeat(4_000_000))),
    };
    work(t, queue, ({ content }) => handlers[content]());
    const reasons = { fail: /^hopeless$/, map: /Map, not JSON/, object: /"code":7/, long: /^RangeError: 😀/ };
    for (const [content, reason] of Object.entries(reasons)) {
      const job = await queue.enqueue(content, { result: true, delay: content === "fail" ? 0.05 : undefined });
      await assert.rejects(job.result(), { name: "JobFailed", reason, attempt: 1 });
    }
  });

  it("result explains why there is none", async () => {
    const queue = await createQueue();
    const unasked = await queue.enqueue("a");
    const asked = await queue.enqueue("b", { result: true });
    await assert.rejects(unasked.result(), { name: "TypeError", message: /result: true/ });
    await assert.rejects(asked.result({ timeout: 0.05 }), { name: "ResultTimeout", message: /unread/ });
    await queue.work(() => "value", { untilEmpty: true });
    assert.equal(await asked.result({ timeout: 0 }), "value");
    await assert.rejects(queue.job(unasked.id).result(), { name: "JobFailed", reason: /not asked for/ });
    await assert.rejects(queue.enqueue("c", { result: "soon" }), /result must be/);
    await assert.rejects(queue.enqueue("c", { result: "0s" }), /more than 0 seconds/);
    await assert.rejects(queue.work(function* () {}, { untilEmpty: true }), /generator/);
    await assert.rejects(queue.work(() => {}, { signal: Object(new AbortController()) }), /controller.signal/);
    await assert.rejects(queue.work(() => {}, { concurrency: 0 }), /concurrency must be/);
  });

  it("an ack whose response is lost stores one result, and the job runs once", async (t) => {
    const { name } = await createQueue();
    let acks = 0;
    const url = await proxy(t, (request, response) => request.url.endsWith("/ack") && ++acks < 2 && response.destroy());
    const queue = new Tandem(url).queue(name);
    await queue.enqueue("job", { result: true });
    let runs = 0;
    const errors = [];
    await queue.work(() => ++runs, { untilEmpty: true, onError: (error) => errors.push(error) });
    assert.deepEqual([runs, acks, errors], [1, 2, []]);
    assert.deepEqual(await collect(tandem.messages({ recipientPrefix: `${name}.results.` })), [{ value: 1 }]);
  });

  it("a result has a value even if JSON omits the handler's", async () => {
    const queue = tandem.queue((await createQueue()).name);
    const job = await queue.enqueue("job", { result: true });
    await queue.work(() => ({ toJSON() {} }), { untilEmpty: true });
    assert.equal(await job.result(), null);
  });

  it("a stopping worker releases the job of a handler that ignores its signal", async () => {
    const queue = await createQueue();
    await queue.enqueue("endless");
    const stop = new AbortController();
    const signals = [];
    const handler = ({ signal }) => new Promise(() => signals.push(signal));
    const worker = queue.work(handler, { signal: stop.signal, grace: 0, onError: () => {} });
    await waitUntil("the job", () => signals.length > 0);
    stop.abort();
    await worker;
    assert.equal(signals[0].aborted, true);
    const { deliveries } = await tandem.request("POST", `/consumers/${queue.name}/lease`);
    assert.deepEqual(deliveries.map(({ attempt }) => attempt), [1]);
  });

  it("a stopping worker does not wait out its timeout for a silent cluster", async (t) => {
    const { name } = await createQueue();
    const url = await proxy(t, (request) => request.url.endsWith("/ack"));
    const queue = new Tandem({ url, timeout: "1h" }).queue(name);
    await queue.enqueue("job");
    const stop = new AbortController();
    const errors = [];
    await queue.work(() => stop.abort(), { signal: stop.signal, grace: 0, onError: (error) => errors.push(error) });
    assert.match(`${errors}`, /may run again: the worker stopped/);
  });

  it("a confined token gets results over TLS, and logging does not reveal it", async (t) => {
    const client = new Tandem({ url: env.SECURE_URL, ca: env.SECURE_CA, token: env.SECURE_TOKEN });
    const queue = await createQueue({}, client, `shop/${uniqueName()}`);
    work(t, queue, ({ content }) => content + 1);
    const job = await queue.enqueue(1, { result: true });
    assert.equal(await job.result(), 2);
    assert.ok(!inspect([client, queue, job], { depth: null }).includes(env.SECURE_TOKEN));
  });

  it("a delayed job is found by its ID alone, and returns a large integer", async (t) => {
    const queue = await createQueue();
    work(t, queue, ({ content }) => content + 1n);
    const { id } = await queue.enqueue(3889108265204450030n, { result: true, delay: 1 });
    assert.equal(await queue.job(id).result(), 3889108265204450031n);
  });

  it("a delayed job that failed is found by its ID alone", async (t) => {
    const queue = await createQueue();
    work(t, queue, () => Promise.reject(new Fail("hopeless")));
    const { id } = await queue.enqueue("job", { result: true, delay: 0.5 });
    await assert.rejects(queue.job(id).result(), { reason: "hopeless" });
  });

  it("each job starts in the context of the worker", async () => {
    const queue = await createQueue();
    await queue.enqueueMany(["a", "b", "c"]);
    const tenant = new AsyncLocalStorage();
    const seen = [];
    const handler = ({ content }) => {
      seen.push(tenant.getStore());
      tenant.enterWith(content);
    };
    await tenant.run("worker", () => queue.work(handler, { untilEmpty: true }));
    assert.deepEqual(seen, ["worker", "worker", "worker"]);
  });

  it("around wraps each job, and can fail it but not make it succeed", async (t) => {
    const queue = await createQueue({ attempts: 1 });
    const session = new AsyncLocalStorage();
    const hooks = {
      wraps: async (run) => void (await session.run("open", run)),
      swallows: (run) => run().catch(String),
      forgets: (run) => void run(),
      skips: () => {},
      throws: (run) => run().finally(() => Promise.reject(new Error("no commit"))),
    };
    const handler = async () => session.getStore() ?? Promise.reject(new Error("no session"));
    work(t, queue, handler, { around: (job, run) => hooks[job.content](run) });
    const [wraps, ...others] = await queue.enqueueMany(Object.keys(hooks), { result: true });
    assert.equal(await wraps.result(), "open");
    for (const [index, reason] of [/no session/, /no session/, /without running/, /no commit/].entries()) {
      await assert.rejects(others[index].result(), { reason });
    }
  });

  it("a timeout fails a job whose handler then returns, and an onError that rejects is harmless", async (t) => {
    const queue = await createQueue({ attempts: 1 });
    const handler = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", () => resolve("half")));
    const ends = [];
    const around = (_, run) => run().then(() => ends.push("commit"), () => ends.push("rollback"));
    work(t, queue, handler, { timeout: "50ms", around, onError: () => Promise.reject("expected by the test") });
    const job = await queue.enqueue("slow", { result: true });
    await assert.rejects(job.result(), { reason: "timed out after 0.05s" });
    assert.deepEqual(ends, ["rollback"]);
  });

  it("too many hung handlers stop the worker", async () => {
    const queue = await createQueue({ attempts: 1 });
    await queue.enqueueMany(Array(200).fill("hangs"));
    const options = { concurrency: 20, timeout: 0.01, onError: () => {} };
    await assert.rejects(queue.work(() => new Promise(() => {}), options), /still running after their timeout/);
    const { dead, leased } = await queue.status();
    assert.ok(dead > 120 && dead <= 140 && leased === 0, `${dead} dead, ${leased} leased`);
  });

  it("a Python worker returns a result", async () => {
    const job = await tandem.queue("python").enqueue({ name: "js", do: ["return"], value: ["é"] }, { result: true });
    assert.deepEqual(await job.result(), ["é"]);
  });

  it("a gateway returns results", async (t) => {
    if (!env.GATEWAY_URL) return t.skip("no gateway runs");
    const queue = await createQueue({}, new Tandem(env.GATEWAY_URL));
    const errors = work(t, queue, ({ content }) => 2 * content, { concurrency: 3 });
    const jobs = await Promise.all([1, 2, 3].map((content) => queue.enqueue(content, { result: true })));
    assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), [2, 4, 6]);
    await assert.rejects(queue.job(0, new Date().toJSON()).result(), { name: "Rejected", message: /delayed job/ });
    assert.deepEqual(errors, []);
  });

  await Promise.all(tests);
});
