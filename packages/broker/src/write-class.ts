// Decides which new topics and produced batches may use the reserve of a nearly full disk.

import type { WriteClass } from "@varve/log";
import { type Compression, deadLetterHeaderPrefix, failureOf, internalTopicNames } from "@varve/model";
import { attributesOf, codecOf, readRecords } from "@varve/record";

/**
 * Decides whether a new topic may use the reserve of a nearly full disk. Internal topics may, and so may
 * `dlq.GROUP`, which a worker creates before it takes its first job.
 */
export function classOfNewTopic(name: string): WriteClass {
  if (internalTopicNames.includes(name)) return "state";
  return name.startsWith("dlq.") ? "overflow" : "user";
}

/**
 * Decides whether a produced batch may use the reserve of a nearly full disk, as dead letters may. Queues and the
 * SDK's `run` write those uncompressed, with their origin in headers.
 * @param batch has passed `checkProducedBatch`.
 */
export function classOfBatch(batch: Uint8Array, compression: Compression): WriteClass {
  if (codecOf(attributesOf(batch, 0)) !== "none") return "user";
  try {
    const [first] = readRecords(batch, 0, compression);
    return first?.headers.some(({ key }) => key.startsWith(deadLetterHeaderPrefix)) ? "overflow" : "user";
  } catch (error) {
    failureOf(error);
    return "user";
  }
}
