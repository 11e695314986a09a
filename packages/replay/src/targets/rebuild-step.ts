// Builds the batches that a checkpoint has reduced again from the source, and checks them against their checksums.

import { hasCode } from "@varve/model";
import { BatchBuilder, baseSequenceOf, crcOf, encodedContentAt } from "@varve/record";
import type { Context } from "../context.ts";
import { EncodedRecords } from "../encoded-records.ts";
import { ReplayError } from "../error.ts";
import { offsetCount, type TopicRange, withoutExpired } from "../range.ts";
import { readRange } from "../reader.ts";
import { restartAdvice } from "../source-loss.ts";
import { isReduced } from "./batch-origins.ts";
import type { Step } from "./target.ts";
import { isCompacted, readConfigIfAllowed } from "./topic.ts";
import { batchBytes } from "./topic-sink.ts";
import type { BatchOrigin, TopicState } from "./topic-state.ts";

/** A batch that a checkpoint has reduced to its first record, with its position in the step. */
interface ReducedBatch extends BatchOrigin {
  readonly at: number;
  readonly partition: number;
  readonly builder: BatchBuilder;
}

/**
 * Completes a step's reduced batches. Those whose records have been deleted or compacted stay reduced.
 * @throws {ReplayError} "stale" if the source has other records at a batch's offsets.
 */
export async function rebuildStep(
  context: Context,
  range: TopicRange,
  step: Step<TopicState>,
): Promise<Step<TopicState>> {
  const { origins = [], ...state } = step.state;
  const chunks = [...step.chunks];
  const limits = { bytesTarget: batchBytes, bytesMax: Number.MAX_SAFE_INTEGER };
  const newBuilder = () => new BatchBuilder(limits, context.varve.raw.ports.compression);
  const reduced: ReducedBatch[] = origins.flatMap((origin, at) =>
    isReduced(chunks[at]!, origin) ? { ...origin, at, partition: state.pending[at]!, builder: newBuilder() } : [],
  );
  const byPartition = Map.groupBy(reduced, ({ partition }) => partition);
  const partitions = Array.from(byPartition, ([partition, batches]) => ({
    partition,
    from: batches[0]!.from,
    until: batches.at(-1)!.until,
  }));
  const retained = await withoutExpired(context, { ...range, partitions }, true);
  const starts = new Map(retained.partitions.map(({ partition, from }) => [partition, from]));
  try {
    await readInto(context, retained, byPartition);
  } catch (error) {
    if (!hasCode(error, "OFFSET_OUT_OF_RANGE")) throw error;
    // Retention may have overtaken the read.
    const left = await withoutExpired(context, retained, true);
    if (offsetCount(left.partitions) === offsetCount(retained.partitions)) throw error;
    return rebuildStep(context, range, step);
  }
  const isSourceCompacted =
    reduced.some(({ builder, count }) => builder.recordCount < count) &&
    isCompacted(await readConfigIfAllowed(context, range.topic));
  for (const { at, partition, builder, from, until, count, crc } of reduced) {
    const isShort = builder.recordCount < count;
    if (isShort && (isSourceCompacted || from < starts.get(partition)!)) continue;
    const producer = { id: state.producerId, epoch: state.producerEpoch, baseSequence: baseSequenceOf(chunks[at]!, 0) };
    if (!isShort) chunks[at] = builder.finish({ producer });
    if (!isShort && crcOf(chunks[at]!, 0) === crc) continue;
    const problem = `offsets ${from} to ${until - 1} of ${range.topic}-${partition} no longer hold the records that this replay read, as after an unclean leader election`;
    throw new ReplayError("stale", `${problem}, and the target may hold those. ${restartAdvice}`);
  }
  const isComplete = !chunks.some((chunk, at) => isReduced(chunk, origins[at]));
  return isComplete ? { state, chunks } : { state: step.state, chunks, needsSource: true };
}

/** Appends each record of a range to the builder of the batch whose offsets include it. */
async function readInto(
  context: Context,
  range: TopicRange,
  byPartition: ReadonlyMap<number, readonly ReducedBatch[]>,
): Promise<void> {
  const next = new Map(range.partitions.map(({ partition, from }) => [partition, from]));
  for await (const { partition, records, nextOffset } of readRange(context, range)) {
    const [batches, from] = [byPartition.get(partition)!, next.get(partition)!];
    const encoded = new EncodedRecords(context.varve, records.bytes, Number.POSITIVE_INFINITY);
    const { reader } = encoded;
    while (encoded.next() && reader.offset < nextOffset) {
      const { offset, timestamp, window, recordAt } = reader;
      if (offset < from) continue;
      const batch = batches.find((each) => each.from <= offset && offset < each.until);
      batch?.builder.appendEncoded(timestamp, encodedContentAt(window, recordAt));
    }
    next.set(partition, nextOffset);
  }
}
