// The worker for test_closed_output.py. Usage: node printing-worker.mjs QUEUE METHOD
import { execFileSync, spawn, spawnSync } from "node:child_process";
import console from "node:console";
import { once } from "node:events";
import { existsSync, writeSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Tandem } from "../../../../Sources/Client/JavaScript/src/node.js";

const [queue, method] = process.argv.slice(2);
// The shell outlives the program that SIGPIPE ends, and exits with 141.
const script = (line) => ["sh", ["-c", `env echo ${line}; exit $?`], { stdio: "inherit" }];
// Python ignores SIGPIPE, and exits with 1.
const python = (line) => [process.env.PYTHON, ["-c", `print("${line}", flush=True)`], { stdio: "inherit" }];
const print = {
  console: (line) => console.log(line),
  writeSync: (line) => writeSync(1, `${line}\n`),
  child: (line) => execFileSync("echo", [line], { stdio: "inherit" }),
  script: (line) => execFileSync(...script(line)),
  python: (line) => execFileSync(...python(line)),
  spawn: async (line) => {
    const [status] = await once(spawn(...script(line)), "exit");
    if (status !== 0) throw new Error("the script has failed");
  },
  spawnSync: (line) => {
    if (spawnSync(...script(line)).status !== 0) throw new Error("the script has failed");
  },
}[method];

async function handle({ content }) {
  await print("start");
  while (!existsSync("closed")) await sleep(20);
  await print("end");
  // The output of this child is captured, so it can't be the cause.
  if (content === "fail") execFileSync("false");
  if (content === "exit") execFileSync(process.env.PYTHON, ["-c", "exit(1)"], { stdio: "inherit" });
  if (content === "throw") throw new Error("a step after the script has failed");
  // A stream reports its error in a later turn.
  await sleep(0);
}

await new Tandem().queue(queue).work(handle, { untilEmpty: true });
