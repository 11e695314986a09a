// Stalls I/O in one partition directory, which may still have to be recreated at startup, and
// checks that no other partition is affected.

import { type PartitionId, partitionKey } from "@varve/model";
import type { Random, World } from "@varve/sim";
import { loseLog } from "./faults/lost-data.ts";
import { whyUnhealthy } from "./health.ts";
import type { Simulation } from "./simulation.ts";
import type { SupervisedServer } from "./supervised-server.ts";

/** Fraction of seeds that run this slow phase. */
const share = 0.15;
const stallMs = 60_000;
/** Time allowed for the restart and for all other partitions to become healthy. */
const othersMsMax = 20_000;
/** Recovery lists the missing logs here, before it does anything else about them. */
const lostLogsFile = "lost-partitions";

/** Requires a healthy cluster. */
export async function stallOneDirectory(sim: Simulation): Promise<void> {
  const { world, observer } = sim;
  const random = world.random.stream("still folder");
  if (!random.chance(share)) return;
  const scope = random.pick(["changes", "all"] as const);
  const isLost = random.chance(0.5);
  const victim = isLost ? loseLog({ ...sim.faultContext, random }) : someReplica(sim, random);
  if (victim === undefined) return;
  const { server, key } = victim;
  const deadlineMs = world.nowMs + othersMsMax;
  world.trace.count(`stalled-directory.${isLost ? await recoverDeletedLog(world, server, key) : scope}`);
  server.node.disk.stallDirectory(key, stallMs, scope);
  const endMs = world.nowMs + stallMs;
  const isStalled = (id: PartitionId) => partitionKey(id) === key;
  const missing = () => whyUnhealthy(observer, (id) => sim.isCorrupt(id), isStalled);
  await sim.pollUntil(`healthy except for ${key} on ${server.name}`, missing, deadlineMs - world.nowMs);
  await world.runUntil(() => world.nowMs >= endMs);
}

/**
 * Runs a restarting server until it has dealt with a deleted partition directory. A log that was
 * never synced is restored from the journal, and startup waits for that, as for any log that it
 * recovers. Any other log is lost, and startup must not wait for its replacement.
 * @throws {SimulationError} if the server does neither in time.
 */
export async function recoverDeletedLog(
  world: World,
  server: SupervisedServer,
  key: string,
): Promise<"lost" | "restored"> {
  const { disk } = server.node;
  // The file may date from the loss of another log.
  const isLost = () =>
    disk.root.get(lostLogsFile) !== undefined && Buffer.from(disk.contents(lostLogsFile)).includes(key);
  await world.runUntil(() => isLost() || server.isUp, othersMsMax);
  return isLost() ? "lost" : "restored";
}

function someReplica(
  { servers }: Simulation,
  random: Random,
): { readonly server: SupervisedServer; readonly key: string } | undefined {
  const replicas = servers.flatMap((server) =>
    [...(server.view?.broker?.partitions() ?? [])].map(({ id }) => ({ server, key: partitionKey(id) })),
  );
  return replicas.length === 0 ? undefined : random.pick(replicas);
}
