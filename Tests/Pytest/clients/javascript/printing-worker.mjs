// The worker for test_closed_output.py. Usage: node printing-worker.mjs QUEUE console|writeSync|child
import { execFileSync } from "node:child_process";
import console from "node:console";
import { existsSync, writeSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Tandem } from "../../../../Sources/Client/JavaScript/src/node.js";

const [queue, method] = process.argv.slice(2);
const print = {
  console: (line) => console.log(line),
  writeSync: (line) => writeSync(1, `${line}\n`),
  child: (line) => execFileSync("echo", [line], { stdio: "inherit" }),
}[method];

async function handle() {
  print("start");
  while (!existsSync("closed")) await sleep(20);
  print("end");
  // A stream reports its error in a later turn.
  await sleep(0);
}

await new Tandem().queue(queue).work(handle, { untilEmpty: true });
