// Decides a tiered partition's log start offset and local log start. Both are ends of remote segments,
// so local retention deletes nothing that is not uploaded, and a new replica finds the producer state it needs.

import { localRetentionOf, type Offset, type TopicConfig } from "@varve/model";
import { bytesOf, indexAfter, liveSegments, type Manifest } from "./manifest.ts";

export interface RetentionInput {
  readonly manifest: Manifest;
  readonly config: TopicConfig;
  readonly nowMs: number;
  /** The size of the local records that are not uploaded yet. */
  readonly tailBytes: number;
}

/**
 * The log start offset under `retention.ms` and `retention.bytes`.
 * @param keep the first offsets that each limit must not delete.
 */
export function retentionStart(
  { manifest, config, nowMs, tailBytes }: RetentionInput,
  keep: { readonly byAge: number; readonly bySize: number },
): Offset {
  let start = manifest.startOffset;
  if (!config["cleanup.policy"].includes("delete")) return start;
  const { "retention.ms": msMax, "retention.bytes": bytesMax } = config;
  const segments = liveSegments(manifest);
  let leftBytes = bytesOf(segments) + tailBytes;
  for (const segment of segments) {
    const { endOffset, maxTimestampMs, writtenMs = segment.uploadedAtMs } = segment;
    leftBytes -= segment.bytes;
    const timeMs = Math.max(maxTimestampMs, writtenMs);
    const isTooOld = msMax >= 0 && nowMs - timeMs > msMax && endOffset <= keep.byAge;
    const isTooLarge = bytesMax >= 0 && leftBytes >= bytesMax && endOffset <= keep.bySize;
    if (!isTooOld && !isTooLarge) break;
    start = endOffset;
  }
  return start;
}

/** The local log start under `local.retention.*`, at most `highWatermark`. */
export function localRetentionStart(
  { manifest, config, nowMs, tailBytes }: RetentionInput,
  localStart: Offset,
  highWatermark: Offset,
): Offset {
  const limits = localRetentionOf(config);
  let start =
    manifest.startOffset <= highWatermark ? (Math.max(localStart, manifest.startOffset) as Offset) : localStart;
  const segments = manifest.segments.slice(indexAfter(manifest, start));
  let leftBytes = bytesOf(segments) + tailBytes;
  for (const { endOffset, bytes, maxTimestampMs, uploadedAtMs } of segments) {
    leftBytes -= bytes;
    // A timestamp in the future must not fill the disk.
    const timeMs = maxTimestampMs < 0 ? uploadedAtMs : Math.min(maxTimestampMs, uploadedAtMs);
    if (endOffset > highWatermark || (nowMs - timeMs <= limits.ms && leftBytes < limits.bytes)) break;
    start = endOffset;
  }
  return start;
}
