// Which records a group has finished in a partition, by all that its commit says.

import type { OffsetCommit } from "@varve/api";
import { decodeFinished } from "@varve/model";
import { OffsetSet } from "./offset-set.ts";

export type Commit = { readonly offset: number } & Pick<OffsetCommit, "metadata" | "repair">;

/** Returns the offsets below the committed one, those finished ahead of it, and those that a repair skips. */
export function finishedOffsetsOf({ offset, metadata, repair }: Commit): OffsetSet {
  const finished = new OffsetSet();
  finished.add(0, offset);
  const ahead = decodeFinished(offset, metadata);
  for (let at = offset; at < (ahead?.end ?? 0); at++) if (ahead!.has(at)) finished.add(at, at + 1);
  return repair === undefined ? finished : finished.with(OffsetSet.parse(repair.finished));
}

/** Counts the records that the repairs of these commits have yet to deliver: those of one repair, or of any. */
export function remainingRepeats(commits: readonly Commit[], repairId?: string): number {
  let remaining = 0;
  for (const commit of commits) {
    const { offset, repair } = commit;
    if (repair !== undefined && repair.id === (repairId ?? repair.id))
      remaining += finishedOffsetsOf(commit).countAbsent(offset, repair.until);
  }
  return remaining;
}
