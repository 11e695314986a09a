// A replay's checkpoint file, replaced atomically before each group of records (a step) is written to the target.
// Layout: the header's hash and a newline, the JSON header and a newline, then the step's chunks.

import type { Varve } from "@varve/client";
import { decodeUtf8, encodeUtf8 } from "@varve/model";
import { byteLengthOf, ignoreMissingFile } from "@varve/runtime";
import { type Directory, openOrCreate, type ReplayPorts, writeAt } from "./context.ts";
import { ReplayError } from "./error.ts";
import { cleanUpExchange, exchange } from "./exchange.ts";
import { Hash } from "./hash.ts";
import type { PartitionRange, TopicRange } from "./range.ts";
import type { Selection } from "./selection.ts";
import type { Step } from "./targets/target.ts";

/** Totals over all runs of a replay. */
export interface ReplayCounts {
  /** The number of records written to the target. */
  written: number;
  /** Bytes of the written keys and values. */
  bytes: number;
  /** The number of records that the filter left out or could not evaluate, and of redriven copies that were skipped. */
  filtered: number;
  /** The number of offsets skipped because retention had deleted them. */
  expired: number;
}

export const noCounts: Readonly<ReplayCounts> = { written: 0, bytes: 0, filtered: 0, expired: 0 };

/** A record that a URL has rejected, and that the replay has set aside. It stays in the source topic. */
export interface RejectedRecord {
  readonly partition: number;
  readonly offset: number;
  /** The HTTP status of the last attempt. */
  readonly status: number;
}

/** A partition's progress beyond its first unsent record. Below `readUntil`, only `offsets` are left to send. */
export interface UnsentRecords {
  readonly partition: number;
  readonly readUntil: number;
  readonly offsets: readonly number[];
}

/** How far a replay has got, after the records that it has given to its sink. */
export interface Progress {
  /** The source offsets to replay, as the first run has fixed them. */
  readonly range: TopicRange;
  /** The offsets that are left to read. */
  readonly remaining: readonly PartitionRange[];
  /** The progress beyond the start of `remaining`, where records have finished out of order. */
  readonly unsent?: readonly UnsentRecords[];
  readonly rejected?: readonly RejectedRecord[];
  readonly counts: ReplayCounts;
  /** The warnings about the records that have been copied so far. A rerun and a verification repeat them. */
  readonly warnings?: readonly string[] | undefined;
}

export function startOf(range: TopicRange): Progress {
  return { range, remaining: range.partitions, counts: { ...noCounts } };
}

export interface Checkpoint extends Progress {
  /**
   * Identifies the replay independently of its cluster, so that a restored or mirrored cluster finds it. Older
   * versions did not write it.
   */
  readonly specId?: string;
  /** What the caller asked for, and the wall time of this checkpoint. Only the list of replays reads these three. */
  readonly selection?: Selection;
  readonly targetLabel?: string;
  readonly savedAtMs?: number;
  readonly isFinished: boolean;
  /** The last step that was prepared for the target. The target may hold all, part or none of it. */
  readonly step: Step;
}

/** Holds a replay's checkpoint in memory, for a server. Pass the same object to each run, and to `verifyReplay`. */
export interface HeldCheckpoint {
  /** The checkpoint of the last completed write, without its records. */
  latest?: Checkpoint;
  /** Whether the target may have records beyond `latest`. The replay must then not run again. */
  isInDoubt?: boolean;
}

interface Header extends Omit<Checkpoint, "step"> {
  readonly version: number;
  /** The name of the source topic, if the step omits records. `range.topic` is then `releaseBarrier`. */
  readonly reducedFrom?: string;
  /** The same if the range has a `timeRange`, which an older release would ignore. */
  readonly timedFrom?: string;
  readonly target: unknown;
  readonly chunks: readonly { readonly length: number; readonly crc: number }[];
}

const fileName = "checkpoint";
const temporaryName = "checkpoint.tmp";
const formatVersion = 1;
/**
 * Replaces the source's name in a checkpoint that omits records, which an older release would skip. No topic can have
 * this name, so the release fails before it writes, with the name in its error. A new format version would not stop
 * it on a promoted cluster, where it ignores the checkpoints that it cannot read and starts over.
 */
const releaseBarrier = "(this replay's checkpoint needs a newer version of Varve)";
const newline = 10;
/**
 * From this many bytes of records on, a checkpoint is probably followed by another large one, for which
 * overwriting a file is faster than growing a new one.
 */
