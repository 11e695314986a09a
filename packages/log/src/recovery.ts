// What a start makes of what it finds: after a clean shutdown the logs as they lie; after anything else the logs as the journal says. When
// it resolves, everything that the logs hold is on the disk; the caller then writes the checkpoint that makes the old journal void.
// Until that is durable, a crash finds the journal as it was, and recovery comes to the same end. Rules: docs/formats/journal.md, "Recovery".

import { CorruptionError, type Offset, type PartitionId, partitionKey, type TopicConfig } from "@varve/model";
import type { Disk, Logger } from "@varve/runtime";
import type { LogStartPoint, RecoveryPoints } from "./checkpoint.ts";
import { Fold, type Outcome } from "./journal/fold.ts";
import { journalFolder } from "./journal/ring.ts";
import { replayRuns, type Scan, type ScanPorts, scanJournal } from "./journal/scan.ts";
import { noteLostLogs } from "./lost-logs.ts";
import { holdsRecords, removePartitionFolder } from "./partition-folder.ts";
import { isDamage, readPersistently } from "./persistent-reads.ts";
import { keepAside } from "./quarantine.ts";
import { RedoWriter } from "./redo.ts";
import type { SegmentContext } from "./segments/context.ts";
import { segmentPath } from "./segments/names.ts";
import type { Trusted } from "./segments/position.ts";
import { openSegmentedLog, type SegmentedLog } from "./segments/segmented-log.ts";

/** Logs that are opened or synced at the same time. */
export const recoveriesAtOnceMax = 8;

/** A partition folder that is complete. */
export interface FoundPartition {
  readonly id: PartitionId;
  readonly key: string;
  /** Its folder's name is its key. */
  readonly incarnation: number;
}

export interface RecoveredLog {
  readonly id: PartitionId;
  readonly segments: SegmentedLog;
}

export interface Recovery {
  readonly logs: readonly RecoveredLog[];
  /** No frame with this lsn or a later one was ever written. */
  readonly nextLsn: number;
  /** See `LogStore.lostLogs`. */
  readonly lost: readonly PartitionId[];
}

export interface RecoveryParts {
  readonly context: SegmentContext;
  readonly ports: ScanPorts;
  readonly logger: Logger;
  readonly configOf: (id: PartitionId) => TopicConfig;
  readonly points: RecoveryPoints;
  readonly starts: ReadonlyMap<string, LogStartPoint>;
  /** Other nodes may hold copies: what is missing ends nothing. */
  readonly hasPeers: boolean;
  readonly found: readonly FoundPartition[];
  /** Folders whose making or removal was cut short. */
  readonly incomplete: readonly string[];
}

/** After a clean shutdown: nothing is read but names and small files. */
export async function openClean(parts: RecoveryParts, lastLsn: number): Promise<Recovery> {
  const missing = await giveUp(parts, missingFrom(parts, new Set(), []));
  await removeUnmade(parts, parts.incomplete, missing);
  const { logs, lost = missing } = await openEach(parts, parts.found, async ({ id, key, incarnation }) => {
    const segments = await openSegmentedLog(parts.context, key, parts.configOf(id), { kind: "all" }, startOf(parts, key, incarnation));
    return { id, segments };
  });
  return { logs, nextLsn: nextLsnOf(parts, lastLsn), lost };
}

/**
 * After a crash. @throws {CorruptionError} when the journal is damaged where it was synced, or a partition's folder is missing and nobody else may
 * have it.
 */
export async function recover(parts: RecoveryParts): Promise<Recovery> {
  const { ports, points, found } = parts;
  const fold = new Fold(
    new Map(found.map(({ key, incarnation }) => [key, { incarnation, mark: points.marks.get(key), start: parts.starts.get(key) }])),
  );
  const scan = await scanJournal(ports, points.generation, points.floorLsn, (frame) => fold.add(frame));
  const keys = missingFrom(parts, fold.dropped, fold.missing);
  await settleLastRound(ports.disk, scan);
  const missing = await giveUp(parts, keys);
  await removeDropped(parts, fold, missing);
  const outcomes = fold.outcomes();
  const present = found.flatMap((partition) => {
    const outcome = outcomes.get(partition.key)!;
    return outcome.kind === "present" ? [{ ...partition, outcome }] : [];
  });
  const { logs, lost = missing } = await openEach(parts, present, async ({ id, key, outcome }) => {
    return { id, key, outcome, segments: await openAt(parts, id, key, outcome) };
  });
  const opened = new Map(logs.map((log) => [log.key, log]));
  const redo = new RedoWriter(opened, fold.redo());
  await replayRuns(ports, points.generation, scan, (frame) => redo.add(frame));
  await redo.flush();
  await eachOf(logs, ({ segments, outcome }) => settle(ports.disk, segments, outcome));
  // As with the folders' own entries; and none of them may be lost when the checkpoint that names them is not.
  await ports.disk.syncFolder("");
  return { logs, nextLsn: nextLsnOf(parts, scan.newestLsn), lost };
}

