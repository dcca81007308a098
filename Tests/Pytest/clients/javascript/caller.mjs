// The JavaScript caller for callers.py, which describes what it does.
import process from "node:process";
import { Tandem } from "../../../../Sources/Client/JavaScript/src/node.js";

async function cancel(queue) {
  const job = process.env.JOB ? queue.job(Number(process.env.JOB)) : await queue.enqueue("hello");
  return `${await job.cancel()}`;
}

const [operation, name, timeout] = process.argv.slice(2);
try {
  const tandem = new Tandem({ timeout: Number(timeout) });
  if (operation === "send") await tandem.send("alice", name, "hello");
  else if (operation === "read") await tandem.messages({ recipient: name }).next();
  else if (operation === "enqueue") await tandem.queue(name).enqueue("hello", { sender: process.env.SENDER });
  else if (operation === "result") await tandem.queue(name).job(Number(process.env.JOB)).result({ timeout: +timeout });
  else if (operation === "cancel") console.error(await cancel(tandem.queue(name)));
  else await tandem.queue(name).status();
} catch (error) {
  console.error(`${error}`);
  process.exitCode = 1;
}
