import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { env, execPath } from "node:process";
import { test } from "node:test";
import { promisify } from "node:util";
import { bounded, closedAddress, temporaryDirectory, uniqueName } from "./support.mjs";

const run = promisify(execFile);

const application = `
  const { Tandem, JobFailed } = require("tandem-client");
  import("tandem-client").then(async ({ Fail }) => {
    const queue = new Tandem().queue(process.argv[2]);
    await queue.create({ lease: 4, attempts: 2 });
    const job = await queue.enqueue("job", { result: true });
    const block = () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5000);
      throw new Fail("hopeless");
    };
    await queue.work(block, { untilEmpty: true });
    const error = await job.result().catch(Object);
    class Own extends JobFailed {}
    console.log(error.reason, error.attempt, error instanceof JobFailed, error instanceof Own);
  });
`;

test("require works with import, proxies are ignored, and a blocked worker keeps its lease", bounded, async (t) => {
  const directory = temporaryDirectory(t);
  const installed = `${directory}/node_modules/tandem-client`;
  cpSync(new URL("../../../../Sources/Client/JavaScript", import.meta.url), installed, { recursive: true });
  await run("sh", ["-c", JSON.parse(readFileSync(`${installed}/package.json`)).scripts.prepack], { cwd: installed });
  writeFileSync(`${directory}/app.cjs`, application);
  const proxy = `http://${await closedAddress()}`;
  const proxied = { TANDEM_URL: env.TANDEM_URL, HTTP_PROXY: proxy };
  const { stdout } = await run(execPath, ["app.cjs", uniqueName()], { cwd: directory, env: proxied, ...bounded });
  assert.equal(stdout, "hopeless 1 true false\n");
});

// Node.js does not export its undici, so this takes the class from the default agent.
const withOwnAgent = `
  new Response();
  const key = [2, 1].map((version) => Symbol.for("undici.globalDispatcher." + version)).find((key) => globalThis[key]);
  const [entry, url, ca, token, name] = process.argv.slice(1);
  globalThis[key] = new globalThis[key].constructor({ connect: { ca: fs.readFileSync(ca) } });
  import(entry).then(async ({ Tandem }) => {
    const queue = new Tandem({ url, token }).queue(name);
    await queue.create();
    const job = await queue.enqueue("trusted", { result: true });
    await queue.work(({ content }) => content, { untilEmpty: true });
    console.log(await job.result());
  });
`;

test("the CA of the application's global dispatcher is trusted", bounded, async () => {
  const entry = new URL("support.mjs", import.meta.url).href;
  const values = [entry, env.SECURE_URL, env.SECURE_CA, env.SECURE_TOKEN, `shop/${uniqueName()}`];
  const { stdout } = await run(execPath, ["--eval", withOwnAgent, ...values], bounded);
  assert.equal(stdout, "trusted\n");
});
