// Decides whether a dead letter of an ordered queue follows its key to another partition, after its topic has grown.

import { type Growth, queueHeaders, workerHeaders } from "@varve/model";
import { growthsPassed, partitionForKey } from "@varve/record";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { describeTopics } from "../../connection/routing/partition-ranges.ts";
import { textOf } from "../../log/job-records/job-fields.ts";
import type { DeadLetterOwner } from "./dead-letter-owner.ts";
import { originOf } from "./dead-letters.ts";

/**
 * Returns a test of whether a letter's copy must be placed by its key. In the partition where the job failed, it
 * could run beside the key's later jobs.
 */
export async function movedLetters(
  context: ClientContext,
  { groupId, isOrdered, sources }: DeadLetterOwner,
  signal: AbortSignal | undefined,
): Promise<(letter: ConsumerRecord) => boolean> {
  const names = sources.map(({ topic }) => topic);
  const topics = isOrdered ? await describeTopics(context, names, "skip", signal) : [];
  const growthsByTopic = new Map<string, readonly Growth[]>(topics.map(({ name, growths = [] }) => [name, growths]));
  return (letter) => {
    const topic = originOf(letter, "topic")!;
    const growths = growthsByTopic.get(topic) ?? [];
    if (growths.length === 0 || letter.key === null) return false;
    // A job's handle and its flow look for the copy in the job's partition, and a queue object uses only one.
    if (textOf(letter, queueHeaders.origin) !== undefined) return false;
    if (topic === groupId && textOf(letter, workerHeaders.name) !== undefined) return false;
    const partition = Number(originOf(letter, "partition"));
    const next = growths[growthsPassed(growths, partition, Number(originOf(letter, "offset")))];
    return next !== undefined && partitionForKey(letter.key, next.points.length) === partition;
  };
}
