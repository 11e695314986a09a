// The error for requests that need a partition's end offset while its new leader withholds it (KIP-207).

import { type Failure, pendingEndFailure } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";

/** Returns why the leader withholds the end offset, or undefined if it does not. */
export function unknownEndFailure({ topicName, id }: Partition, leadership: Leadership): Failure | undefined {
  const { pendingEnd } = leadership;
  return pendingEnd === undefined ? leadership.endUnknown : pendingEndFailure(topicName, id.partition, pendingEnd);
}