/** @returns the logs that can be opened, and when there are others, all that are lost with them. */
async function openEach<Partition extends FoundPartition, Log>(
  parts: RecoveryParts,
  partitions: readonly Partition[],
  open: (partition: Partition) => Promise<Log>,
): Promise<{ readonly logs: readonly Log[]; readonly lost?: readonly PartitionId[] }> {
  const damaged = new Set<string>();
  const opened = await eachOf(partitions, async (partition) => {
    try {
      return await readPersistently(parts.ports.clock, () => open(partition));
    } catch (error) {
      if (!parts.hasPeers || !isDamage(error)) throw error;
      parts.logger.error("a log cannot be opened", { partition: partition.key, reason: String(error) });
      damaged.add(partition.key);
      return undefined;
    }
  });
  const logs = opened.filter((log) => log !== undefined);
  if (damaged.size === 0) return { logs };
  return { logs, lost: await giveUp({ ...parts, found: parts.found.filter(({ key }) => !damaged.has(key)) }, damaged) };
}

/**
 * Writes the last round again and syncs it. It may be in the page cache only; and what recovery does on its word (cut, empty, delete)
 * must not outlive it.
 */
async function settleLastRound(disk: Disk, { lastRound }: Scan): Promise<void> {
  if (lastRound === undefined) return;
  const file = await disk.open(`${journalFolder}/${lastRound.name}`, "write");
  try {
    const bytes = new Uint8Array(lastRound.endBytes - lastRound.position);
    await file.read(bytes, lastRound.position);
    await file.write(bytes, lastRound.position);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function removeDropped(parts: RecoveryParts, fold: Fold, lost: readonly PartitionId[]): Promise<void> {
  const { disk } = parts.ports;
  const gone = [...fold.outcomes()].flatMap(([key, { kind }]) => (kind === "gone" ? [key] : []));
  const leftover = parts.incomplete.filter((key) => fold.dropped.has(key));
  await removeUnmade(
    parts,
    parts.incomplete.filter((key) => !fold.dropped.has(key)),
    lost,
  );
  for (const key of [...gone, ...leftover]) {
    await removePartitionFolder(disk, key);
    parts.logger.info("removed what was left of a deleted partition", { partition: key });
  }
  if (gone.length + leftover.length > 0) await disk.syncFolder("");
}

/** Removes folders whose making was cut short: their topic may be gone. One that holds records is left for somebody to look at. */
async function removeUnmade(
  { ports: { disk }, logger }: RecoveryParts,
  folders: readonly string[],
  lost: readonly PartitionId[],
): Promise<void> {
  const lostKeys = new Set(lost.map(partitionKey));
  for (const key of folders) {
    if (lostKeys.has(key) || (await holdsRecords(disk, key))) continue;
    await removePartitionFolder(disk, key);
    logger.info("removed a partition's folder that was never complete", { partition: key });
  }
}

/** Opens a log where it is trusted, and makes what follows ready for the redo. */
async function openAt(parts: RecoveryParts, id: PartitionId, key: string, outcome: Outcome & { kind: "present" }): Promise<SegmentedLog> {
  const { trusted, resetAt, logStart, isBounded } = outcome;
  const segments = await openSegmentedLog(parts.context, key, parts.configOf(id), trusted, Math.min(logStart, offsetOf(trusted)) as Offset);
  try {
    if (resetAt !== undefined) await segments.reset(resetAt);
    else if (isBounded) await segments.cut(segments.logEnd);
    else {
      const { end, cutBytes, cutBecause } = await segments.adoptTail();
      if (cutBytes > 0) parts.logger.warn("cut a torn tail", { partition: key, offset: end, bytes: cutBytes, because: cutBecause });
    }
  } catch (error) {
    // Its files are closed, and stay: another log may stand under their names soon.
    if (isDamage(error)) await segments.drop(async () => {});
    throw error;
  }
  return segments;
}

async function settle(disk: Disk, segments: SegmentedLog, { logStart }: Outcome & { kind: "present" }): Promise<void> {
  if (logStart > segments.logEnd) await segments.reset(logStart);
  else segments.raiseStart(logStart);
  await settleLength(disk, segments);
  await segments.sync();
  // Names that the life before gave and did not sync are still in the page cache only; now they are relied on.
  await disk.syncFolder(segments.folder);
}

/** A file that was found as long as it must be may still be longer on the disk: cut by the life before, and not synced. */
async function settleLength(disk: Disk, { folder, activeBase, activeBytes }: SegmentedLog): Promise<void> {
  const file = await disk.open(segmentPath(folder, activeBase, "log"), "write");
  try {
    await file.truncate(activeBytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

function offsetOf(trusted: Trusted): number {
  if (trusted.kind === "all") return Number.POSITIVE_INFINITY;
  return trusted.kind === "position" ? trusted.position.offset : trusted.offset;
}

function startOf({ starts }: RecoveryParts, key: string, incarnation: number): Offset {
  const start = starts.get(key);
  return start !== undefined && start.lsn >= incarnation ? start.offset : (0 as Offset);
}

/** Above all that was ever given out, as far as anything on the disk knows of it. */
function nextLsnOf({ points, starts, found }: RecoveryParts, newestLsn: number): number {
  let newest = Math.max(newestLsn, points.floorLsn - 1);
  for (const { covers } of points.marks.values()) newest = Math.max(newest, covers);
  for (const { lsn } of starts.values()) newest = Math.max(newest, lsn);
  for (const { incarnation } of found) newest = Math.max(newest, incarnation);
  return newest + 1;
}

/**
 * Nothing is made anew because it is missing: its records may have been acknowledged.
 * @param named by frames that nothing here belongs to. @throws {CorruptionError} when nobody else may have it.
 */
function missingFrom(
  { points, found, hasPeers }: RecoveryParts,
  dropped: ReadonlySet<string>,
  named: Iterable<string>,
): ReadonlySet<string> {
  const present = new Set(found.map(({ key }) => key));
  const marked = [...points.marks.keys()].filter((key) => !present.has(key) && !dropped.has(key));
  const keys = new Set([...marked, ...named]);
  const [first] = keys;
  if (first !== undefined && !hasPeers) throw missingFolder(first);
  return keys;
}

/** Writes down what is missing, and sets aside what is left of it. @returns all that the cluster has to be told of. */
async function giveUp({ found, hasPeers, ports, logger }: RecoveryParts, keys: ReadonlySet<string>): Promise<readonly PartitionId[]> {
  if (!hasPeers) return [];
  // Before the next checkpoint, which does not name them any more.
  const lost = await noteLostLogs(ports.disk, keys, new Set(found.map(({ key }) => key)));
  const [first] = keys;
  if (first === undefined) return lost;
  logger.error("partitions are missing here, and are copied from other brokers where these have them", { partitions: keys.size, first });
  await keepAside(ports.disk, [...keys]);
  return lost;
}

function missingFolder(key: string): CorruptionError {
  return new CorruptionError(
    key,
    0,
    "this partition's folder is missing or incomplete; put it back, its records may have been acknowledged",
  );
}

/** At most `recoveriesAtOnceMax` at a time; results in order. */
async function eachOf<Item, Result>(items: readonly Item[], work: (item: Item) => Promise<Result>): Promise<readonly Result[]> {
  const results: Result[] = new Array(items.length);
  let next = 0;
  let failure: { readonly error: unknown } | undefined;
  const worker = async () => {
    while (next < items.length && failure === undefined) {
      const at = next++;
      try {
        results[at] = await work(items[at]!);
      } catch (error) {
        // A disk that has failed ends the process, whatever hangs beside it.
        if (!isDamage(error)) throw error;
        failure ??= { error };
      }
    }
  };
  // Behind damage the start goes on: by then nobody is at work on these files any more.
  await Promise.all(Array.from({ length: Math.min(recoveriesAtOnceMax, items.length) }, worker));
  if (failure !== undefined) throw failure.error;
  return results;
}
