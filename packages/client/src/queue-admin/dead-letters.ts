// Reads the dead letters that a queue has not redriven yet, and stores how far a redrive has come.

import {
  ClusterError,
  deadLetterHeaderPrefix,
  groupIdLengthMax,
  type Offset,
  redriveProgressSuffix,
  type TopicId,
} from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { Consumer } from "../consumer/consumer.ts";
import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import { describeTopics } from "../group-admin/partition-ranges.ts";
import { fetchOffsets } from "../group-admin/queries.ts";
import { deadLetterTopicKey, type QueueDetails } from "./describe.ts";

/** A header that the broker added to a dead letter. */
export function originOf(
  letter: ConsumerRecord,
  field: "topic" | "partition" | "group" | "attempts" | "error",
): string | undefined {
  return letter.header(deadLetterHeaderPrefix + field);
}

export class DeadLetters {
  readonly topic: string;
  /** Ends where the topic ended when it started. Includes the dead letters of other groups. */
  readonly consumer: Consumer;
  readonly #context: ClientContext;
  readonly #topicId: TopicId;
  readonly #progressGroup: string;

  /** The caller closes `consumer`. @throws {ClusterError} INVALID_CONFIG if the queue has no dead-letter topic. */
  static async open(
    context: ClientContext,
    { groupId, config }: QueueDetails,
    signal: AbortSignal | undefined,
  ): Promise<DeadLetters> {
    const topic = config[deadLetterTopicKey];
    if (!topic)
      throw new ClusterError(
        "INVALID_CONFIG",
        `queue ${groupId} has no dead-letter topic; ${deadLetterTopicKey} sets one`,
      );
    const progressGroup = groupId + redriveProgressSuffix;
    if (progressGroup.length > groupIdLengthMax) {
      throw new ClusterError(
        "INVALID_GROUP_ID",
        `a redrive needs a group id of at most ${groupIdLengthMax - redriveProgressSuffix.length} characters`,
      );
    }
    const { topicId, partitions } = (await describeTopics(context, [topic], "throw", signal))[0]!;
    const committed = (await fetchOffsets(context, progressGroup, signal)).filter((each) => each.topic === topic);
    const starts = new Map(committed.map(({ partition, offset }) => [partition, { offset }]));
    const assignments = partitions.map(({ partition }) => ({
      topic,
      partition,
      from: starts.get(partition) ?? ("earliest" as const),
    }));
    const consumer = new Consumer(context, assignments, { until: "end", onOutOfRange: "earliest", signal }, () => {});
    return new DeadLetters(context, topic, topicId, progressGroup, consumer);
  }

  private constructor(
    context: ClientContext,
    topic: string,
    topicId: TopicId,
    progressGroup: string,
    consumer: Consumer,
  ) {
    this.topic = topic;
    this.consumer = consumer;
    this.#context = context;
    this.#topicId = topicId;
    this.#progressGroup = progressGroup;
  }

  /** Later readers start at `offset`. */
  async commit(partition: number, offset: Offset, signal: AbortSignal | undefined): Promise<void> {
    const groupId = this.#progressGroup;
    const offsets = [{ id: { topicId: this.#topicId, partition }, offset, leaderEpoch: undefined, metadata: "" }];
    await this.#context.coordinators.call(
      groupId,
      `committing the progress of ${groupId}`,
      (groups, within) => groups.commitOffsets({ groupId, member: undefined, offsets }, within),
      { signal },
    );
  }
}
