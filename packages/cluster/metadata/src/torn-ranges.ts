// The offsets at which a mirror's copy of a topic with state must not end, as stored in the mirror's notes.

import { type Offset, type PartitionId, partitionKey } from "@varve/model";
import type { MetadataImage } from "./image.ts";
import { settingsOf } from "./settings.ts";

/**
 * A range of a mirrored, compacted partition in which the copy must not end. The source has compacted records
 * after `startOffset` away, in favour of versions below `endOffset`. A copy that ends between the two has old
 * values for some keys and new values for others, which is a state that the source never had.
 */
export interface TornRange {
  readonly startOffset: Offset;
  readonly endOffset: Offset;
}

export const tornRangePrefix = "torn ";

export function tornRangeOf(image: MetadataImage, id: PartitionId): TornRange | undefined {
  const mirrorName = image.topics.get(id.topicId)?.config["mirror.name"] ?? "";
  const text = settingsOf(image, "mirror-notes", mirrorName).get(tornRangePrefix + partitionKey(id));
  if (text === undefined) return undefined;
  const [startOffset, endOffset] = text.split(" ").map(Number) as [Offset, Offset];
  return { startOffset, endOffset };
}

/**
 * Returns the metadata key and value under which a mirror stores a partition's {@link TornRange}, the offsets at
 * which its copy must not end. An empty range gives no value, which removes the key.
 */
export function tornRangeNote(id: PartitionId, { startOffset, endOffset }: TornRange): [string, string | undefined] {
  return [tornRangePrefix + partitionKey(id), startOffset < endOffset ? `${startOffset} ${endOffset}` : undefined];
}
