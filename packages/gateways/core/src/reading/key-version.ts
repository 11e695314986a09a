// Derives a key's version from a page of its records. `varve.key` accepts such a version like its own.

import { KeyVersions } from "@varve/client/tooling";
import type { Offset } from "@varve/model";
import type { LogEpochs } from "./log-epochs.ts";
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
  return new KeyVersions(logEnd.topicId, key).format({ offset: offset as Offset, epoch });
}
