// Counts the records that a seek repeats or skips, and rejects or warns of the seeks that would do so by accident.

import { ClusterError, listFirst, notePrefix } from "@varve/model";
import { type Commit, finishedOffsetsOf, remainingRepeats } from "../../base/records/finished-set.ts";
import { byPartition, keyOf, type PartitionRange } from "../../connection/routing/partition-ranges.ts";
import type { GroupOffset } from "./queries.ts";
import type { SeekOffset } from "./seek-target.ts";

export interface SeekEffect {
  /** The number of offsets that the group has finished, also ahead of its commit, and will read again. */
  readonly rereads: number;
  /** The number of offsets that the group has not finished, and will now never read. */
  readonly skips: number;
}

type Move = PartitionRange & SeekOffset & SeekEffect;

export function seekEffect(
  { start, end, recordsEnd = end }: PartitionRange,
  before: Commit,
  after: Commit,
): SeekEffect {
  const [old, next] = [finishedOffsetsOf(before), finishedOffsetsOf(after)];
  const inNeither = old.with(next).countAbsent(start, recordsEnd);
  return {
    rereads: next.countAbsent(start, recordsEnd) - inNeither,
    skips: old.countAbsent(start, recordsEnd) - inNeither,
  };
}

/** Warns if a seek replaces these commits while they have a repair. */
export function endedRepairWarnings(groupId: string, replaced: readonly GroupOffset[]): string[] {
  if (remainingRepeats(replaced) === 0) return [];
  const problem = `the seek ends a repair of group ${groupId}, so a key that it has begun may stay on an old value`;
  return [`${problem}; \`varve replay cancel\` stops a repair safely`];
}

/** A seek to a past time is meant as a rewind, but moves a partition ahead whose lag is older than that time. */
export function rejectSkips(groupId: string, moves: readonly Move[]): void {
  const skipping = moves.filter(({ skips }) => skips > 0);
  if (skipping.length === 0) return;
  const count = skipping.reduce((sum, { skips }) => sum + skips, 0);
  const names = listFirst(skipping.map(keyOf));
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
