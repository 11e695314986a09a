// What opening a compacted log adds: finish an interrupted merge, and keep journal redo out of
// rewritten segments.

import { lastOffsetOf } from "@varve/record";
import { segmentPath } from "../../layout/names.ts";
import type { Trusted } from "../../layout/position.ts";
import { scanBatches } from "../scanning/scan.ts";
import type { CleanerCheckpoint } from "../state/cleaner-state.ts";
import type { SegmentContext } from "../state/context.ts";
import type { FoundSegment } from "../state/segment.ts";
import { deleteSegment } from "../writing/truncate.ts";

/**
 * Finishes a merge of segments by compaction that a crash has interrupted, by deleting the segments that the
 * merged one replaces. The checkpoint only says where to look: the merge took place if the first segment reaches
 * into the second.
 * @returns the remaining segments.
 */
export async function finishMerge(
  context: SegmentContext,
  directory: string,
  segments: readonly FoundSegment[],
  { merge }: CleanerCheckpoint,
): Promise<readonly FoundSegment[]> {
  if (merge === undefined) return segments;
  const [first, ...others] = segments.filter(({ base }) => base >= merge.base && base < merge.end);
  if (first?.base !== merge.base || others.length === 0) return segments;
  const path = segmentPath(directory, first.base, "log");
  const { kind, readError } = await scanBatches(
    context,
    path,
    { bytes: 0, offset: first.base },
    first.bytes,
    (bytes, at) => (lastOffsetOf(bytes, at) >= others[0]!.base ? "stop-before" : "continue"),
  );
  if (readError !== undefined) throw readError;
  if (kind !== "stopped") return segments;
  // After a process crash the rename may be in the page cache only.
  await context.ports.disk.syncDirectory(directory);
  for (const { base } of others) await deleteSegment({ context, directory }, base);
  return segments.filter((segment) => !others.includes(segment));
}

/**
 * If the known-intact part of a log ends exactly where the segments that compaction may have rewritten end,
 * returns that point as the start of the next segment. The offset is the same, but a byte position in a rewritten
 * segment may no longer be valid.
 */
export function outsideSealed(trusted: Trusted, { sealedOffset }: CleanerCheckpoint): Trusted {
  if (trusted.kind === "all" || sealedOffset === 0) return trusted;
  const { offset } = trusted.kind === "position" ? trusted.position : trusted;
  return offset === sealedOffset ? { kind: "position", position: { offset, segmentBase: offset, bytes: 0 } } : trusted;
}
