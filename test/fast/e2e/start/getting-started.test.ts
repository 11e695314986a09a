// Compiles, tests and runs the service of docs/getting-started.md.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { examplesOf } from "../../../support/examples.ts";
import { startServer } from "../../../support/processes/server-process.ts";
import { typeCheck, writeProject } from "./example-project.ts";

/** Each example names its file in its first line. */
const files = Object.fromEntries(
  examplesOf("docs/getting-started.md").map((text) => [/^\/\/ (\S+)\n/.exec(text)![1]!, text]),
);

test("the files compile, and the page's own test passes", async ({ signal }) => {
  const cwd = writeProject(files);
  expect(typeCheck(cwd)).toEqual({ output: "", status: 0 });
  const { stdout } = await promisify(execFile)(process.execPath, ["--test", "--test-reporter=tap"], {
    cwd,
    env: {},
    signal,
  });
  expect(stdout).toContain("ok 1 - a mail that fails is sent again");
});

test("the service exits cleanly on a signal, and its next start repeats no mail", async () => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  await using varve = await connect(server.address);
  const cwd = writeProject(files);

  for (const [item, signal] of [
    ["tea", "SIGTERM"],
    ["cake", "SIGINT"],
  ] as const) {
    const service = spawn(process.execPath, ["main.ts"], {
      cwd,
      env: { VARVE_BOOTSTRAP: server.address },
      stdio: ["ignore", "pipe", 2],
    });
    onTestFinished(() => void service.kill("SIGKILL"));
    const exited = once(service, "exit");
    const lines: string[] = [];
    for await (const line of createInterface(service.stdout!)) {
      lines.push(line);
      if (line === "started") await varve.send("orders", { value: JSON.stringify({ item, email: "ada@example.com" }) });
      if (line.includes(item)) service.kill(signal);
    }
    expect(lines).toEqual(["started", `ada@example.com: Your ${item} is on its way`, "stopped"]);
    expect(await exited).toEqual([0, null]);
  }
});
