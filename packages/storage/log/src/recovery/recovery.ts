// Opens the logs at startup, replaying the journal after a crash. Recovery is repeatable until the
// caller checkpoints its result. Rules: docs/formats/journal.md, "Recovery".

import { CorruptionError, type Offset, type PartitionId, partitionKey, type TopicConfig } from "@varve/model";
import type { Disk, Logger } from "@varve/runtime";
import type { LogStartPoint, RecoveryCheckpoint } from "../directory/checkpoint.ts";
import { type FoundPartition, holdsRecords, removePartitionDirectory } from "../directory/partition-directory.ts";
import { quarantine } from "../directory/quarantine.ts";
import { mapConcurrently } from "../io/map-concurrently.ts";
import { isCorruption, readWithRetries } from "../io/read-retries.ts";
import { Fold, type RecoveryPlan } from "../journal/fold.ts";
import { journalDirectory } from "../journal/ring-files.ts";
import { replayRuns, type Scan, type ScanPorts, scanJournal } from "../journal/scan.ts";
import type { Trusted } from "../layout/position.ts";
import { openSegmentedLog } from "../segmented-log/disk-segmented-log.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";
import { releaseHandles, type SegmentContext } from "../segments/state/context.ts";
import { readLostLogs, recordLostLogs } from "./lost-logs.ts";
import { RedoWriter } from "./redo.ts";
import { restoreDirectory, UnsyncedLogs } from "./unsynced-logs.ts";

export interface RecoveredLog {
  readonly id: PartitionId;
  readonly segments: SegmentedLog;
}

export interface Recovery {
  readonly logs: readonly RecoveredLog[];
  /** The sequence number (LSN) for the next journal entry, which is higher than that of any written so far. */
  readonly nextLsn: number;
  /** The logs that have gone missing, and are not reported to the controller yet. */
  readonly lost: readonly PartitionId[];
}

export interface RecoveryOptions {
  readonly context: SegmentContext;
  readonly ports: ScanPorts;
  readonly logger: Logger;
  readonly configOf: (id: PartitionId) => TopicConfig;
  readonly points: RecoveryCheckpoint;
  readonly starts: ReadonlyMap<string, LogStartPoint>;
  /** Whether other brokers may hold replicas. If so, missing logs are reported as lost instead of failing startup. */
  readonly hasPeers: boolean;
  /**
   * Whether the data directory has the newer format. If not, every log's directory was synced before the log was
   * used.
   */
  readonly isFormatRaised: boolean;
  /**
   * Whether the previous process left the marker that lets recovery skip the fsyncs of idle logs; see
   * settled-marker.ts.
   */
  readonly isSettled: boolean;
  readonly found: readonly FoundPartition[];
  /** The directories of logs that were never synced, or whose creation or deletion was interrupted. */
  readonly incomplete: readonly string[];
}

/**
 * Opens the logs after a clean shutdown. It reads only directory listings, checkpoints, snapshots and the last few
 * batches.
 */
export async function openClean(options: RecoveryOptions, lastLsn: number): Promise<Recovery> {
  const missing = await declareLost(options, findMissing(options, new Set(), []));
  await removeIncomplete(options, options.incomplete, missing);
  const { logs, lost = missing } = await openEach(options, options.found, async ({ id, key, incarnation }) => {
    const segments = await openSegmentedLog(
      options.context,
      key,
      options.configOf(id),
      { kind: "all", end: endOf(options, key, incarnation) },
      startOf(options, key, incarnation),
    );
    return { id, segments };
  });
  return { logs, nextLsn: nextLsnOf(options, lastLsn), lost };
}

/**
 * Opens the logs after a crash. Their content is durable when it resolves.
 * @throws {CorruptionError} if the synced part of the journal is corrupt, or if a partition
 * directory is missing and the broker has no peers.
 */
