import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, request } from "node:http";
import { tmpdir } from "node:os";
import process, { env } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

export * from "../../../../Sources/Client/JavaScript/src/node.js";

/** The deadline of every test. */
export const bounded = { timeout: 60_000 };

let count = 0;
export const uniqueName = () => `js-${process.pid}-${Date.now()}-${count++}`;

export async function waitUntil(description, condition) {
  for (const deadline = Date.now() + bounded.timeout; !(await condition()); await sleep(10)) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${description}`);
  }
}

export function temporaryDirectory(t) {
  const directory = mkdtempSync(`${tmpdir()}/tandem-js-`);
  t.after(() => rmSync(directory, { recursive: true, maxRetries: 10 }));
  return directory;
}

/** Starts an HTTP server for one test, and returns its URL. */
export async function serve(t, handler) {
  const server = createServer(handler).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `http://127.0.0.1:${server.address().port}`;
}

/** An address on which nothing listens. */
export async function closedAddress() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await new Promise((resolve) => server.close(resolve));
  return `127.0.0.1:${port}`;
}

/** A proxy to the shared node. `intercept` gets each response, and returns true if it has dealt with it. */
export function proxy(t, intercept) {
  return serve(t, (incoming, outgoing) => {
    const options = { method: incoming.method, headers: incoming.headers, agent: false };
    const upstream = request(env.TANDEM_URL + incoming.url, options, (response) => {
      if (intercept(incoming, outgoing, response)) return;
      response.pipe(outgoing.writeHead(response.statusCode, response.headers));
    });
    upstream.on("error", () => outgoing.destroy());
    outgoing.on("close", () => upstream.destroy());
    incoming.pipe(upstream);
  });
}

/** Runs a program for one test, in a temporary directory. */
export function start(t, program, ...options) {
  const directory = mkdtempSync(`${tmpdir()}/tandem-js-`);
  const environment = { PATH: env.PATH, HOME: directory };
  const child = spawn(program, options, { cwd: directory, env: environment, stdio: "ignore", detached: true });
  const exit = once(child, "exit");
  t.after(async () => {
    if (child.exitCode === null) process.kill(-child.pid, "SIGKILL");
    await exit;
    rmSync(directory, { recursive: true, maxRetries: 10 });
  });
}

export async function collect(messages, limit = Infinity) {
  const contents = [];
  for await (const { content } of messages) {
    if (contents.push(content) === limit) break;
  }
  return contents;
}
