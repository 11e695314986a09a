// Kafka requests nest partitions in topics; Varve's calls take a flat list of partition ids.

import type { TopicReference } from "@varve/api";
import { type AclOperation, type Failure, failureOf, type PartitionId, SeenPartitions } from "@varve/model";
import type { RequestContext } from "../../handler.ts";
import { elementsPerStep } from "../../limits.ts";
import { topicDenial } from "../permissions.ts";

interface Failed {
  readonly kind: "failed";
  readonly failure: Failure;
}

const unknownName: Failure = { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "the topic does not exist" };
const unknownId: Failure = { code: "UNKNOWN_TOPIC_ID", message: "no topic has this id" };
const unknownPartition: Failure = { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "the partition does not exist" };
const repeated: Failure = { code: "INVALID_REQUEST", message: "the request names this partition twice" };

/**
 * Collects a Kafka request's partitions into one call to the broker, and hands out its results in the order of
 * `add`.
 */
export class PartitionCall<Entry extends { readonly id: PartitionId }> {
  readonly #context: RequestContext;
  readonly #operation: AclOperation;
  readonly #entries: Entry[] = [];
  readonly #seen = new SeenPartitions();
  /** Per added partition: its index in `#entries`, or why it is left out. */
  readonly #slots: (number | Failure)[] = [];
  #lastChecked: { readonly topic: TopicReference; readonly denial: Failure | undefined } | undefined;

  /**
   * Starts collecting a call's partitions.
   * @param operation the permission that the call needs on each topic.
   */
  constructor(context: RequestContext, operation: AclOperation) {
    this.#context = context;
    this.#operation = operation;
  }

  add(topic: TopicReference, partition: number, toEntry: (id: PartitionId) => Entry | Failure): void {
    const topicId = "name" in topic ? this.#context.api.findTopic(topic)?.topicId : topic.topicId;
    if (topicId === undefined) return this.reject(topic, unknownName);
    const id = { topicId, partition };
    const missing = this.#entries.length < elementsPerStep ? undefined : this.#absenceOf(id);
    if (missing !== undefined) return this.reject(topic, missing);
    if (!this.#seen.add(id)) return this.reject(topic, repeated);
    const entry = toEntry(id);
    if ("id" in entry) this.#slots.push(this.#entries.push(entry) - 1);
    else this.reject(topic, entry);
  }

  /** Adds a partition that fails without being part of the call. A denial replaces the failure. */
  reject(topic: TopicReference, failure: Failure): void {
    if (this.#lastChecked?.topic !== topic)
      this.#lastChecked = { topic, denial: topicDenial(this.#context, this.#operation, topic) };
    this.#slots.push(this.#lastChecked.denial ?? failure);
  }

  get hasRejections(): boolean {
    return this.#entries.length < this.#slots.length;
  }

  /**
   * Starts `call` synchronously. If it fails as a whole, every entry gets its error.
   * @returns a function that gives the next partition's result.
   */
  async run<Result>(call: (entries: readonly Entry[]) => Promise<readonly Result[]>): Promise<() => Result | Failed> {
    const running = call(this.#entries);
    let results: readonly Result[] | Failure;
    try {
      results = await running;
    } catch (error) {
      results = failureOf(error);
    }
    let next = 0;
    return () => {
      const slot = this.#slots[next++]!;
      if (typeof slot !== "number") return { kind: "failed", failure: slot };
      return "code" in results ? { kind: "failed", failure: results } : results[slot]!;
    };
  }

  /**
   * Returns the failure for a partition that does not exist. The broker handles a call in one step, so made-up
   * partitions must not make it large.
   */
  #absenceOf({ topicId, partition }: PartitionId): Failure | undefined {
    const topic = this.#context.api.findTopic({ topicId });
    if (topic === undefined) return unknownId;
    return partition >= 0 && partition < topic.partitionCount ? undefined : unknownPartition;
  }
}