const bulkStepBytesMin = 1_048_576;
const loadAttemptsMax = 4;

/** Cleans up the checkpoint directory of a killed run, so that it is safe to write to. The caller holds its lock. */
export async function recoverDirectory(directory: Directory): Promise<void> {
  await cleanUpExchange(directory);
  // The run may have renamed its checkpoint without syncing the directory.
  await directory.syncDirectory("");
}

/**
 * Writes and syncs a replay's next checkpoint under a temporary name. The current one stays in force until
 * `commitCheckpoint`.
 */
export async function stageCheckpoint(
  varve: Varve,
  directory: Directory,
  { step, ...rest }: Checkpoint,
): Promise<void> {
  const chunks = step.chunks.map((chunk, at) => ({
    length: chunk.length,
    crc: step.checksums?.[at] ?? varve.raw.ports.compression.crc32c(chunk),
  }));
  const barrier = (step.needsSource || rest.range.timeRange) && {
    range: { ...rest.range, topic: releaseBarrier },
    [step.needsSource ? "reducedFrom" : "timedFrom"]: rest.range.topic,
  };
  const header = JSON.stringify({
    version: formatVersion,
    ...rest,
    ...barrier,
    target: step.state,
    chunks,
  } satisfies Header);
  const file = await openOrCreate(directory, temporaryName);
  try {
    let position = 0;
    for (const bytes of [encodeUtf8(`${new Hash().text(header).value}\n${header}\n`), ...step.chunks]) {
      writeAt(file, bytes, position);
      position += bytes.length;
    }
    if (file.size > position) await file.truncate(position);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Durably replaces a replay's current checkpoint with the one that `stageCheckpoint` has written. */
export async function commitCheckpoint(directory: Directory, { step }: Checkpoint): Promise<void> {
  if (byteLengthOf(step.chunks) >= bulkStepBytesMin) await exchange(directory, temporaryName, fileName);
  else await directory.rename(temporaryName, fileName);
  await directory.syncDirectory("");
}

export async function saveCheckpoint(varve: Varve, directory: Directory, checkpoint: Checkpoint): Promise<void> {
  await stageCheckpoint(varve, directory, checkpoint);
  await commitCheckpoint(directory, checkpoint);
}

/**
 * Reads the checkpoint in a directory, if both exist.
 * @param varve verifies the step's chunks. A caller that needs none of them may leave it out.
 * @throws {ReplayError} "stale" if it is unusable.
 */
export async function loadCheckpoint(ports: ReplayPorts, path: string, varve?: Varve): Promise<Checkpoint | undefined> {
  const directory = ports.findDirectory(path);
  for (let attempt = 1; ; attempt += 1) {
    try {
      return directory && (await readCheckpoint(directory, path, varve));
    } catch (error) {
      // A plan holds no lock, so a running replay may replace and overwrite the file while it is read.
      if (!(error instanceof ReplayError) || attempt === loadAttemptsMax) throw error;
    }
  }
}

async function readCheckpoint(directory: Directory, path: string, varve?: Varve): Promise<Checkpoint | undefined> {
  const file = await directory.open(fileName, "read").catch(ignoreMissingFile);
  if (file === undefined) return undefined;
  const bytes = new Uint8Array(file.size);
  await file.read(bytes, 0).finally(() => file.close());
  const unusable = (why: string) => new ReplayError("stale", `the checkpoint in ${path} ${why}`);
  let position = bytes.indexOf(newline, bytes.indexOf(newline) + 1) + 1;
  const [hash, header = ""] = decodeUtf8(bytes.subarray(0, position)).split("\n");
  if (hash !== String(new Hash().text(header).value)) throw unusable("is corrupt");
  const { version, reducedFrom, timedFrom, target, chunks: entries, ...rest } = JSON.parse(header) as Header;
  if (version !== formatVersion) throw unusable("was written by a newer version of Varve");
  const chunks = entries.map(({ length, crc }) => {
    const chunk = bytes.subarray(position, position + length);
    position += length;
    if (varve !== undefined && varve.raw.ports.compression.crc32c(chunk) !== crc) throw unusable("is corrupt");
    return chunk;
  });
  const range = { ...rest.range, topic: reducedFrom ?? timedFrom ?? rest.range.topic };
  return { ...rest, range, step: { state: target, chunks, needsSource: reducedFrom !== undefined } };
}
