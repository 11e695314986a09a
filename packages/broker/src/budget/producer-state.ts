// Reports the logs' producer state to the memory budget and to the monitor of limits.

import { type LogStore, openTransactionsMax, type PartitionProducers, producersMax } from "@varve/log";
import type { NodeId } from "@varve/model";
import type { Clock, Holder, LimitUse, LimitWatcher, StateMemory } from "@varve/runtime";
import type { Partitions } from "../partitions.ts";

export interface ProducerStateOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logs: LogStore;
  readonly partitions: Partitions;
  readonly memory: StateMemory;
  readonly limits: LimitWatcher;
}

type Count = "size" | "openTransactions";

export function reportProducerState({ nodeId, clock, logs, partitions, memory, limits }: ProducerStateOptions): void {
  const usage = logs.producerUsage;

  function holderOf({ id }: PartitionProducers, amount: number): Holder | undefined {
    const name = id && partitions.get(id)?.topicName;
    if (name === undefined || amount === 0) return undefined;
    return { name: `partition ${name}-${id!.partition}`, amount, resource: { type: "topic", name } };
  }

  function* holders(count: Count, unit = 1): Iterable<Holder> {
    for (const partition of [...usage.partitions]) {
      const holder = holderOf(partition, Math.round(unit * partition[count]));
      if (holder !== undefined) yield holder;
    }
  }

  /** Yields the use of a producer limit by the broker as a whole, and by its fullest partition. */
  function* uses(count: Count, used: number, max: number, partitionMax: number): Iterable<LimitUse> {
    yield { place: `broker ${nodeId}`, used, max, holders: () => holders(count) };
    let fullest: Holder | undefined;
    for (const partition of usage.partitions)
      if (partition[count] > (fullest?.amount ?? 0)) fullest = holderOf(partition, partition[count]) ?? fullest;
    if (fullest !== undefined)
      yield { place: fullest.name, used: fullest.amount, max: partitionMax, resources: [fullest.resource!] };
  }

  // Every replica holds this state, so none of it moves in a failover.
  memory.add("producers", {
    use: () => usage,
    holders: () => holders("size", (usage.heapBytes + usage.bufferBytes) / Math.max(1, usage.entries)),
    shed() {
      const bytes = usage.heapBytes + usage.bufferBytes;
      usage.shed(clock.monotonicMs());
      return bytes - usage.heapBytes - usage.bufferBytes;
    },
  });
  limits.watch("producers", () => uses("size", usage.entries, usage.entriesMax, producersMax));
  limits.watch("open-transactions", () =>
    uses("openTransactions", usage.openTransactions, usage.openTransactionsMax, openTransactionsMax),
  );
}
