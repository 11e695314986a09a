// Runs the queue examples and those of docs/queues.md against a real broker, and checks the page's option table.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { workBounds } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { exampleAddress, examplesOf } from "../../../support/examples.ts";
import { startServer } from "../../../support/processes/server-process.ts";

const root = join(import.meta.dirname, "../../../..");

test("the examples run, and leave nothing that keeps the process alive", { timeout: 120_000 }, async ({ signal }) => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  const run = async (...args: string[]) => {
    const options = { cwd: import.meta.dirname, env: { NO_COLOR: "1", VARVE_BOOTSTRAP: server.address }, signal };
    return (await promisify(execFile)(process.execPath, args, options)).stdout.trim().split("\n");
  };
  const guide = examplesOf("docs/queues.md").join("\n").replace(exampleAddress, server.address);
  const [notifications, prices, guideLines] = await Promise.all([
    run(join(root, "examples/notification-queue.ts")),
    run(join(root, "examples/request-reply.ts")),
    run("--input-type=module-typescript", "--eval", guide),
  ]);
  expect(notifications.filter((line) => !line.includes("ada@"))).toEqual([
    "to grace@example.com: welcome (attempt 2)",
    "to grace@example.com: your order has shipped (attempt 1)",
    "dead letter to no address: not an e-mail address",
  ]);
  expect(notifications).toContain("to ada@example.com: your trial ends soon (attempt 1)");
  expect(prices).toEqual(["tea costs 4", "coffee costs 5", "the server says: we do not sell cake"]);
  expect(guideLines).toEqual(["mailing welcome", "auditing login code", "HELLO"]);
});

test("the guide shows the defaults and bounds of every option", () => {
  const page = readFileSync(join(root, "docs/queues.md"), "utf8");
  for (const [name, row] of Object.entries(workBounds))
    expect(page).toContain(`| \`${name}\` | ${row.default} | ${row.min} – ${row.max} |`);
});
