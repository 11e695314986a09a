// Reports the state of a broker's queue coordinators to its memory budget and its limits.

import {
  ledgerLimits,
  type QueueOwner,
  type QueueShard,
  type QueueUsage,
  queueLimits,
  queuePartitionsPerShardMax,
  queuesPerShardMax,
  type ShardParts,
} from "@varve/coordinators";
import { type Holder, shedLargestFirst, totalUse } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import type { ShardHost } from "../../coordinators/shard-host.ts";

export function queueHolder(groupId: string, amount: number): Holder {
  return { name: `queue ${JSON.stringify(groupId)}`, amount, resource: { type: "group", name: groupId } };
}

/** Returns a function that counts a loading coordinator in the memory budget, so that it spills in time. */
export function loadCounter({ memory }: BrokerContext): (parts: ShardParts) => () => void {
  const loading = new Set<ShardParts>();
  for (const owner of ["queues", "results"] as const) {
    const useOf = (parts: ShardParts) => parts[owner].memory;
    const shed = (parts: ShardParts, bytes: number) => parts[owner].spiller!.shed(bytes);
    memory.add(owner, {
      use: () => totalUse(loading, useOf),
      shed: (bytes) => shedLargestFirst(loading, bytes, useOf, shed),
    });
  }
  return (parts) => {
    loading.add(parts);
    return () => void loading.delete(parts);
  };
}

export function reportCoordinators(host: ShardHost<QueueShard>): void {
  const report = (owner: QueueOwner, amountOf: (usage: QueueUsage) => number) =>
    host.reportMemory(
      owner,
      ({ parts }) => parts[owner].memory,
      (shard) => holdersOf(shard, amountOf),
      ({ parts }, bytes) => parts[owner].spiller!.shed(bytes),
    );
  report("queues", (usage) => usage.stateBytes + usage.entryBytes);
  report("results", (usage) => usage.residentNoteBytes);
  host.watchLimit("queues", (shard) => ({ used: shard.groupCount, max: queuesPerShardMax }));
  host.watchLimit("queue-partitions", (shard) => ({
    used: shard.usage.partitions,
    max: queuePartitionsPerShardMax,
    holders: () => holdersOf(shard, (usage) => usage.partitions),
  }));
  host.watchLimit("queue-state", (shard) => ({
    used: shard.usage.stateBytes,
    max: queueLimits.queueShardBytesMax,
    holders: () => holdersOf(shard, (usage) => usage.stateBytes),
  }));
  host.watchLimit("job-ids", (shard) => ({
    used: shard.ledger.limitedBytes,
    max: ledgerLimits.entryBytesMax,
    holders: () => holdersOf(shard, (usage) => usage.entryBytes),
  }));
}

function* holdersOf(shard: QueueShard, amountOf: (usage: QueueUsage) => number): Iterable<Holder> {
  for (const [groupId, usage] of shard.usages()) yield queueHolder(groupId, amountOf(usage));
}
