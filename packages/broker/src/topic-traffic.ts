// Counts the bytes and records that clients write to and read from each topic on this broker.

import type { MetadataImage } from "@varve/metadata";
import type { TopicId } from "@varve/model";
import type { Metrics } from "@varve/runtime";

/** The most topics per broker that have traffic metrics of their own. Later ones share `overflowLabel`. */
export const countedTopicsMax = 1_000;
/** The metrics label for the topics beyond `countedTopicsMax`. It is not a legal topic name. */
const overflowLabel = "(other)";

export class TopicTotals {
  producedBytes = 0;
  producedRecords = 0;
  fetchedBytes = 0;
}

export class TopicTraffic {
  readonly #image: () => MetadataImage;
  readonly #byTopic = new Map<TopicId, TopicTotals>();
  #overflow: TopicTotals | undefined;
  /** The topics that existed at the last search for deleted ones. */
  #checked: WeakSet<MetadataImage["topics"]> | undefined;

  constructor(metrics: Metrics, image: () => MetadataImage) {
    this.#image = image;
    const counter = (total: keyof TopicTotals, name: `varve_${string}`, help: string) =>
      metrics.gauge({ name, help, labels: ["topic"], type: "counter" }, () =>
        this.#named().map(([topic, totals]) => ({ labels: { topic }, value: totals[total] })),
      );
    counter("producedBytes", "varve_topic_produced_bytes_total", "Bytes of record batches appended, by topic.");
    counter("producedRecords", "varve_topic_produced_records_total", "Records appended, by topic.");
    counter("fetchedBytes", "varve_topic_fetched_bytes_total", "Bytes of record batches fetched, by topic.");
  }

  /** Returns the traffic counters of a topic. Call it only when there is traffic, so that idle topics get no series. */
  of(topicId: TopicId): TopicTotals {
    return this.#byTopic.get(topicId) ?? this.#admit(topicId);
  }

  #admit(topicId: TopicId): TopicTotals {
    if (this.#byTopic.size >= countedTopicsMax) this.#dropDeleted();
    if (this.#byTopic.size >= countedTopicsMax) {
      this.#overflow ??= new TopicTotals();
      return this.#overflow;
    }
    const totals = new TopicTotals();
    this.#byTopic.set(topicId, totals);
    // A slow fetch can finish after its topic was deleted.
    this.#checked = undefined;
    return totals;
  }

  #dropDeleted(): void {
    const { topics } = this.#image();
    if (this.#checked?.has(topics)) return;
    this.#checked = new WeakSet([topics]);
    for (const topicId of this.#byTopic.keys()) if (!topics.has(topicId)) this.#byTopic.delete(topicId);
  }

  #named(): readonly (readonly [string, TopicTotals])[] {
    this.#dropDeleted();
    const { topics } = this.#image();
    const named = [...this.#byTopic].map(([topicId, totals]) => [topics.get(topicId)!.name, totals] as const);
    return this.#overflow === undefined ? named : [...named, [overflowLabel, this.#overflow]];
  }
}
