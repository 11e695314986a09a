// What the parts of one log's key index share, and how they read the log.

import { failureOf, type Offset, type Steps } from "@varve/model";
import { batchSize, lastOffsetOf } from "@varve/record";
import { type Clock, releaseAll, runInSteps, type Semaphore } from "@varve/runtime";
import type { EntryBuffer } from "./entry-buffer.ts";
import type { KeyScanner } from "./key-scanner.ts";
import type { RunPorts, RunRange } from "./run-file.ts";
import { epochBefore, type IndexedLog, type RunSet } from "./run-set.ts";

const readBytes = 1_048_576;

/** What all key indexes of a store share. */
export interface SharedContext extends RunPorts {
  readonly clock: Clock;
  /** One permit for each step that may run at once, by kind of work. */
  readonly permits: Readonly<Record<"follow" | "flush" | "upkeep", Semaphore>>;
  /** Whether the disk has space for a merge. */
  hasSpace(): boolean;
  /** Reports a change of an index's memory. */
  onMemory(bytes: number): void;
}

export interface IndexContext {
  readonly shared: SharedContext;
  readonly log: IndexedLog;
  readonly runs: RunSet;
  /** The offset below which records are committed and durable. */
  settledEnd(): number;
}

export function rangeOf(log: IndexedLog, { from, until }: EntryBuffer): Omit<RunRange, "cleanedOffset"> {
  return { from, until, epoch: epochBefore(log, until) };
}

/**
 * Reads on from where a scan has got to, by one read of the log.
 * @param isCurrent whether the log has not been truncated since the call. If it has, the caller discards the scan.
 * @returns the offsets at which the scan has stopped, if their records cannot be read.
 * @throws {DiskError}
 * @throws {ClusterError} if the log is offline.
 */
export async function readKeys(
  { log, shared }: IndexContext,
  scanner: KeyScanner,
  isCurrent: () => boolean,
): Promise<{ readonly from: number; readonly until: number; readonly message: string } | undefined> {
  const until = Math.min(scanner.until, log.logEnd);
  const read = await log.read(scanner.end as Offset, readBytes, log.logEnd, "pooled");
  if (read.kind === "damaged") return { from: scanner.end, until: read.resumeAt, message: read.error.message };
  if (read.kind === "out-of-range") return void scanner.restartAt(Math.max(scanner.end, log.logStart));
  let batchEnd = 0;
  function* scan(chunks: readonly Uint8Array[]): Steps<void> {
    for (const chunk of chunks) {
      for (let at = 0; at < chunk.length && scanner.end < until && isCurrent(); at += batchSize(chunk, at)) {
        batchEnd = lastOffsetOf(chunk, at) + 1;
        yield* scanner.scan(chunk.subarray(at, at + batchSize(chunk, at)));
        yield;
      }
    }
  }
  try {
    await runInSteps(shared.clock, scan(read.chunks));
    // Compaction has removed the log's last records.
    if (read.byteLength === 0) scanner.open.until = Math.max(scanner.end, until);
    return undefined;
  } catch (error) {
    return { from: scanner.end, until: batchEnd, message: failureOf(error).message };
  } finally {
    releaseAll(read.chunks);
  }
}
