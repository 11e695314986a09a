// Opens a data directory. The order matters: lock it, check its identity, recover, checkpoint to
// make the old journal obsolete, remove the clean-shutdown marker, and only then accept appends.

import { type Compression, CorruptionError } from "@varve/model";
import type { Disk, DiskLock } from "@varve/runtime";
import { removeBallast } from "../deferral/ballast-file.ts";
import { takeSettledMarker } from "../deferral/settled-marker.ts";
import {
  type RecoveryCheckpoint,
  readLogStarts,
  readRecoveryPoints,
  recoveryPointFile,
} from "../directory/checkpoint.ts";
import { type CleanMarker, readCleanMarker, removeCleanMarker } from "../directory/clean-marker.ts";
import { readGenerations, writeGenerations } from "../directory/generation-history.ts";
import { generateIdentity, lockDirectory, readIdentity, writeIdentity } from "../directory/identity.ts";
import { listPartitionDirectories } from "../directory/partition-directory.ts";
import type { LogStore, LogStoreOptions } from "../log-store.ts";
import { quarantineDataDirectory } from "../recovery/lost-logs.ts";
import { openClean, type Recovery, type RecoveryOptions, recover } from "../recovery/recovery.ts";
import { createSegmentContext, releaseHandles } from "../segments/state/context.ts";
import type { LogPorts } from "./opened-directory.ts";
import { JournaledLogStore } from "./store.ts";

/** The checkpoint of a new data directory. */
const noPoints: RecoveryCheckpoint = { generation: { number: 0, salt: 0 }, floorLsn: 1, recoveryPoints: new Map() };

/**
 * Opens a data directory, recovering it if needed. All log content is durable when it resolves.
 * @throws {DataDirectoryError} if it is locked or belongs to another node.
 * @throws {CorruptionError} if it is corrupt and the broker has no peers.
 * @throws the signal's reason.
 */
export async function openLogStore(ports: LogPorts, options: LogStoreOptions, signal: AbortSignal): Promise<LogStore> {
  const lock = await lockDirectory(ports.disk);
  try {
    return await open(ports, options, lock, signal).catch(async (error: unknown) => {
      if (options.hasPeers !== true || !(error instanceof CorruptionError)) throw error;
      await quarantineDataDirectory(ports.disk, ports.logger, error);
      return open(ports, options, lock, signal);
    });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function open(ports: LogPorts, options: LogStoreOptions, lock: DiskLock, signal: AbortSignal): Promise<LogStore> {
  const { disk, compression, clock, logger, entropy } = ports;
  const { hasPeers = false } = options;
  const startedMs = clock.monotonicMs();
  const { identity: storedIdentity, isFormatRaised = false } = (await readIdentity(disk, options)) ?? {};
  const points = storedIdentity === undefined ? noPoints : await readPoints(disk, compression);
  const marker = storedIdentity === undefined ? undefined : await readCleanMarker(disk, compression);
  const startedClean = marker !== undefined && matchesCheckpoint(marker, points);
  const mayLackUnsynced = storedIdentity !== undefined && (!startedClean || marker.mayLackUnsynced);
  const context = createSegmentContext(ports, options);
  const directories = await listPartitionDirectories(ports, hasPeers);
  const starts = await readLogStarts(disk, compression);
  signal.throwIfAborted();
  context.deferral.noteLogCount(directories.found.length);
  const isSettled = directories.hasSettledMarker && (await takeSettledMarker(disk, points.generation));
  if (directories.hasBallast) await removeBallast(disk);
  const { configOf } = options;
  const recoveryOptions: RecoveryOptions = {
    context,
    ports,
    logger,
    configOf,
    hasPeers,
    isFormatRaised,
    isSettled,
    points,
    starts,
    ...directories,
  };
  let recovery = emptyRecovery;
  try {
    if (storedIdentity !== undefined)
      recovery = await (startedClean ? openClean(recoveryOptions, marker.lastLsn) : recover(recoveryOptions));
  } catch (error) {
    // The caller may go on to quarantine the logs that are already open.
    if (error instanceof CorruptionError) await releaseHandles(context);
    throw error;
  }
  signal.throwIfAborted();
  const identity = storedIdentity ?? generateIdentity(entropy, options);
  const generation = { number: points.generation.number + 1, salt: entropy.u32() };
  const generations = hasPeers ? await readGenerations(ports, identity.directoryId, points.generation, generation) : [];
  const opened = {
    ports,
    options,
    context,
    lock,
    identity,
    isFormatRaised,
    startedClean,
    mayLackUnsynced,
    generation,
    recovery: { nextLsn: recovery.nextLsn, lost: recovery.lost },
    incomplete: directories.incomplete,
    starts,
  };
  const store = await JournaledLogStore.start({ ...opened, generations }, recovery.logs);
  if (hasPeers) await writeGenerations(ports, identity.directoryId, generations);
  await removeCleanMarker(disk);
  // Both branches sync the directory, which makes the marker's removal durable.
  if (storedIdentity === undefined) await writeIdentity(disk, identity);
  else await disk.syncDirectory("");
  await store.startBackgroundTasks();
  logger.info("opened the logs", {
    logs: recovery.logs.length,
    clean: startedClean,
    milliseconds: Math.round(clock.monotonicMs() - startedMs),
  });
  return store;
}

const emptyRecovery: Recovery = { logs: [], nextLsn: 1, lost: [] };

async function readPoints(disk: Disk, compression: Compression): Promise<RecoveryCheckpoint> {
  const points = await readRecoveryPoints(disk, compression);
  if (points === undefined)
    throw new CorruptionError(
      recoveryPointFile,
      0,
      "the file is missing; restore it, because recovery needs it to identify acked records",
    );
  return points;
}

/**
 * Whether a clean-shutdown marker was written by the broker process that the checkpoint names, or by the one
 * before. An interrupted startup may already have written a checkpoint for the next process.
 */
function matchesCheckpoint(marker: CleanMarker, { generation }: RecoveryCheckpoint): boolean {
  return marker.generation === generation.number || marker.generation + 1 === generation.number;
}
