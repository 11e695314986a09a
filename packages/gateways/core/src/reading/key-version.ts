// Derives a key's version from a page of its records. `varve.key` accepts such a version like its own.

import { encodeUtf8, type TopicId } from "@varve/model";
import { murmur2 } from "@varve/record";
import type { EpochPosition, LogEpochs } from "./log-epochs.ts";
import type { Page } from "./page.ts";
import type { ReadRange } from "./range.ts";

/**
 * Returns the version that stands for a key's records up to the end of an unfiltered page.
 * @param partition holds the key, in a topic with `key.index`.
 * @returns undefined if the reader may have missed an earlier record of the key. A reader knows what lies before its
 * own cursor.
 */
export async function versionAfter(
  page: Page,
  range: ReadRange,
  { key, partition }: { readonly key: Uint8Array; readonly partition: number },
  logs: LogEpochs,
  signal: AbortSignal,
): Promise<string | undefined> {
  const logEnd = range.logEnds.find((end) => end.partition === partition);
  if (logEnd === undefined || range.timeRange !== undefined) return undefined;
  const known = range.resumedFrom?.get(partition) ?? range.bounds.get(partition)!.start;
  if (page.older.offsets.get(partition) !== known) return undefined;
  const last = page.more ? page.records.at(-1) : undefined;
  const offset = last === undefined ? page.newer.offsets.get(partition)! : last.offset + 1;
  const epoch =
    last?.leaderEpoch ?? (await logs.epochBefore(logEnd, { offset, epoch: range.cursor.epochs![partition]! }, signal));
  return formatVersion(logEnd.topicId, key, { offset, epoch });
}

/** Must agree with the SDK's `KeyVersions.format`. */
function formatVersion(topicId: TopicId, key: Uint8Array, { offset, epoch }: EpochPosition): string {
  const tag = murmur2(encodeUtf8(topicId)) ^ murmur2(key);
  const check = (tag ^ Math.imul(offset, 0x9e37_79b1) ^ Math.imul(epoch, 0x85eb_ca6b)) >>> 0;
  return `${offset.toString(36)}-${(epoch + 1).toString(36)}-${check.toString(36).padStart(7, "0")}`;
}
