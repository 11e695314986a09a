// Joins a local log to the remote segments before it: for a new leader, a new replica and a restore.

import type { CatalogApi } from "@varve/api";
import type { PartitionLog } from "@varve/log";
import type { Offset } from "@varve/model";
import type { Logger } from "@varve/runtime";
import { type Archive, RemoteObjectError } from "./contract.ts";
import { adoptedEpoch, type Manifest, withSegments, withStart } from "./manifest.ts";
import { changedSegmentsMax, decodeHead, headKey, manifestTable, readSegments } from "./manifest-records.ts";
import type { Tier } from "./tier.ts";

/**
 * Whether the log has the same history as the remote segments, and reaches their end. It may not
 * after an unclean election or the loss of a disk.
 */
export function continuesRemote(log: PartitionLog, { endOffset, epochs }: Manifest): boolean {
  // A replica deletes only records that the manifest has, or that it has dropped.
  if (log.logStart >= endOffset) return true;
  if (log.logEnd < endOffset) return false;
  const [last] = log.tiering.epochsBetween((endOffset - 1) as Offset, endOffset);
  const remote = epochs.at(-1);
  // A manifest has no epochs until its end first moves.
  return last === undefined || remote === undefined || last.epoch === remote.epoch;
}

export interface ProducerSource {
  readonly catalog: CatalogApi;
  readonly archive: Archive;
  readonly logger: Logger;
}

/**
 * Gives a log that was reset the producer state of the remote segment that ends at its start. If that
 * segment has expired there is none, as in a topic without tiering.
 * @throws {ClusterError}
 */
export async function restoreProducers(log: PartitionLog, source: ProducerSource, signal: AbortSignal): Promise<void> {
  const { logStart, tiering } = log;
  if (!tiering.lacksProducerState) return;
  const snapshot = await snapshotAt(log, logStart, source, signal).catch((error: unknown) => {
    if (!(error instanceof RemoteObjectError)) throw error;
    // Waiting would keep the replica out for good. Producers that write again are known again.
    source.logger.error("a replica starts without the state of earlier producers", { reason: error.message });
    return undefined;
  });
  await tiering.restoreProducers(logStart, snapshot);
}

async function snapshotAt(
  { id }: PartitionLog,
  offset: Offset,
  { catalog, archive }: ProducerSource,
  signal: AbortSignal,
): Promise<Uint8Array | undefined> {
  const entry = await catalog.get(manifestTable, headKey(id), signal);
  if (entry === undefined) return undefined;
  const { startOffset, adoptedEnd } = decodeHead(entry);
  // The producers of adopted segments belong to another cluster, whose ids mean nothing here.
  if (offset <= Math.max(startOffset, adoptedEnd)) return undefined;
  const segment = (await readSegments(catalog, id, signal)).find(({ endOffset }) => endOffset === offset);
  return segment && (await archive.reader.state(id, segment, signal)).producerSnapshot;
}

/**
 * Adds the remote segments that a topic restore has copied into the bucket to the partition's own list of
 * segments. The next leader continues an interrupted call.
 * @returns false if the restore has not finished this partition yet.
 * @throws {ClusterError}
 */
export async function adoptCopied({ log, manifest, archive, signal }: Tier): Promise<boolean> {
  const copied = await archive.readManifest(log.id, signal);
  if (copied === undefined) return false;
  const epochs = [{ epoch: adoptedEpoch, startOffset: copied.startOffset }];
  const missing = copied.segments.filter(({ endOffset }) => endOffset > manifest.current.endOffset);
  for (let at = 0; at < missing.length; at += changedSegmentsMax) {
    await manifest.change((current) => {
      const next = withSegments(current, missing.slice(at, at + changedSegmentsMax), epochs);
      return { ...next, adoptedEnd: next.endOffset };
    });
  }
  await manifest.change((current) => withStart(current, copied.startOffset, epochs));
  return true;
}
