// Starts the cluster that the scenarios of this directory expect, and runs a client's scenarios.

import { join } from "node:path";
import { Subprocess } from "../../../../../../test/peers/subprocess.ts";
import { startProtocolCluster } from "../../../../../../test/support/processes/protocol-cluster.ts";

export const partitionedTopics = ["partitioned", "keyed"];
export const sourceOf = (name: string) => join(import.meta.dirname, name);

/** @returns the Pulsar addresses of three nodes, which stop when `resources` is disposed. */
export async function startVarve(resources: AsyncDisposableStack): Promise<readonly string[]> {
  const settings = { "pulsar.shared.batches": "true" };
  const cluster = resources.use(await startProtocolCluster({ enable: ["pulsar"], settings }));
  await cluster.varve.admin.createTopics(partitionedTopics.map((name) => ({ name, partitions: 3 })));
  await cluster.varve.admin.createTopic({ name: "deduplication", config: { "pulsar.deduplication.enable": true } });
  return cluster.protocolAddresses.pulsar;
}

export async function run(command: string, args: readonly string[]): Promise<string> {
  await using child = new Subprocess(command, args);
  return await child.output();
}

/** @returns what the client observed in each scenario, by its name. */
export async function observe(command: string, args: readonly string[]): Promise<Record<string, string>> {
  const lines = (await run(command, args)).matchAll(/^scenario (\w+) (.*)$/gm);
  return Object.fromEntries(Array.from(lines, ([, name, observed]) => [name, observed]));
}
