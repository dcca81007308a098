#!/usr/bin/env node
// A queue worker. Install the package tandem-client (docs/use/clients.md), and replace `handle` with your own code.
//
// TANDEM_URL is a comma-separated list of nodes. A secured cluster also needs TANDEM_TOKEN and TANDEM_CA.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Fail, Tandem } from "tandem-client";

const usage = "worker.mjs CONSUMER [CONCURRENCY]   runs that many jobs at a time (default 1), until SIGTERM or Ctrl-C";

/**
 * Sleeps for as many seconds as the job says. It can run twice for a job. Any error but `Fail` retries the job later.
 * Don't block the event loop, or the lease runs out.
 * @param {import("tandem-client").Job} job
 */
async function handle({ id, content, attempt, signal }) {
  const seconds = Number(content);
  if (Number.isNaN(seconds)) throw new Error(`not a number: ${content}`);
  if (seconds < 0) throw new Fail(`negative: ${content}`);
  await sleep(1000 * seconds, undefined, { signal });
  console.log(`handled ${id}, attempt ${attempt}`);
}

try {
  const [consumer, concurrency = "1", ...rest] = process.argv.slice(2);
  if (!consumer || rest.length > 0) throw usage;
  await new Tandem().queue(consumer).work(handle, { concurrency: Number(concurrency) });
} catch (error) {
  console.error(`${error}`);
  process.exitCode = 1;
}
// An open pool, or a handler that ignores its signal, would keep the process alive after its job was released.
process.exit();
