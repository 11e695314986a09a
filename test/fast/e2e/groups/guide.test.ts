// Runs the examples of docs/groups.md against a real broker, and checks its option tables.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { groupBounds, retryBounds, runBounds } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { exampleAddress, examplesOf } from "../../../support/examples.ts";
import { startServer } from "../../../support/processes/server-process.ts";

test("the guide's examples run, and leave nothing that keeps the process alive", async ({ signal }) => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  const program = examplesOf("docs/groups.md").join("\n").replace(exampleAddress, server.address);
  const args = ["--input-type=module-typescript", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: import.meta.dirname,
    env: { NO_COLOR: "1" },
    signal,
  });
  expect(stdout.trim().split("\n")).toEqual([
    "billing 9",
    "billing oops",
    "billing 12",
    "mailed 9",
    "mailed 12",
    "dead letter oops from offset 1",
    "loaded 3",
    "audit 9",
    "lag 2",
  ]);
});

test("the guide shows the defaults and bounds of every option", () => {
  const page = readFileSync(new URL("../../../../docs/groups.md", import.meta.url), "utf8");
  for (const [name, row] of Object.entries({ ...groupBounds, ...runBounds, ...retryBounds }))
    expect(page).toContain(`| \`${name}\` | ${row.default} | ${row.min} – ${row.max} |`);
});
