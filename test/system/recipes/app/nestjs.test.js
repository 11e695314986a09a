// The application of docs/recipes/nestjs.md, stopped while a job runs.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { connect } from "@varve/client";

test("SIGTERM waits for the running job, which is then accepted", { timeout: 90_000 }, async (t) => {
  const app = spawn(process.execPath, ["dist/main.js"], { stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => app.kill("SIGKILL"));
  const exited = once(app, "exit");
  let output = "";
  for await (const line of createInterface(app.stdout)) {
    output += `${line}\n`;
    if (line.startsWith("mailer: sending")) app.kill("SIGTERM");
  }
  // Nest raises the signal again after its hooks.
  assert.deepEqual(await exited, [null, "SIGTERM"]);
  assert.match(output, /mailer: sent to ada@example\.com.*worker stopped/s);

  const varve = await connect(process.env.VARVE_BOOTSTRAP);
  t.after(() => varve.close());
  const { partitions } = await varve.admin.queues.describe("mailer");
  assert.equal(partitions.filter(({ status }) => status?.accepted === 1).length, 1);
});
