// Decides which new topics and produced batches may use the reserve of a nearly full disk.

import type { WriteClass } from "@varve/log";
import { type Compression, deadLetterHeaderPrefix, failureOf, internalTopicNames } from "@varve/model";
import { attributesOf, codecOf, readRecords } from "@varve/record";

/** A worker creates `dlq.GROUP` before it takes its first job. */
export function classOfNewTopic(name: string): WriteClass {
  if (internalTopicNames.includes(name)) return "state";
  return name.startsWith("dlq.") ? "overflow" : "user";
}

/**
 * Queues and the SDK's `run` write dead letters uncompressed, with their origin in headers.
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
