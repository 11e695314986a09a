// The folder of one partition stands still on one disk, be it there or still to be made by a server that starts: that costs this partition, and
// nothing else.

import { type PartitionId, partitionKey } from "@varve/model";
import type { Random } from "@varve/sim";
import { loseLog } from "./faults/lost-data.ts";
import type { SupervisedServer } from "./server.ts";
import type { Stage } from "./stage.ts";
import { missingFrom } from "./wholeness.ts";

/** Of all seeds: those that have it take longer. */
const share = 0.15;
const stillMs = 60_000;
/** Within it whoever has to start is up, and everything else is whole. */
const othersMsMax = 20_000;

/** To be called while the cluster is whole. */
export async function standStill(stage: Stage): Promise<void> {
  const { world, sight } = stage;
  const random = world.random.stream("still folder");
  if (!random.chance(share)) return;
  const held = random.pick(["changes", "all"] as const);
  const isLost = random.chance(0.5);
  const place = isLost ? loseLog({ ...stage.faultContext, random }) : someReplica(stage, random);
  if (place === undefined) return;
  const { server, key } = place;
  world.trace.count(`still-folder.${isLost ? "lost" : held}`);
  server.node.disk.stallDirectory(key, stillMs, held);
  const endMs = world.nowMs + stillMs;
  const isHeld = (id: PartitionId) => partitionKey(id) === key;
  const missing = () => missingFrom(sight, (id) => stage.isDamaged(id), isHeld);
  await stage.becomes(`whole but for ${key} on ${server.name}`, missing, othersMsMax);
  await world.runUntil(() => world.nowMs >= endMs);
}

function someReplica({ servers }: Stage, random: Random): { readonly server: SupervisedServer; readonly key: string } | undefined {
  const replicas = servers.flatMap((server) =>
    [...(server.view?.broker?.partitions() ?? [])].map(({ id }) => ({ server, key: partitionKey(id) })),
  );
  return replicas.length === 0 ? undefined : random.pick(replicas);
}
