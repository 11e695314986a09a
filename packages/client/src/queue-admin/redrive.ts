// Copies a queue's dead letters back to where they came from. Progress is committed after the
// copies are stored, so an interrupted redrive may repeat a job but never loses one.

import { ClusterError, isQueueHeader, type TopicId } from "@varve/model";
import { decompressedBytesMax, redriveHeaders } from "@varve/record";
import type { ClientContext } from "../client-context.ts";
import type { ConsumerRecord } from "../consumer/consumer-record.ts";
import { keyOf } from "../group-admin/partition-ranges.ts";
import type { CallOptions } from "../options/call-options.ts";
import { Producer } from "../producer/producer.ts";
import type { ProducerRecord } from "../producer/producer-record.ts";
import { DeadLetters, originOf } from "./dead-letters.ts";
import type { QueueDetails } from "./describe.ts";

export interface RedriveOptions extends CallOptions {
  /** Stops after this many jobs. The next redrive continues there. Default: no limit. */
  readonly limit?: number | undefined;
  /** Only counts. */
  readonly dryRun?: boolean | undefined;
  /**
   * Passes over dead letters from topics that the queue no longer reads, which otherwise stop the
   * redrive. They stay in the dead-letter topic, but no later redrive sees them.
   */
  readonly skipOrphans?: boolean | undefined;
}

export interface RedriveResult {
  readonly deadLetterTopic: string;
  /** Jobs that were put back, or with `dryRun` would be. */
  readonly redriven: number;
  /** Records of other groups in the same topic. */
  readonly skipped: number;
  /** Passed over because of `skipOrphans`. */
  readonly orphans: number;
  /** `limit` stopped the redrive before the end. */
  readonly more: boolean;
}

export async function redrive(
  context: ClientContext,
  queue: QueueDetails,
  options: RedriveOptions,
): Promise<RedriveResult> {
  const { limit = Number.POSITIVE_INFINITY, dryRun = false, skipOrphans = false, signal } = options;
  const { groupId } = queue;
  // Headers are not proof of origin, so they must not direct the caller's writes to any other topic.
  const topics = new Map(queue.partitions.map(({ topic, topicId }) => [topic, topicId]));
  const partitions = new Set(queue.partitions.map(keyOf));
  const letters = await DeadLetters.open(context, queue, signal);
  // A job may have fitted its topic only compressed, or only without the headers that a redrive adds.
  const producer = new Producer(
    context,
    { compression: "gzip", stopOnError: true },
    () => {},
    undefined,
    decompressedBytesMax,
  );
  const result = { deadLetterTopic: letters.topic, redriven: 0, skipped: 0, orphans: 0, more: false };

  /** @returns the first record that is left for a later redrive. */
  async function copy(records: readonly ConsumerRecord[]): Promise<ConsumerRecord | undefined> {
    for (const letter of records) {
      const topic = originOf(letter, "topic") ?? "";
      if (originOf(letter, "group") !== groupId) result.skipped += 1;
      else if (result.redriven === limit || !(topics.has(topic) || skipOrphans)) return letter;
      else if (!topics.has(topic)) result.orphans += 1;
      else {
        result.redriven += 1;
        const partition = Number(originOf(letter, "partition"));
        const job = {
          ...jobOf(letter, topics.get(topic)!, groupId),
          partition: partitions.has(keyOf({ topic, partition })) ? partition : undefined,
        };
        if (!dryRun && !producer.post(topic, job)) await producer.ready({ signal });
      }
    }
    return undefined;
  }

  try {
    for await (const batch of letters.consumer.batches()) {
      const left = await copy(batch.records);
      if (!dryRun) {
        await producer.flush({ signal });
        await letters.commit(batch.partition, left?.offset ?? batch.nextOffset, signal);
      }
      if (left === undefined) continue;
      if (result.redriven === limit) return { ...result, more: true };
      throw orphanError(groupId, left);
    }
    return result;
  } finally {
    letters.consumer.close();
    await producer.close({ signal: AbortSignal.abort() }).catch(() => {});
  }
}

/** A new job, due at once, that the topic's other queues, groups and pipelines skip. */
function jobOf({ key, value, headers }: ConsumerRecord, topicId: TopicId, groupId: string): ProducerRecord {
  const kept = headers
    .filter((header) => !isQueueHeader(header.key))
    .map((header) => [header.key, header.value] as const);
  return { key, value, headers: [...kept, ...redriveHeaders({ key, value }, topicId, groupId)] };
}

function orphanError(groupId: string, letter: ConsumerRecord): ClusterError {
  const origin = JSON.stringify((originOf(letter, "topic") ?? "").slice(0, 255));
  const problem = `offset ${letter.offset} of ${keyOf(letter)} came from topic ${origin}, which queue ${groupId} does not read or you may not see`;
  return new ClusterError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `${problem}; skipOrphans (--skip-orphans) passes over such dead letters`,
  );
}