export async function recover(options: RecoveryOptions): Promise<Recovery> {
  const { ports, points, found } = options;
  const fold = new Fold(
    new Map(
      found.map(({ key, incarnation }) => [
        key,
        { incarnation, recoveryPoint: points.recoveryPoints.get(key), start: options.starts.get(key) },
      ]),
    ),
  );
  const unsynced = new UnsyncedLogs(points);
  const scan = await scanJournal(ports, points.generation, points.floorLsn, (frame) => {
    fold.add(frame);
    unsynced.add(frame);
  });
  const restorable = await findRestorable(options, unsynced);
  if (restorable.length > 0) {
    const remaining = await removeDroppedEarly(options, fold, scan, restorable);
    return recover(await restoreDirectories(remaining, restorable));
  }
  const keys = findMissing(options, fold.dropped, fold.missing);
  await rewriteLastCommit(ports.disk, scan);
  const missing = await declareLost(options, keys);
  await removeDropped(options, fold, missing);
  const outcomes = fold.outcomes();
  const present = found.flatMap((partition) => {
    const outcome = outcomes.get(partition.key)!;
    return outcome.kind === "present" ? [{ ...partition, outcome }] : [];
  });
  const { logs, lost = missing } = await openEach(options, present, async ({ id, key, outcome }) => {
    return { id, key, outcome, segments: await openAt(options, id, key, outcome) };
  });
  const opened = new Map(logs.map((log) => [log.key, log]));
  const redo = new RedoWriter(opened, fold.redo());
  await replayRuns(ports, points.generation, scan, (frame) => redo.add(frame));
  await redo.flush();
  await mapConcurrently(ports.disk, logs, ({ segments, outcome }) => makeDurable(segments, outcome));
  // The partition directories must be durable before a checkpoint names them.
  await ports.disk.syncDirectory("");
  return { logs, nextLsn: nextLsnOf(options, scan.newestLsn), lost };
}

/**
 * Lists the new logs whose directories recovery must create again from the journal, because they were never synced
 * and have no complete directory.
 */
async function findRestorable(
  { isFormatRaised, hasPeers, found, ports }: RecoveryOptions,
  unsynced: UnsyncedLogs,
): Promise<readonly FoundPartition[]> {
  if (!isFormatRaised) return [];
  // An interrupted recovery may have quarantined a log, which must not come back without its records.
  const lost = hasPeers ? await readLostLogs(ports.disk) : undefined;
  return unsynced.except(new Set([...found.map(({ key }) => key), ...(lost ?? [])]));
}

/**
 * Creates the missing directories of logs that only the journal knows.
 * @returns `options`, with these logs among the found ones.
 */
async function restoreDirectories(options: RecoveryOptions, logs: readonly FoundPartition[]): Promise<RecoveryOptions> {
  await mapConcurrently(options.ports.disk, logs, (log) => restoreDirectory(options.ports.disk, log));
  options.logger.info("restored the directories of new partitions from the journal", { partitions: logs.length });
  const keys = new Set(logs.map(({ key }) => key));
  return {
    ...options,
    found: [...options.found, ...logs],
    incomplete: options.incomplete.filter((key) => !keys.has(key)),
  };
}

/**
 * Opens each partition's log.
 * @returns the opened logs and, if any could not be opened, the updated list of lost logs.
 */
async function openEach<Partition extends FoundPartition, Log>(
  options: RecoveryOptions,
  partitions: readonly Partition[],
  open: (partition: Partition) => Promise<Log>,
): Promise<{ readonly logs: readonly Log[]; readonly lost?: readonly PartitionId[] }> {
  const corrupt = new Set<string>();
  const opened = await mapConcurrently(options.ports.disk, partitions, async (partition) => {
    try {
      return await readWithRetries(options.ports.clock, () =>
        open(partition).catch(async (error: unknown) => {
          if (isCorruption(error)) await releaseHandles(options.context, partition.key);
          throw error;
        }),
      );
    } catch (error) {
      if (!options.hasPeers || !isCorruption(error)) throw error;
      options.logger.error("a log cannot be opened", { partition: partition.key, reason: String(error) });
      corrupt.add(partition.key);
      return undefined;
    }
  });
  const logs = opened.filter((log) => log !== undefined);
  if (corrupt.size === 0) return { logs };
  return {
    logs,
    lost: await declareLost({ ...options, found: options.found.filter(({ key }) => !corrupt.has(key)) }, corrupt),
  };
}

