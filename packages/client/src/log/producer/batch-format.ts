// The acks and the codec of a batch, which follow from those of its records.

import type { Acks } from "@varve/api";
import type { Codec } from "@varve/model";

/** How a batch is encoded and acknowledged, or what a record asks of its batch. */
export interface BatchFormat {
  readonly acks: Acks;
  readonly codec: Codec;
}

/** The values of `acks`, weakest first. */
export const acksLevels: readonly Acks[] = ["none", "leader", "all"];

/**
 * Returns the format of a batch after a record has joined it: the stronger acks, and the first codec that a record
 * asked for. A batch for each change of options would cost a round trip for every few records.
 */
export function joinedFormat(batch: BatchFormat, record: BatchFormat): BatchFormat {
  const acks = acksLevels.indexOf(record.acks) > acksLevels.indexOf(batch.acks) ? record.acks : batch.acks;
  const codec = batch.codec === "none" ? record.codec : batch.codec;
  return acks === batch.acks && codec === batch.codec ? batch : { acks, codec };
}
