// The last phase of a tiered seed: the cluster outgrows a backup, loses all its disks, and is restored from
// that backup. Every record that the backup or the bucket held must stay readable (S5).

import type { Varve } from "@varve/client";
import type { TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { healthyObjectStore } from "@varve/sim";
import { ledgerTopic } from "../delivery/topics.ts";
import { describeViolation } from "../invariants/table.ts";
import { type ColdCopy, copyOf, restore } from "../scenarios/cold-copy.ts";
import type { WorkloadHost } from "../workload-host.ts";
import { awaitLocalDeletion, cutPowerSoon, readValues, sendRecords, withClient } from "./last-phase.ts";
import type { TieredPlan } from "./plan.ts";

const storeFaultsMsMax = 15_000;
/** Long enough for a leader's first listing, after which it deletes what it takes for leftovers. */
const settleMs = 15_000;
const auditsMax = 6;

/** Call with all servers stopped. Leaves them running. */
export async function restoreOldBackup(sim: WorkloadHost, { storeFaults }: TieredPlan): Promise<void> {
  const { world, servers } = sim;
  const store = world.objectStore;
  const random = world.random.stream("old backup");
  const copies: ColdCopy[] = [];
  for (const server of servers) copies.push(await copyOf(sim, server));
  for (const server of servers) server.start();
  const acked = await withClient(sim, "outgrower", async (context, varve) => {
    await sendRecords(context, varve, "lost");
    await awaitLocalDeletion(context, varve);
    return readValues(varve, ledgerTopic);
  });

  for (const server of servers) server.kill("process");
  for (const [at, server] of servers.entries()) await restore(sim, server, copies[at]!);
  sim.resetInvariants();
  world.trace.count("fault.old-backup");
  store.faults = storeFaults;
  store.outage = random.pick([undefined, undefined, "failing", "silent"] as const);
  world.after(random.below(storeFaultsMsMax), () => {
    store.faults = healthyObjectStore;
    store.outage = undefined;
  });
  for (const server of servers) server.start();
  cutPowerSoon(sim, random);
  await withClient(sim, "backup-auditor", async (context, varve) => {
    let missing = [...acked, ...(await sendRecords(context, varve, "restored"))];
    for (let audits = 0; audits < auditsMax && missing.length > 0; audits++) {
      await sleep(context.ports.clock, settleMs);
      const readable = new Set(await readAllHistories(sim, varve, `kept-${audits}`));
      missing = missing.filter((value) => !readable.has(value));
    }
    if (missing.length > 0)
      sim.report(describeViolation("S5", `a restore lost ${missing.length} records, such as ${missing[0]}`));
  });
}

/** Reads the ledger, and the records that its leaders have kept in the bucket because they could not adopt them. */
async function readAllHistories({ world, servers }: WorkloadHost, varve: Varve, copyPrefix: string): Promise<string[]> {
  const values = await readValues(varve, ledgerTopic);
  const clusterId = servers[0]!.config["cluster.id"];
  // `archive.list` would read outside the cluster's prefix (O3).
  const topicIds = new Set(world.objectStore.objects.keys().map((key) => key.split("/")[1] as TopicId));
  for (const [at, topicId] of [...topicIds].filter((id) => id.startsWith("kept")).entries()) {
    const source = { clusterId, topicId };
    if ((await varve.admin.archive.describe(source)).name !== ledgerTopic) continue;
    await varve.admin.archive.restore(source, { name: `${copyPrefix}-${at}` });
    values.push(...(await readValues(varve, `${copyPrefix}-${at}`)));
  }
  return values;
}
