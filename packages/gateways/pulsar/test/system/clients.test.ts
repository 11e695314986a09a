// Pulsar's Python client against three real nodes. ../frameworks has the other clients, and Pulsar itself.

import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { pythonExpectations } from "../frameworks/clients/expectations.ts";
import { observe, sourceOf, startVarve } from "../frameworks/clients/stage.ts";

const python = process.env.VARVE_TEST_PYTHON ?? "python3";

test("the Python client observes in each scenario what it does on Pulsar", async ({ skip }) => {
  skip(spawnSync(python, ["-c", "import pulsar"]).status !== 0, `${python} lacks ${sourceOf("requirements.txt")}`);
  await using resources = new AsyncDisposableStack();
  const [address] = await startVarve(resources);
  expect(await observe(python, [sourceOf("scenarios.py"), address!])).toEqual(pythonExpectations);
});
