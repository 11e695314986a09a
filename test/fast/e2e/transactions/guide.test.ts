// Runs the payments example and those of docs/transactions.md against a real broker, and checks the
// page's option tables.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { pipelineBounds, transactionBounds } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { exampleAddress, examplesOf } from "../../../support/examples.ts";
import { startServer } from "../../../support/processes/server-process.ts";

const root = join(import.meta.dirname, "../../../..");

test("the examples run, and leave nothing that keeps the process alive", async ({ signal }) => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  const run = async (...args: string[]) => {
    const options = { cwd: import.meta.dirname, env: { NO_COLOR: "1", VARVE_BOOTSTRAP: server.address }, signal };
    return (await promisify(execFile)(process.execPath, args, options)).stdout.trim().split("\n");
  };
  const guide = examplesOf("docs/transactions.md").join("\n").replace(exampleAddress, server.address);
  const [payments, guideLines] = await Promise.all([
    run(join(root, "examples/payments.ts")),
    run("--input-type=module-typescript", "--eval", guide),
  ]);
  expect(payments.sort()).toEqual(["alan received 12", "declined: the account is closed", "grace received 30"]);
  expect(guideLines).toEqual(["committed", "alert grace"]);
});

test("the guide shows the defaults and bounds of every option", () => {
  const page = readFileSync(join(root, "docs/transactions.md"), "utf8");
  for (const [name, row] of [...Object.entries(transactionBounds), ...Object.entries(pipelineBounds)])
    expect(page).toContain(`| \`${name}\` | ${row.default} | ${row.min} – ${row.max} |`);
});
