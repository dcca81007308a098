import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { env } from "node:process";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { bounded, closedAddress, serve, start, Tandem } from "./support.mjs";

const chromium = "/usr/bin/chromium";
const sources = new URL("../../../../Sources/Client/JavaScript/src/", import.meta.url);

/** Runs in the page. */
async function visit({ Tandem, Fail }, url) {
  const tandem = new Tandem({ url });
  const queue = tandem.queue("jobs");
  await queue.create();
  const [good, bad] = await queue.enqueueMany([{ n: 21 }, {}], { result: true });
  const double = ({ content }) => (content.n ? 2 * content.n : Promise.reject(new Fail("no number")));
  await queue.work(double, { concurrency: 2, untilEmpty: true });
  const subscription = tandem.subscribe({ recipient: "bob" });
  const next = subscription.next();
  await tandem.send("alice", "bob", "héllo");
  const failure = await bad.result().catch(String);
  const rejection = await tandem.queue("missing").status().catch(({ type }) => type);
  return [await good.result(), failure.replace(/\d+/, "ID"), rejection, (await next).value.content];
}

const skip = !existsSync(chromium) && `${chromium} is not installed`;

test("a page of another origin runs jobs and subscribes, without a bundler", { ...bounded, skip }, async (t) => {
  const [absent, node] = [await closedAddress(), await closedAddress()];
  let report;
  const reported = new Promise((resolve) => (report = resolve));
  const html = `<meta charset="utf-8"><script type="module">
    const report = (value) => fetch("/report", { method: "POST", body: JSON.stringify(value) });
    import("/index.js").then((module) => (${visit})(module, "${absent},${node}")).catch(String).then(report);
  </script>`;
  const page = await serve(t, (request, response) => {
    if (request.url === "/report") return text(request).then(report).then(() => response.end());
    const isModule = /^\/[\w-]+\.js$/.test(request.url);
    response.writeHead(200, { "Content-Type": isModule ? "text/javascript" : "text/html" });
    response.end(isModule ? readFileSync(new URL(`.${request.url}`, sources)) : html);
  });
  start(t, env.TESTED_TANDEM, "serve", `--listen=${node}`, `--cors-origin=${page}`, "--segment-size=16MiB");
  await new Tandem({ url: node, timeout: 60 }).messages().next();
  const isolation = ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--no-proxy-server"];
  start(t, chromium, "--headless=new", "--no-sandbox", "--disable-gpu", "--user-data-dir=profile", ...isolation, page);
  const expected = [42, "JobFailed: job ID failed: no number", "no-such-consumer", "héllo"];
  assert.deepEqual(JSON.parse(await reported), expected);
});