/**
 * Writes and syncs the journal's last commit again, since it may exist only in the page cache. It must be durable
 * before recovery truncates or deletes anything because of it.
 */
async function rewriteLastCommit(disk: Disk, { lastCommit }: Scan): Promise<void> {
  if (lastCommit === undefined) return;
  const file = await disk.open(`${journalDirectory}/${lastCommit.name}`, "write");
  try {
    const bytes = new Uint8Array(lastCommit.endBytes - lastCommit.position);
    await file.read(bytes, lastCommit.position);
    await file.write(bytes, lastCommit.position);
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * Finishes interrupted deletions of logs before the directories of the `restorable` logs are created, since those
 * may need the space.
 * @returns `options`, without the deleted directories.
 */
async function removeDroppedEarly(
  options: RecoveryOptions,
  fold: Fold,
  scan: Scan,
  restorable: readonly FoundPartition[],
): Promise<RecoveryOptions> {
  // If a dropped partition was created again, its directory belongs to the new log.
  const live = new Set([...restorable.map(({ key }) => key), ...fold.missing]);
  const keys = new Set(droppedDirectories(options, fold).filter((key) => !live.has(key)));
  if (keys.size === 0) return options;
  await rewriteLastCommit(options.ports.disk, scan);
  await removeDirectories(options, [...keys]);
  return {
    ...options,
    found: options.found.filter(({ key }) => !keys.has(key)),
    incomplete: options.incomplete.filter((key) => !keys.has(key)),
  };
}

function droppedDirectories({ incomplete }: RecoveryOptions, fold: Fold): readonly string[] {
  const complete = [...fold.outcomes()].flatMap(([key, { kind }]) => (kind === "gone" ? [key] : []));
  return [...complete, ...incomplete.filter((key) => fold.dropped.has(key))];
}

async function removeDropped(options: RecoveryOptions, fold: Fold, lost: readonly PartitionId[]): Promise<void> {
  await removeIncomplete(
    options,
    options.incomplete.filter((key) => !fold.dropped.has(key)),
    lost,
  );
  await removeDirectories(options, droppedDirectories(options, fold));
}

async function removeDirectories({ ports: { disk }, logger }: RecoveryOptions, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    await removePartitionDirectory(disk, key);
    logger.info("removed the remaining files of a deleted partition", { partition: key });
  }
  if (keys.length > 0) await disk.syncDirectory("");
}

/**
 * Removes half-created directories, whose topic may be gone. Any that holds records is left to the
 * operator.
 */
async function removeIncomplete(
  { ports: { disk }, logger }: RecoveryOptions,
  directories: readonly string[],
  lost: readonly PartitionId[],
): Promise<void> {
  const lostKeys = new Set(lost.map(partitionKey));
  for (const key of directories) {
    if (lostKeys.has(key) || (await holdsRecords(disk, key))) continue;
    await removePartitionDirectory(disk, key);
    logger.info("removed an incomplete partition directory", { partition: key });
  }
}

/**
 * Opens a log at the position up to which its segments are known to be correct, and prepares it for the replay of
 * its journal frames.
 */
async function openAt(
  options: RecoveryOptions,
  id: PartitionId,
  key: string,
  outcome: RecoveryPlan & { kind: "present" },
): Promise<SegmentedLog> {
  const { trusted, resetAt, logStart, isBounded } = outcome;
  const segments = await openSegmentedLog(
    options.context,
    key,
    options.configOf(id),
    trusted.kind === "position" ? { ...trusted, isSettled: options.isSettled && !isBounded } : trusted,
    Math.min(logStart, offsetOf(trusted)) as Offset,
  );
  try {
    if (resetAt !== undefined) await segments.reset(resetAt);
    else if (isBounded) await segments.truncate(segments.logEnd);
    else {
      const { end, truncatedBytes, truncationReason } = await segments.adoptTail();
      if (truncatedBytes > 0)
        options.logger.warn("truncated a torn tail", {
          partition: key,
          offset: end,
          bytes: truncatedBytes,
          because: truncationReason,
        });
    }
  } catch (error) {
    // Close the files without deleting them: a new log may soon reuse their paths.
    if (isCorruption(error)) await segments.drop(async () => {});
    throw error;
  }
  return segments;
}

async function makeDurable(segments: SegmentedLog, { logStart }: RecoveryPlan & { kind: "present" }): Promise<void> {
  if (logStart > segments.logEnd) await segments.reset(logStart);
  else segments.raiseStart(logStart);
  // The length may only look right: the previous process may not have synced a truncation.
  await segments.rewriteLength();
  if (segments.isDirty) await segments.sync();
}

function offsetOf(trusted: Trusted): number {
  if (trusted.kind === "all") return Number.POSITIVE_INFINITY;
  return trusted.kind === "position" ? trusted.position.offset : trusted.offset;
}

function endOf({ points }: RecoveryOptions, key: string, incarnation: number): Offset | undefined {
  const point = points.recoveryPoints.get(key);
  return point !== undefined && point.coveredLsn >= incarnation ? point.position.offset : undefined;
}

function startOf({ starts }: RecoveryOptions, key: string, incarnation: number): Offset {
  const start = starts.get(key);
  return start !== undefined && start.lsn >= incarnation ? start.offset : (0 as Offset);
}

/** Returns the sequence number (LSN) for the next journal entry: one above the highest recorded anywhere on disk. */
function nextLsnOf({ points, starts, found }: RecoveryOptions, newestLsn: number): number {
  let newest = Math.max(newestLsn, points.floorLsn - 1);
  for (const { coveredLsn } of points.recoveryPoints.values()) newest = Math.max(newest, coveredLsn);
  for (const { lsn } of starts.values()) newest = Math.max(newest, lsn);
  for (const { incarnation } of found) newest = Math.max(newest, incarnation);
  return newest + 1;
}

/**
 * Finds the missing logs. They are never silently recreated, since they may have held acked
 * records.
 * @param named partitions that have journal frames but no directory.
 * @throws {CorruptionError} if one is missing and the broker has no peers.
 */
function findMissing(
  { points, found, hasPeers }: RecoveryOptions,
  dropped: ReadonlySet<string>,
  named: Iterable<string>,
): ReadonlySet<string> {
  const present = new Set(found.map(({ key }) => key));
  const checkpointed = [...points.recoveryPoints.keys()].filter((key) => !present.has(key) && !dropped.has(key));
  const keys = new Set([...checkpointed, ...named]);
  const [first] = keys;
  if (first !== undefined && !hasPeers) throw missingDirectory(first);
  return keys;
}

/**
 * Durably records the logs with these keys as lost, and moves what is left of their directories to `quarantine/`.
 * @returns all logs to report to the controller.
 */
async function declareLost(
  { found, hasPeers, ports, logger }: RecoveryOptions,
  keys: ReadonlySet<string>,
): Promise<readonly PartitionId[]> {
  if (!hasPeers) return [];
  // Must precede the next checkpoint, which no longer lists them.
  const lost = await recordLostLogs(ports.disk, keys, new Set(found.map(({ key }) => key)));
  const [first] = keys;
  if (first === undefined) return lost;
  logger.error("partitions are missing; replicating them from other brokers where possible", {
    partitions: keys.size,
    first,
  });
  await quarantine(ports.disk, [...keys]);
  return lost;
}

function missingDirectory(key: string): CorruptionError {
  return new CorruptionError(
    key,
    0,
    "the partition directory is missing or incomplete; restore it, because its records may have been acknowledged",
  );
}
