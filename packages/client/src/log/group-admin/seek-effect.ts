// Counts the records that a seek repeats or skips, and rejects the seeks that would do so by accident.

import { ClusterError, finishedOffsets, notePrefix } from "@varve/model";
import { byPartition, keyOf, type PartitionRange } from "../../connection/routing/partition-ranges.ts";
import type { SeekOffset } from "./seek-target.ts";

export interface SeekEffect {
  /** The number of offsets that the group has finished, also ahead of its commit, and will read again. */
  readonly rereads: number;
  /** The number of offsets that the group has not finished, and will now never read. */
  readonly skips: number;
}

type Commit = Pick<SeekOffset, "offset" | "metadata">;
type Move = PartitionRange & SeekOffset & SeekEffect;

export function seekEffect(
  { start, end, recordsEnd = end }: PartitionRange,
  before: Commit,
  after: Commit,
): SeekEffect {
  const [old, next] = [before, after].map(({ offset, metadata = "" }) => ({
    offset: Math.max(start, Math.min(offset, recordsEnd)),
    ahead: new Set(finishedOffsets(offset, metadata, start, recordsEnd)),
  }));
  const finishedOnlyIn = (one: NonNullable<typeof old>, other: NonNullable<typeof old>) =>
    Math.max(0, one.offset - other.offset) -
    [...other.ahead].filter((offset) => offset < one.offset).length +
    [...one.ahead].filter((offset) => offset >= other.offset && !other.ahead.has(offset)).length;
  return { rereads: finishedOnlyIn(old!, next!), skips: finishedOnlyIn(next!, old!) };
}

/** A seek to a past time is meant as a rewind, but moves a partition ahead whose lag is older than that time. */
export function rejectSkips(groupId: string, moves: readonly Move[]): void {
  const skipping = moves.filter(({ skips }) => skips > 0);
  if (skipping.length === 0) return;
  const count = skipping.reduce((sum, { skips }) => sum + skips, 0);
  const names = `${skipping.slice(0, 5).map(keyOf).join(", ")}${skipping.length > 5 ? ", …" : ""}`;
  throw new ClusterError(
    "INVALID_CONFIG",
    `group ${groupId} is behind that time in ${names}, so the seek would skip ${count} unread ${count === 1 ? "record" : "records"}; ` +
      "to repeat what it has handled since then, pass --handled-at (handledAt), and to skip them, --skip-unread (skipUnread)",
  );
}

/** Rejects a seek that takes a pipeline back before an offset that it has committed together with its state. */
export function rejectStateRewind(groupId: string, moves: readonly Move[], committed: readonly SeekOffset[]): void {
  const included = byPartition(committed.filter(({ metadata }) => metadata?.startsWith(`${notePrefix}{"changelog"`)));
  if (!moves.some((move) => move.offset < (included.get(keyOf(move))?.offset ?? 0))) return;
  throw new ClusterError(
    "INVALID_REQUEST",
    `group ${groupId} is a pipeline whose state includes the records that it would read again; ` +
      "to compute the state again, run `varve group rebuild`, or call `rebuildState`",
  );
}

/** Rejects an undo that takes a pipeline past records which its state lacks, as it does after a rebuild. */
export function rejectUndoneRebuild(groupId: string, moves: readonly Move[], committed: readonly SeekOffset[]): void {
  if (committed.some(({ metadata }) => metadata?.startsWith(notePrefix)) && moves.some(({ skips }) => skips > 0))
    throw new ClusterError(
      "INVALID_REQUEST",
      `the state of pipeline ${groupId} is deleted, so its rebuild cannot be undone`,
    );
}
