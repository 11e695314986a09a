// Reports the state of a broker's queue coordinators to its memory budget and its limits.

import {
  ledgerLimits,
  type QueueShard,
  type QueueUsage,
  queueLimits,
  queuePartitionsPerShardMax,
  queuesPerShardMax,
} from "@varve/coordinators";
import { type Holder, type MemoryUse, type StateLimitName, totalUse } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import type { ShardHost } from "../../coordinators/shard-host.ts";

export function queueHolder(groupId: string, amount: number): Holder {
  return { name: `queue ${JSON.stringify(groupId)}`, amount, resource: { type: "group", name: groupId } };
}

/** Returns a function that counts a loading coordinator in the memory budget, so that it spills in time. */
export function loadCounter({ memory }: BrokerContext): (use: () => MemoryUse) => () => void {
  const loading = new Set<() => MemoryUse>();
  memory.add("queues", { use: () => totalUse(loading, (use) => use()) });
  return (use) => {
    loading.add(use);
    return () => void loading.delete(use);
  };
}

export function reportCoordinators(host: ShardHost<QueueShard>): void {
  host.reportMemory(
    "queues",
    (shard) => shard.memory,
    (shard) => holdersOf(shard, (usage) => usage.stateBytes + usage.entryBytes + usage.noteBytes),
  );
  const watch = (limit: StateLimitName, field: keyof QueueUsage, max: () => number) =>
    host.watchLimit(limit, (shard) => ({
      used: shard.usage[field],
      max: max(),
      holders: () => holdersOf(shard, (usage) => usage[field]),
    }));
  host.watchLimit("queues", (shard) => ({ used: shard.groupCount, max: queuesPerShardMax }));
  watch("queue-partitions", "partitions", () => queuePartitionsPerShardMax);
  watch("queue-state", "stateBytes", () => queueLimits.queueShardBytesMax);
  watch("job-ids", "entryBytes", () => ledgerLimits.entryBytesMax);
  watch("job-results", "noteBytes", () => ledgerLimits.noteBytesMax);
}

function* holdersOf(shard: QueueShard, amountOf: (usage: QueueUsage) => number): Iterable<Holder> {
  for (const [groupId, usage] of shard.usages()) yield queueHolder(groupId, amountOf(usage));
}
