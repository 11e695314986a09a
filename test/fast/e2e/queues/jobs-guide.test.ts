// Runs the examples of docs/jobs.md against a real broker.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { exampleAddress, examplesOf } from "../../../support/examples.ts";
import { startServer } from "../../../support/processes/server-process.ts";

test("the guide to jobs runs, and leaves nothing that keeps the process alive", { timeout: 120_000 }, async ({
  signal,
}) => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  const guide = examplesOf("docs/jobs.md").join("\n").replace(exampleAddress, server.address);
  const options = { cwd: import.meta.dirname, env: { NO_COLOR: "1" }, signal };
  const args = ["--input-type=module-typescript", "--eval", guide];
  const { stdout } = await promisify(execFile)(process.execPath, args, options);
  expect(stdout.trim().split("\n")).toEqual(["{ pages: 12 }", "/reports/march.pdf", "deduplicated", "delayed"]);
});
