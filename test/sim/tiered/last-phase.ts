// What the last phases of tiered seeds share: a client of the ledger, and power cuts.

import type { Varve } from "@varve/client";
import { sleep } from "@varve/runtime";
import type { Random } from "@varve/sim";
import { type ClientContext, SimClient } from "../clients/client.ts";
import { connectWithRetry } from "../clients/producer.ts";
import { ledgerTopic, partitionCount } from "../delivery/topics.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";

const powerCutMsMax = 8_000;
const downMsMax = 5_000;

/** Runs `act` on a new client. */
export async function withClient<Result>(
  sim: WorkloadHost,
  name: string,
  act: (context: ClientContext, varve: Varve) => Promise<Result>,
): Promise<Result> {
  let result: Result | undefined;
  const client = new SimClient(name, sim.world, sim.shared, async (context) => {
    await using varve = await connectWithRetry(context);
    result = await act(context, varve);
  });
  client.start();
  await sim.waitFor(describeViolation("S5", `the ${name} did not finish`), () => client.isDone);
  return result as Result;
}

/** @returns the values that were acked. */
export async function sendRecords({ random, ports }: ClientContext, varve: Varve, prefix: string): Promise<string[]> {
  const values = Array.from({ length: random.integer(2, 8) }, (_, at) => `${prefix}-${at}`);
  for (const value of values) {
    await varve.send(ledgerTopic, { value, partition: random.below(partitionCount) });
    await sleep(ports.clock, random.below(1_500));
  }
  return values;
}

/** Resolves once no record of the ledger is left on a leader's disk. */
export async function awaitLocalDeletion({ ports }: ClientContext, { admin }: Varve): Promise<void> {
  for (;;) {
    const [ledger] = await admin.describeSizes([ledgerTopic]);
    if (ledger?.partitions.every(({ bytes }) => bytes === 0)) return;
    await sleep(ports.clock, 1_000);
  }
}

/** Cuts the power of up to two servers within the next seconds, and restarts them. */
export function cutPowerSoon({ world, servers }: WorkloadHost, random: Random): void {
  for (let cuts = random.below(3); cuts > 0; cuts--) {
    const server = random.pick(servers);
    world.after(random.below(powerCutMsMax), () => {
      if (!server.node.alive) return;
      server.kill("power");
      world.after(random.below(downMsMax), () => server.start());
    });
  }
}

export function readValues(varve: Varve, topic: string, onDamaged?: "skip"): Promise<string[]> {
  const records = varve.consume(topic, { from: "earliest", until: "end", ...(onDamaged && { onDamaged }) });
  return Array.fromAsync(records, (record) => record.text());
}
