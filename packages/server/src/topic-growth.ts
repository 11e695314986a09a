// Adds the missing replicas of the topics that a gateway created before enough brokers had registered.

import type { CatalogEntry, CatalogService, CatalogTable, HostedTable } from "@varve/api";
import { addedReplicas, type Broker } from "@varve/broker";
import { effectiveSetting, type TopicImage, topicByName } from "@varve/metadata";
import { ClusterError, type ServerConfig } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";

/**
 * The table of topics that a gateway created with too few replicas, kept in the catalog (the cluster's replicated
 * key-value store). Each topic has an empty entry under its name, written before the topic is created.
 */
export const growingTopicsTable: CatalogTable = {
  name: "growing-topics",
  shardBy: "table",
  entriesMax: 1_000,
  bytesMax: 1_048_576,
};

const pollMs = 1_000;
/**
 * How long a topic listed in `growingTopicsTable` may be missing before its entry is dropped: its creation failed,
 * or it was deleted.
 */
const creationMs = 60_000;

type GrowingBroker = Pick<Broker, "image" | "api" | "catalog">;

/**
 * Registers the service that adds the missing replicas of topics that were created before enough brokers had
 * registered. Call it before the broker starts.
 */
export function hostTopicGrowth(config: ServerConfig, broker: GrowingBroker, clock: Clock): void {
  broker.catalog.host(growingTopicsTable, (table) => new TopicGrowth(config, broker, clock, table));
}

class TopicGrowth implements CatalogService {
  readonly #config: ServerConfig;
  readonly #broker: GrowingBroker;
  readonly #clock: Clock;
  readonly #table: HostedTable;
  /** The version of each entry of `growingTopicsTable` whose topic is being watched, by topic name. */
  readonly #watched = new Map<string, number>();

  constructor(config: ServerConfig, broker: GrowingBroker, clock: Clock, table: HostedTable) {
    this.#config = config;
    this.#broker = broker;
    this.#clock = clock;
    this.#table = table;
    this.updated();
  }

  updated(): void {
    for (const entry of this.#table.list({ limit: growingTopicsTable.entriesMax }).entries)
      if (this.#watched.get(entry.key) !== entry.version)
        void this.#watch(entry).finally(() => {
          if (this.#watched.get(entry.key) === entry.version) this.#watched.delete(entry.key);
        });
  }

  async #watch({ key, version }: CatalogEntry): Promise<void> {
    const table = this.#table;
    this.#watched.set(key, version);
    for (let seenMs = this.#clock.monotonicMs(); ;) {
      await sleep(this.#clock, pollMs, table.signal).catch(() => {});
      if (table.signal.aborted || table.get(key)?.version !== version) return;
      const topic = topicByName(this.#broker.image, key);
      if (topic !== undefined) seenMs = this.#clock.monotonicMs();
      const missingMs = this.#clock.monotonicMs() - seenMs;
      try {
        if (topic === undefined ? missingMs >= creationMs : await this.#grow(topic))
          await table.write([{ kind: "delete", key, ifVersion: version }]);
      } catch (error) {
        if (!(error instanceof ClusterError || table.signal.aborted)) throw error;
      }
    }
  }

  /**
   * Adds replicas to a topic, up to the default replication factor.
   * @returns whether it has all of them.
   */
  async #grow(topic: TopicImage): Promise<boolean> {
    const { image } = this.#broker;
    const wanted = effectiveSetting(image, this.#config, "default.replication.factor");
    const changes = addedReplicas(image, topic, wanted);
    if (changes.length > 0) await this.#broker.api(0).reassignPartitions(changes, this.#table.signal);
    return [...topic.partitions.values()].every(({ replicas }) => replicas.length >= wanted);
  }
}
