// Pulsar's clients against three Varve nodes and against Pulsar standalone. Needs VARVE_TEST_PEERS=1,
// a JDK, Maven, Python and Go.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { quickStart } from "../../../../../test/peers/kafka/jvm.ts";
import { pulsarClassPath, startPulsar } from "../../../../../test/peers/pulsar/standalone.ts";
import { expectations, goExpectations, pythonExpectations } from "./clients/expectations.ts";
import { observe, partitionedTopics, run, sourceOf, startVarve } from "./clients/stage.ts";

const cache = join(import.meta.dirname, "../../../../../node_modules/.cache/pulsar-python");

/** @returns the addresses of its nodes. */
async function start(server: "Varve" | "Pulsar", resources: AsyncDisposableStack): Promise<readonly string[]> {
  if (server === "Varve") return startVarve(resources);
  const settings = {
    brokerDeduplicationEnabled: true,
    defaultRetentionTimeInMinutes: 60,
    defaultRetentionSizeInMB: -1,
  };
  const pulsar = resources.use(await startPulsar(quickStart, settings));
  const request = { method: "PUT", headers: { "content-type": "application/json" }, body: "3" };
  for (const name of partitionedTopics)
    await fetch(`${pulsar.adminUrl}/persistent/public/default/${name}/partitions`, request);
  return [pulsar.address];
}

describe.each(["Varve", "Pulsar"] as const)("%s", (server) => {
  const resources = new AsyncDisposableStack();
  let addresses: readonly string[];
  beforeAll(async () => {
    addresses = await start(server, resources);
  }, 600_000);
  afterAll(() => resources.disposeAsync());

  test("Java", { timeout: 600_000 }, async () => {
    const classPath = await pulsarClassPath("client");
    const args = [...quickStart, "-cp", classPath, sourceOf("Scenarios.java"), ...addresses];
    expect(await observe("java", args)).toEqual(expectations[server]);
  });

  test("Python", { timeout: 600_000 }, async () => {
    const python = join(cache, "bin/python");
    if (!existsSync(python)) await run("python3", ["-m", "venv", cache]);
    await run(python, ["-m", "pip", "install", "--quiet", "-r", sourceOf("requirements.txt")]);
    expect(await observe(python, [sourceOf("scenarios.py"), addresses[0]!])).toEqual(pythonExpectations);
  });

  test("Go", { timeout: 900_000 }, async () => {
    const more = server === "Varve" ? { concurrent: "500" } : {};
    const args = ["run", "-C", sourceOf("go"), ".", addresses[0]!, ...Object.keys(more)];
    expect(await observe("go", args)).toEqual({ ...goExpectations, ...more });
  });
});
