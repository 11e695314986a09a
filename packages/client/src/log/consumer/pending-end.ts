// Waits for the end offset of a partition that is below min ISR, while the consumer reads what is committed.

import type { Offset } from "@varve/model";
import { isPendingEndError, type Located, type PlacedPartition } from "./locator.ts";
import type { PartitionPosition } from "./position.ts";

/**
 * Looks up a partition's end until its leader knows it.
 * @param positions all partitions that the consumer reads. The list may change during the wait.
 * @returns undefined if the consumer no longer reads the partition.
 * @throws {ClusterError} OFFSET_NOT_AVAILABLE after `requestTimeoutMs`, but only once the application has consumed
 * all that can be read. Also the errors of `locate`.
 */
export async function awaitEnd(
  position: PartitionPosition,
  positions: readonly PartitionPosition[],
  locate: (partition: PlacedPartition) => Promise<readonly Located[]>,
): Promise<Offset | undefined> {
  const { topic, partition } = position;
  while (positions.includes(position)) {
    try {
      const [end] = await locate({ topic, partition, place: "latest", ifEndPending: "fail" });
      if (positions.includes(position)) return end!.offset;
    } catch (error) {
      if (!isPendingEndError(error) || (positions.includes(position) && positions.every(isDrained))) throw error;
    }
  }
  return undefined;
}

function isDrained({ bufferedBytes, isAtEnd, fetchFrom, readableEnd }: PartitionPosition): boolean {
  return bufferedBytes === 0 && (isAtEnd || fetchFrom >= (readableEnd ?? 0));
}
