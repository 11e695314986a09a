// Compiles the examples of docs/typed-topics.md, and runs them against a real broker.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { exampleAddress, examplesOf } from "../../../support/examples.ts";
import { startServer } from "../../../support/processes/server-process.ts";
import { typeCheck, writeProject } from "../start/example-project.ts";

test("the guide's examples compile, run and exit", async ({ signal }) => {
  const server = await startServer();
  onTestFinished(async () => void (await server.stop()));
  const program = examplesOf("docs/typed-topics.md").join("\n").replace(exampleAddress, server.address);
  const cwd = writeProject({ "guide.ts": program });
  expect(typeCheck(cwd)).toEqual({ output: "", status: 0 });
  expect(await promisify(execFile)(process.execPath, ["guide.ts"], { cwd, env: {}, signal })).toEqual({
    stdout: "9 EUR\nInvalidRecordError\n300\n26\nplain text\n",
    stderr: "",
  });
});
