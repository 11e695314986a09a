// Tells apart the producer state that a promoted mirror inherited from its source, whose producer ids
// may equal those of unrelated local producers. See docs/formats/segment.md, "Inherited producers".

import { isTransactionalProducerId } from "@varve/model";
import { none, type Producer } from "./producer.ts";

/**
 * The leader epoch and offset at which a mirror topic was promoted to a writable one. Earlier batches came from
 * the source cluster.
 */
export interface Promotion {
  readonly epoch: number;
  readonly startOffset: number;
}

/**
 * Whether a coordinator of this cluster wrote the producer's last marker. The markers with which a promotion
 * aborts the source's transactions come from no coordinator.
 */
export function hasLocalMarker(producer: Producer, promotion: Promotion): boolean {
  return (
    isTransactionalProducerId(producer.id) &&
    producer.coordinatorEpoch !== none &&
    producer.markerLeaderEpoch >= promotion.epoch
  );
}

/**
 * Whether all of a producer's state came from a mirror's source cluster, so that a local producer may take over
 * the id.
 */
export function isOnlyInherited(producer: Producer, promotion: Promotion): boolean {
  return (
    (producer.lastOffsets.at(-1) ?? none) < promotion.startOffset &&
    producer.transactionStart === none &&
    !hasLocalMarker(producer, promotion)
  );
}

/**
 * Whether a batch that repeats the sequence numbers of the producer's remembered batch at `index` is a retry of
 * it. In a former mirror topic, it may instead come from a local producer with the same id as one of the source
 * cluster.
 * @param timestampMs its max timestamp; undefined if the log stores its own timestamps.
 */
export function isSameBatch(
  { lastOffsets, lastSequences, offsetDeltas, timestampsMs }: Producer,
  index: number,
  timestampMs: number | undefined,
  { startOffset }: Promotion,
): boolean {
  if (lastOffsets[index]! >= startOffset) return true;
  const isTakenOver = lastOffsets.some((offset, at) => offset >= startOffset && lastSequences[at] === offsetDeltas[at]);
  return !isTakenOver && timestampsMs[index] === timestampMs;
}
