// Chooses the first leader epoch of a promoted or restored topic.

import type { MetadataImage } from "@varve/metadata";
import { catalogTopicName, epochMargin, successorEpochMin } from "@varve/model";

/**
 * The first leader epoch of a topic that is promoted from a mirror or restored lies a random number of blocks of
 * `epochMargin` epochs ahead, below this many. That leaves epochs for about 1,000 promotions.
 */
const skippedSpansMax = 200;

/**
 * Chooses the first leader epoch of a topic that is promoted from a mirror or restored, pseudo-randomly among a
 * million. Two standbys or restores of one cluster write different records at the same offsets, and a reader's
 * saved position must be able to tell them apart.
 * @param highest the topic's highest leader epoch so far.
 */
export function successorEpoch(image: MetadataImage, topicName: string, highest: number): number {
  // No client has ids of the catalog's records, and the registry skips a schema id for each of its epochs.
  if (topicName === catalogTopicName) return highest + epochMargin;
  const draw = drawOf(image);
  const firstSpan = Math.ceil(
    (highest + (highest < successorEpochMin ? successorEpochMin : epochMargin)) / epochMargin,
  );
  // A replay takes a new span for a promotion, so the second half of this one is left to elections.
  const withinSpan = Math.floor(draw / skippedSpansMax) % (epochMargin / 2);
  return (firstSpan + (draw % skippedSpansMax)) * epochMargin + withinSpan;
}

/** An FNV-1a hash of the brokers' incarnations, which are random even if two clusters have one `cluster.id`. */
function drawOf({ clusterId, brokers }: MetadataImage): number {
  const text = [clusterId, ...Array.from(brokers.values(), ({ incarnation }) => incarnation)].join();
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
