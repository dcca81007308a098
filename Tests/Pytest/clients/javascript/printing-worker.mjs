// The worker for test_closed_output.py. Usage: node printing-worker.mjs QUEUE METHOD
import { execFileSync, spawn } from "node:child_process";
import console from "node:console";
import { once } from "node:events";
import { closeSync, existsSync, writeSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Tandem } from "../../../../Sources/Client/JavaScript/src/node.js";

const [queue, method] = process.argv.slice(2);
// The shell outlives the program that SIGPIPE ends, and exits with 141.
const script = (line) => ["sh", ["-c", `env echo ${line}; exit $?`], { stdio: "inherit" }];
const print = {
  console: (line) => console.log(line),
  writeSync: (line) => writeSync(1, `${line}\n`),
  child: (line) => execFileSync("echo", [line], { stdio: "inherit" }),
  script: (line) => execFileSync(...script(line)),
  spawn: async (line) => {
    const [status] = await once(spawn(...script(line)), "exit");
    if (status !== 0) throw new Error("the script has failed");
  },
}[method];

async function handle({ content }) {
  await print("start");
  while (!existsSync("closed")) await sleep(20);
  await print("end");
  // The output of this child is captured, so it can't be the cause.
  if (content === "fail") execFileSync("false");
  // A stream reports its error in a later turn.
  await sleep(0);
}

// At its exit, Node.js aborts if it can't restore the settings of a terminal that has hung up.
if (process.stdout.isTTY) process.on("exit", () => [1, 2].forEach((descriptor) => closeSync(descriptor)));
await new Tandem().queue(queue).work(handle, { untilEmpty: true });
