// Numbers the exclusive producers of each partition in the catalog, so that every later leader rejects one that
// has had a successor. Format: docs/formats/pulsar.md.

import { type CatalogTable, catalogKeySeparator } from "@varve/api";
import type { JsonTable } from "@varve/gateway";
import type { TopicId } from "@varve/model";
import { PulsarError } from "../errors.ts";
import type { LedPartition } from "../led-partition.ts";

export const topicEpochsTable: CatalogTable = {
  name: "pulsar-topic-epochs",
  shardBy: "key",
  entriesMax: 250_000,
  bytesMax: 67_108_864,
};

export interface StoredTopicEpoch {
  readonly topicEpoch: number;
  readonly topicId: TopicId;
  /** The leader epoch of the last leader that admitted an exclusive producer. */
  readonly leaderEpoch: number;
}

export class TopicEpochs {
  readonly #table: JsonTable<StoredTopicEpoch>;

  constructor(table: JsonTable<StoredTopicEpoch>) {
    this.#table = table;
  }

  /**
   * Returns the topic epoch for an exclusive producer.
   * @param held the epoch of a producer that reconnects. A new producer gets the next.
   * @throws {PulsarError} ProducerFenced; ServiceNotReady on a deposed leader.
   */
  async acquire(partition: LedPartition, held: number | undefined, signal: AbortSignal): Promise<number> {
    const { id, place, epoch: leaderEpoch } = partition;
    const key = place.topic + catalogKeySeparator + id.partition;
    for (;;) {
      const row = await this.#table.get(key, signal);
      const current = row?.value.topicEpoch ?? -1;
      if (row?.value.topicId === id.topicId && row.value.leaderEpoch > leaderEpoch)
        throw new PulsarError("ServiceNotReady", `${partition.name} has a newer leader; look it up again`);
      if (held !== undefined && row !== undefined && held !== current)
        throw new PulsarError("ProducerFenced", `another producer has had exclusive access to ${partition.name}`);
      const topicEpoch = held ?? current + 1;
      const value = { topicEpoch, topicId: id.topicId, leaderEpoch };
      if (await this.#table.put(key, value, row?.version ?? 0, signal)) return topicEpoch;
    }
  }
}
