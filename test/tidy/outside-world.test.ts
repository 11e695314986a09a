// Only the exempt directories use Node built-ins, clocks, randomness, `process` and `console`.

import { expect, test } from "vitest";
import { portsOnly } from "./outside-world.ts";
import { planted, repository } from "./tree.ts";

const inRoom = (path: string, code: string) => portsOnly(planted({ [path]: code }));
const inLog = (code: string) => inRoom("packages/storage/log/src/a.ts", code);

test("the repository touches the outside world only where it may", () => {
  expect(portsOnly(repository())).toEqual([]);
});

test("a direct clock read is reported with the port to use", () => {
  expect(inLog("\nconst now = Date.now();")).toEqual([
    "packages/storage/log/src/a.ts:2: Date bypasses the ports: take a Clock (runtime/src/clock.ts)",
  ]);
});

test.each([
  'import { readFileSync } from "node:fs";',
  'const fs = await import("node:fs");',
  "new Date();",
  "new Date;",
  "Date(0);",
  "const { now } = Date;",
  "new Date(timeMs).getHours();",
  "Math.random();",
  "setTimeout(() => {}, 1);",
  "setImmediate(step);",
  "AbortSignal.timeout(1000);",
  "queueMicrotask(step);",
  "performance.now();",
  "process.env.HOME;",
  "crypto.randomUUID();",
  "globalThis.setTimeout(step, 1);",
  "Buffer.from([]);",
  'console.log("");',
  "names.sort((a, b) => a.localeCompare(b));",
  "`text ${Date.now()} text`;",
])("deterministic code may not contain: %s", (code) => {
  expect(inLog(code)).toHaveLength(1);
});

test.each([
  "// Date, Math.random, setTimeout(…)",
  'throw new Error("process.exit, Date.now()");',
  "clock.setTimeout(1);",
  "interface Batch { process: () => void; performance?: number }",
  "for (const batch of batches) process(batch);",
  "Math.max(1, 2);",
  "Date.UTC(2026, 0, 1);",
  "new Date(timeMs).toISOString();",
])("deterministic code may contain: %s", (code) => {
  expect(inLog(code)).toEqual([]);
});

test("exempt directories and tests may use the platform", () => {
  const code = 'import { open } from "node:fs"; setTimeout(open, Date.now());';
  for (const path of [
    "base/runtime/src/node/disk.ts",
    "transports/grpc/src/node/server.ts",
    "server/src/main.ts",
    "cli/src/main.ts",
    "storage/log/test/a.test.ts",
  ]) {
    expect(inRoom(`packages/${path}`, code)).toEqual([]);
  }
  for (const path of [
    "base/runtime/src/clock.ts",
    "transports/grpc/src/listener.ts",
    "base/proto/src/index.ts",
    "client/src/facade/connect.ts",
    "base/sim/src/world.ts",
  ]) {
    expect(inRoom(`packages/${path}`, code)).toHaveLength(3);
  }
});
