// When a log is due for compaction, how far, and which of its segments are merged.

import type { Offset, TopicConfig } from "@varve/model";
import { maxTimestampOf } from "@varve/record";
import { relativeOffsetMax } from "../layout/sparse-index.ts";
import { readLog } from "../segments/reading/read.ts";
import { maxTimestampOfClosed } from "../segments/reading/time-bounds.ts";
import type { ClosedSegment } from "../segments/state/segment.ts";
import type { LogState } from "../segments/state/state.ts";
import { lastWriteMs } from "../segments/syncing/write-times.ts";

/**
 * A segment below this size is merged with its neighbours even if unchanged. Rewriting it costs less than keeping
 * its files.
 */
const keptSegmentBytesMin = 1_048_576;

export function isCompacted(config: TopicConfig): boolean {
  return config["cleanup.policy"].includes("compact");
}

/** Whether the active segment holds records that should be compacted without waiting for an append. */
export function needsRoll(state: LogState, nowMs: number, highWatermark: Offset): boolean {
  const { active, config, cleaner } = state;
  if (active.bytes === 0 || isCatchingUp(state, highWatermark)) return false;
  if (cleaner.targetOffset > active.base) return true;
  const ageMsMax = Math.min(config["segment.ms"], config["max.compaction.lag.ms"]);
  return isCompacted(config) && (cleaner.advisedOffset > active.base || nowMs - active.openedMs > ageMsMax);
}

/**
 * Decides whether a log is due for compaction, and how far.
 * @param limit no new compaction goes beyond this offset.
 * @returns the offset to compact up to, within the committed closed segments and at most the last stable offset;
 * undefined if not due.
 */
export async function dueOffset(
  state: LogState,
  nowMs: number,
  highWatermark: Offset,
  limit: Offset = highWatermark,
): Promise<Offset | undefined> {
  const { cleaner, config } = state;
  const { cleanedOffset, targetOffset } = cleaner;
  const committed = state.closed.filter(({ end }) => end <= highWatermark);
  const stable = state.lastStableOffset(highWatermark);
  if (isCatchingUp(state, highWatermark)) return undefined;
  // A compaction that any replica has begun is finished whatever the policy, so replicas converge.
  if (targetOffset > cleanedOffset) {
    const reachable = Math.min(targetOffset, stable, committed.at(-1)?.end ?? state.segments[0]!.base) as Offset;
    return reachable > cleanedOffset ? reachable : undefined;
  }
  if (!isCompacted(config)) return undefined;
  const dirtyFrom = Math.max(cleanedOffset, state.logStart) as Offset;
  const lagMs = config["min.compaction.lag.ms"];
  let end = cleanedOffset;
  let dirtyBytes = 0;
  let totalBytes = 0;
  for (const segment of committed) {
    if (segment.end > dirtyFrom) {
      if (segment.end > Math.min(stable, limit)) break;
      if (lagMs > 0 && (await maxTimestampOfClosed(state, segment)) > nowMs - lagMs) break;
      // An estimate for the segment in which the last pass ended.
      dirtyBytes += segment.bytes * Math.min(1, (segment.end - dirtyFrom) / (segment.end - segment.base));
      end = segment.end;
    }
    totalBytes += segment.bytes;
  }
  const { expiry } = cleaner.checkpoint;
  if (expiry !== undefined && expiry.timeMs <= nowMs && expiry.offset < cleaner.cleanedByAll) return end;
  if (dirtyBytes === 0) return undefined;
  const isDue =
    cleaner.advisedOffset > dirtyFrom ||
    dirtyBytes >= totalBytes * config["min.cleanable.dirty.ratio"] ||
    (await exceedsMaxLag(state, dirtyFrom, end, nowMs));
  return isDue ? end : undefined;
}

/** Splits the segments that begin below `end` into runs that each fit into one segment. */
export async function groupSegments(state: LogState, end: number): Promise<readonly ClosedSegment[][]> {
  const { config } = state;
  // Retention goes by a segment's newest record and last write, so repeated merges must not keep old ones alive.
  const expires = config["cleanup.policy"].includes("delete") && config["retention.ms"] >= 0;
  const periodMs = Math.max(1, Math.min(config["retention.ms"], config["segment.ms"]));
  const groups: { segments: ClosedSegment[]; bytes: number; period: number }[] = [];
  for (const segment of state.closed.filter((closed) => closed.base < end && closed.end > state.logStart)) {
    const newestMs = expires
      ? Math.max(await maxTimestampOfClosed(state, segment), (await lastWriteMs(state, segment)) ?? 0)
      : 0;
    const period = Math.floor(newestMs / periodMs);
    const last = groups.at(-1);
    const fits = last?.period === period && last.bytes + segment.bytes <= config["segment.bytes"];
    if (fits && segment.end - last.segments[0]!.base <= relativeOffsetMax) {
      last.segments.push(segment);
      last.bytes += segment.bytes;
    } else groups.push({ segments: [segment], bytes: segment.bytes, period });
  }
  return groups.map(({ segments }) => segments);
}

/**
 * Whether to merge a run of segments even if its first is unchanged. Such a merge at least doubles a large
 * segment, so both a record's rewrites and the run's segments stay logarithmic.
 */
export function isWorthMerging([first, ...others]: readonly ClosedSegment[]): boolean {
  const otherBytes = others.reduce((sum, { bytes }) => sum + bytes, 0);
  return others.length > 0 && first!.bytes <= Math.max(keptSegmentBytesMin, otherBytes);
}

/**
 * Whether this replica is still fetching offsets that other replicas have already compacted. If so, it postpones
 * compaction, and compacts those offsets once when it has them all.
 */
function isCatchingUp({ cleaner }: LogState, highWatermark: Offset): boolean {
  return (cleaner.replicas?.targetOffset ?? 0) > highWatermark;
}

async function exceedsMaxLag(state: LogState, from: Offset, below: Offset, nowMs: number): Promise<boolean> {
  const deadlineMs = nowMs - state.config["max.compaction.lag.ms"];
  if (deadlineMs < 0) return false;
  const read = await readLog(state, from, 1, below);
  return read.kind === "batches" && read.byteLength > 0 && maxTimestampOf(read.chunks[0]!, 0) < deadlineMs;
}
