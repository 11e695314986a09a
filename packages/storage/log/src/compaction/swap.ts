// Replaces adjacent segments with their compacted copy. One rename is the commit point, and the
// log stays usable whichever step the disk rejects. After a crash, recover-compaction.ts finishes the job.

import { replaceFile, temporarySuffix, unlinkIfExists } from "../io/files.ts";
import { dropCachedAborts } from "../segments/snapshots/abort-index.ts";
import type { ActiveSegment, ClosedSegment } from "../segments/state/segment.ts";
import type { LogState } from "../segments/state/state.ts";
import { dropSnapshots } from "../segments/syncing/side-files.ts";
import { saveWriteTimes } from "../segments/syncing/write-times.ts";
import { deleteSegment } from "../segments/writing/truncate.ts";

/**
 * Replaces a group of adjacent segments with their compacted copy. The caller keeps truncation and retention out.
 * @param copy describes the synced temporary file, which covers exactly the offsets of `group`.
 */
export async function swapSegments(
  state: LogState,
  group: readonly ClosedSegment[],
  copy: ActiveSegment,
): Promise<void> {
  if (group.length > 1) await state.cleaner.save({ merge: { base: copy.base, end: copy.end } });
  await replaceSegmentFile(state, copy, copy.path + temporarySuffix, () => {
    state.closed.splice(state.closed.indexOf(group[0]!), group.length, copy.closed());
    state.closedBytes += copy.bytes - group.reduce((sum, { bytes }) => sum + bytes, 0);
    state.cleaner.obsolete = group.slice(1).map(({ base }) => base);
  });
  await dropSnapshots(state, (offset) => offset > copy.base && offset < copy.end);
  await deleteObsolete(state);
}

/**
 * Renames the synced file `temporary` to the segment that `copy` describes, and writes its indexes.
 * @param onRenamed updates the list of segments, while no read is running.
 */
export async function replaceSegmentFile(
  state: LogState,
  copy: ActiveSegment,
  temporary: string,
  onRenamed: () => void,
): Promise<void> {
  const { files, indexes, ports } = state.context;
  const { disk } = ports;
  // The copy must not restart the retention of its records.
  await saveWriteTimes(state);
  return state.swapLock.swap(async () => {
    // A missing index is rebuilt on demand; a stale one must not survive the rename.
    for (const { path } of [copy.offsets, copy.times]) {
      indexes.delete(path);
      await unlinkIfExists(disk, path);
    }
    await disk.syncDirectory(state.directory);
    using _unpooled = files.bypass(copy.path);
    await files.forget(copy.path);
    await disk.rename(temporary, copy.path);
    onRenamed();
    state.hints.clear();
    dropCachedAborts(state, copy.base);
    state.tail.evictBelow(copy.end);
    await disk.syncDirectory(state.directory);
    for (const index of [copy.offsets, copy.times]) await replaceFile(disk, index.path, index.pending, true);
  });
}

/** Deletes the files of merged segments, durably. The merge itself must be durable already. */
export async function deleteObsolete(state: LogState): Promise<void> {
  for (const base of state.cleaner.obsolete) await deleteSegment(state, base);
  state.cleaner.obsolete = [];
  await state.context.ports.disk.syncDirectory(state.directory);
}
