// The last phase of a tiered seed: objects are corrupted or lost while the disks still have their records,
// and local retention is lowered. Every record must stay readable (S5).

import { sleep } from "@varve/runtime";
import { healthyObjectStore, type Random, type SimObjectStore } from "@varve/sim";
import { ledgerTopic } from "../delivery/topics.ts";
import { describeViolation } from "../invariants/table.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { awaitLocalDeletion, cutPowerSoon, readValues, sendRecords, withClient } from "./last-phase.ts";
import type { TieredPlan } from "./plan.ts";

/** Longer than a leader trusts its own upload. */
const restMs = 70_000;
const storeFaultsMsMax = 15_000;

/** Call with all servers stopped. Leaves them running. */
export async function corruptBucket(sim: WorkloadHost, { storeFaults }: TieredPlan): Promise<void> {
  const { world, servers } = sim;
  const store = world.objectStore;
  const random = world.random.stream("corrupt bucket");
  for (const server of servers) server.start();
  await withClient(sim, "bucket-auditor", async (context, varve) => {
    const setLocalBytes = (bytes: number) =>
      varve.admin.alterConfigs(ledgerTopic, { set: { "local.retention.bytes": bytes } });
    await awaitLocalDeletion(context, varve);
    await setLocalBytes(-1);
    await sleep(context.ports.clock, 2_000);
    const earlier = new Set(store.objects.keys());
    await sendRecords(context, varve, "kept");
    const acked = await readValues(varve, ledgerTopic);
    await sleep(context.ports.clock, restMs);

    const ledger = `/${sim.observer.topic(ledgerTopic)!.topicId}/`;
    for (const key of [...store.objects.keys()])
      if (key.includes(ledger) && !earlier.has(key) && random.chance(0.5)) {
        corrupt(store, key, random);
        world.trace.count("objects.fault.at-rest");
      }
    await setLocalBytes(0);
    store.faults = storeFaults;
    cutPowerSoon(sim, random);
    await sleep(context.ports.clock, random.below(storeFaultsMsMax));
    store.faults = healthyObjectStore;
    await awaitLocalDeletion(context, varve);

    const readable = new Set(await readValues(varve, ledgerTopic, "skip"));
    const missing = acked.filter((value) => !readable.has(value));
    if (missing.length > 0)
      sim.report(describeViolation("S5", `local retention lost ${missing.length} records, such as ${missing[0]}`));
  });
}

function corrupt({ objects }: SimObjectStore, key: string, random: Random): void {
  const { bytes, modifiedMs } = objects.get(key)!;
  const at = random.below(bytes.length);
  const flipped = bytes.with(at, bytes[at]! ^ (1 << random.below(8)));
  const left = random.pick([flipped, flipped, bytes.subarray(0, at), undefined]);
  if (left === undefined) objects.delete(key);
  else objects.set(key, { bytes: left, modifiedMs, isCorrupt: true });
}
