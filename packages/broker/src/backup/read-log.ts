// Serves a backup's view of the logs that this broker leads: their extents, and their batches as they are stored.

import type { BatchQuery, LogExtent, Outcome } from "@varve/api";
import { ClusterError, type Offset, type PartitionId } from "@varve/model";
import { joinAndRelease, releaseAll } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { unknownEndFailure } from "../local-logs/unknown-end.ts";
import { corruptionFailure, unreadable } from "../local-logs/unreadable.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";

const readBytesMax = 4_194_304;

export async function describeExtents(
  context: BrokerContext,
  ids: readonly PartitionId[],
  signal: AbortSignal,
): Promise<Outcome<LogExtent>[]> {
  const barrierFailure = await awaitCurrentMetadata(context, signal);
  return ids.map((id) => {
    const led = context.partitions.led(id, undefined);
    if (led.kind === "failed") return led;
    const { highWatermark: endOffset, leaderEpoch } = led.leadership;
    const failure = barrierFailure ?? unknownEndFailure(led.partition, led.leadership);
    if (failure !== undefined) return { kind: "failed", failure };
    return { kind: "ok", value: { startOffset: led.partition.history.logStart, endOffset, leaderEpoch } };
  });
}

export async function readBatches(context: BrokerContext, query: BatchQuery): Promise<Uint8Array> {
  const { id, leaderEpoch, fromOffset } = query;
  const led = context.partitions.led(id, leaderEpoch);
  if (led.kind === "failed") throw new ClusterError(led.failure.code, led.failure.message);
  const { partition, leadership } = led;
  const where = `${partition.topicName}-${id.partition}`;
  const below = Math.min(query.belowOffset, leadership.highWatermark) as Offset;
  const bytesMax = Math.max(1, Math.min(query.bytesMax, readBytesMax));
  if (fromOffset >= below) return new Uint8Array(0);
  const memory = query.mayMap ? "mapped" : "pooled";
  const result = await Promise.resolve(partition.history.read(fromOffset, bytesMax, below, memory)).catch(unreadable);
  if ("code" in result) throw new ClusterError(result.code, `${where}: ${result.message}`);
  if (result.kind === "out-of-range")
    throw new ClusterError("OFFSET_OUT_OF_RANGE", `${where} no longer has offset ${fromOffset}`);
  if (result.kind === "damaged") {
    const { code, message } = corruptionFailure(context, id, result);
    throw new ClusterError(code, `${where}: ${message}`);
  }
  // A deposed leader may have been truncated during the read.
  const after = partition.led(leaderEpoch);
  if (after.kind === "failed") {
    releaseAll(result.chunks);
    throw new ClusterError(after.failure.code, after.failure.message);
  }
  // A mapped read has one chunk, so nothing copies from a mapping.
  return result.chunks.length === 1 ? result.chunks[0]! : joinAndRelease(result.chunks);
}
