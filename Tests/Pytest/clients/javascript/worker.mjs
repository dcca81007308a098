// The worker for scenarios.yaml. Usage: node worker.mjs QUEUE CONCURRENCY GRACE_SECONDS [TIMEOUT_SECONDS]
/* global Atomics, SharedArrayBuffer */
import { existsSync, writeSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Fail, Retry, Tandem } from "../../../../Sources/Client/JavaScript/src/node.js";

async function handle({ content: { name, do: actions, value, number }, attempt, signal }) {
  writeSync(1, `start ${name} ${attempt}\n`);
  const action = actions[Math.min(attempt, actions.length) - 1];
  if (action === "raise") throw new Error(`broken ${name}`);
  if (action === "fail") throw new Fail(`hopeless ${name}`);
  if (action === "retry") throw new Retry(`later ${name}`, 0.2);
  if (action === "odd") throw null;
  if (action === "echo") writeSync(1, `number ${number}\n`);
  if (action === "crash") process.kill(process.pid, "SIGKILL");
  if (action === "hang") await new Promise(() => {});
  if (action === "block") {
    // Let the worker ask for more jobs first.
    await sleep(0);
    while (!existsSync(name)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  }
  while (["hold", "quit"].includes(action) && !existsSync(name)) {
    if (signal.aborted) {
      writeSync(1, `cancelled ${name}\n`);
      if (action === "quit") return value;
      throw signal.reason;
    }
    await sleep(20);
  }
  return value;
}

const [queue, ...numbers] = process.argv.slice(2);
const [concurrency, grace, timeout] = numbers.map(Number);
try {
  await new Tandem().queue(queue).work(handle, { concurrency, grace, timeout });
} catch (error) {
  console.error(`${error}`);
  process.exitCode = 1;
}
