// The subscriber for subscriptions.yaml. Usage: node subscriber.mjs RECIPIENT AFTER TIMEOUT [KEEP_ALIVE]
import { existsSync, readFileSync, writeSync } from "node:fs";
import process from "node:process";
import { Tandem, TandemError } from "../../../../Sources/Client/JavaScript/src/node.js";

const say = (line) => writeSync(1, `${line}\n`);
let isOffline = false;

function onOpen() {
  isOffline = false;
  say("online");
}

function onError(error) {
  console.error(`${error}`);
  if (!isOffline) say("offline");
  isOffline = true;
}

function fetchToken() {
  const text = readFileSync("token", "utf8");
  if (text !== "fail") return text;
  say("token failed");
  throw new Error("the login server is down");
}

const [recipient, after, timeout, keepAlive] = process.argv.slice(2);
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());
const tandem = new Tandem({ timeout: Number(timeout), token: existsSync("token") ? fetchToken : undefined });
const subscription = tandem.subscribe({
  recipient,
  after: after === "latest" ? after : Number(after),
  keepAlive: keepAlive === undefined ? undefined : Number(keepAlive),
  signal: stop.signal,
  onOpen,
  onError,
  onGap: (through) => say(`gap ${through}`),
});
try {
  for await (const { content } of subscription) say(`message ${content}`);
  say("cancelled");
} catch (error) {
  if (!(error instanceof TandemError)) throw error;
  say(`rejected ${error.type ?? "-"}`);
  console.error(`${error}`);
  process.exitCode = 1;
}
