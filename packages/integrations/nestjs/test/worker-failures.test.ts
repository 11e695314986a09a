// What becomes of a process whose worker fails for good.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";

const cluster = await startCluster({ brokers: 1, ports: true });
afterAll(() => cluster[Symbol.asyncDispose]());
const varve = await cluster.connect();
await varve.admin.createTopic({ name: "orders" });
await varve.send("orders", { value: "ada" });

async function runApplication(mode: string, signal: AbortSignal) {
  const args = [join(import.meta.dirname, "failing-application.ts"), String(cluster.bootstrap), mode];
  const child = spawn(process.execPath, args, { signal, stdio: ["ignore", "pipe", "inherit"] });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  return { lines: output.trim().split("\n"), code };
}

const closedWhileDown = expect.stringMatching(/^closed while down: billing\.\w+ has failed: .*no such customer/);

test("a failed worker closes the application and exits with 1, although rejections are swallowed", async ({
  signal,
}) => {
  expect(await runApplication("production", signal)).toEqual({ lines: [closedWhileDown], code: 1 });
}, 60_000);

test("the shutdown hooks run although a connection holds the HTTP server open", async ({ signal }) => {
  expect(await runApplication("serving", signal)).toEqual({ lines: ["draining", closedWhileDown], code: 1 });
}, 60_000);

test("in Nest's testing module, a failed worker is an unhandled rejection and ends no process", async ({ signal }) => {
  expect(await runApplication("testing", signal)).toEqual({
    lines: ["unhandled HandlerError", closedWhileDown],
    code: 0,
  });
}, 60_000);
