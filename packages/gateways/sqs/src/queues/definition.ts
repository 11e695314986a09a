// A queue as the catalog stores it, and the topic and share group that follow from it.
// Format: docs/formats/sqs.md.

import type { CatalogTable } from "@varve/api";
import type { GroupSettings, Named, NamedRegistry, NewTopic } from "@varve/gateway";
import { sqsDeduplicationMs, sqsQueuesMax, sqsRecordBytesMax } from "../limits.ts";
import { type QueueAttributes, redrivePolicyOf } from "./attributes.ts";

export interface QueueDefinition {
  readonly attributes: QueueAttributes;
  readonly tags: Readonly<Record<string, string>>;
  /**
   * The dead-letter topic of the latest `RedrivePolicy`. It outlasts the policy, or the group would drop the
   * letters that are under way.
   */
  readonly deadLetterTopic?: string | undefined;
  /** Whether the topic existed before the queue, so that its retention is not the queue's. */
  readonly isAdopted: boolean;
}

export type Queue = Named<QueueDefinition>;
export type QueueRegistry = NamedRegistry<QueueDefinition>;

export const queuesTable: CatalogTable = {
  name: "sqs.queues",
  shardBy: "table",
  // A queue takes three keys.
  entriesMax: 3 * sqsQueuesMax,
  bytesMax: 134_217_728,
};

/**
 * How long a queue remembers job ids. A repeated write can start until its deduplication id expires, and then take
 * a while to arrive.
 */
const jobIdWindowMs = sqsDeduplicationMs + 120_000;

export const retentionMsOf = ({ attributes }: QueueDefinition): number =>
  Number(attributes.MessageRetentionPeriod) * 1_000;

export function topicConfigOf(definition: QueueDefinition): NewTopic["config"] {
  return { "max.message.bytes": sqsRecordBytesMax, "retention.ms": retentionMsOf(definition) };
}

export function groupSettingsOf({ attributes, deadLetterTopic, isAdopted }: QueueDefinition): GroupSettings {
  const redrive = redrivePolicyOf(attributes);
  return {
    "share.order": attributes.FifoQueue === "true" ? "key" : "none",
    "share.deduplication.window.ms": String(jobIdWindowMs),
    "share.retention.strict": String(!isAdopted),
    ...(redrive !== undefined && { "share.delivery.count.limit": String(redrive.maxReceiveCount) }),
    ...(deadLetterTopic !== undefined && { "errors.deadletterqueue.topic.name": deadLetterTopic }),
  };
}
