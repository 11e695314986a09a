// Reads which records of a partition the simulated bucket holds, without the brokers' help.

import type { PartitionId } from "@varve/model";
import { baseOffsetOf, batchSize, lastOffsetOf } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import type { SimObjectStore } from "@varve/sim";
import { decodeManifest } from "@varve/tiered";

/** Whether the bucket has every record in [from, below) that has not expired there. */
export type BucketHolds = (id: PartitionId, from: number, below: number) => boolean;

export function bucketHolds({ objects }: SimObjectStore): BucketHolds {
  return ({ topicId, partition }, from, below) => {
    const ranges: (readonly [number, number])[] = [];
    for (const [key, { bytes, isCorrupt }] of objects) {
      if (isCorrupt) continue;
      if (key.includes(`/${topicId}/manifests/${partition}/`))
        ranges.push([0, decodeManifest(key, bytes, nodeCompression).startOffset]);
      else if (key.includes(`/${topicId}/segments/${partition}/`) && key.endsWith(".log"))
        for (let at = 0; at < bytes.length; at += batchSize(bytes, at))
          ranges.push([baseOffsetOf(bytes, at), lastOffsetOf(bytes, at) + 1]);
    }
    let covered = from;
    for (const [start, end] of ranges.sort(([one], [other]) => one - other))
      if (start <= covered) covered = Math.max(covered, end);
    return covered >= below;
  };
}
