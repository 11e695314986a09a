// A compacted log on a simulated disk, whose cleaner the test runs by hand.

import type { TopicConfig } from "@varve/model";
import { BatchBuilder, type FinishOptions, readRecords } from "@varve/record";
import type { MachinePorts } from "@varve/sim";
import { KeyMap } from "../../src/compaction/key-map.ts";
import type { LogStore, LogStoreOptions } from "../../src/log-store.ts";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { openLogStore } from "../../src/store/open-store.ts";
import { append, partition, storeOptions } from "../harness.ts";
import { compression, readAll, topicConfig } from "../segments/harness.ts";

export type Entry = readonly [key: string | null, value: string | null];
export interface Stored {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string | null;
  readonly value: string | null;
}

export function compacted(changes: Partial<TopicConfig> = {}): TopicConfig {
  const eager = {
    "segment.bytes": 600,
    "index.interval.bytes": 100,
    "min.cleanable.dirty.ratio": 0,
    "max.compaction.lag.ms": 1,
  };
  return topicConfig({ "cleanup.policy": ["compact"], ...eager, ...changes });
}

export async function openLog(
  ports: MachinePorts,
  config: TopicConfig,
  options: Partial<LogStoreOptions> = {},
): Promise<{ store: LogStore; log: JournaledLog }> {
  const all = { ...storeOptions, configOf: () => config, ...options };
  const store = await openLogStore({ ...ports, compression }, all, new AbortController().signal);
  return { store, log: (store.get(partition(0)) ?? (await store.create(partition(0), "t", config))) as JournaledLog };
}

export function batchOf(entries: readonly Entry[], timestampMs: number, options: FinishOptions = {}): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 8_000_000, bytesMax: 8_000_000 }, compression);
  for (const [key, value] of entries) builder.append(Math.floor(timestampMs), key, value);
  return builder.finish(options);
}

/** Appends one batch for each of `count` records, cycling through `keys` keys. */
export async function fill(
  log: JournaledLog,
  count: number,
  keys: number,
  timestampMs: number,
  leaderEpoch = 0,
): Promise<void> {
  for (let at = 0; at < count; at++)
    await append(log, batchOf([[`k${log.logEnd % keys}`, `v${log.logEnd}`]], timestampMs), leaderEpoch);
}

/** Compacts as the only replica, until the target is reached. @returns the number of passes. */
export async function compact(log: JournaledLog, highWatermark = log.logEnd, keyMapBytes = 4096): Promise<number> {
  log.noteHighWatermark(highWatermark);
  log.noteReplicaCleaning({ targetOffset: log.cleaning.targetOffset, cleanedByAll: log.cleaning.cleanedOffset });
  const keys = new KeyMap(keyMapBytes, 1);
  let passes = 0;
  while ((await log.compact({ keyMap: () => keys, freeBytesMin: 0 })) !== undefined) {
    passes += 1;
    if (log.cleaning.cleanedOffset === log.cleaning.targetOffset) break;
  }
  return passes;
}

export function recordsIn(batches: readonly Uint8Array[]): Stored[] {
  const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString("latin1");
  const records = batches.flatMap((batch) => [...readRecords(batch, 0, compression)]);
  return records.map(({ offset, timestamp, key, value }) => ({
    offset,
    timestamp,
    key: text(key),
    value: text(value),
  }));
}

/** @throws if any part of the log is corrupt. */
export async function recordsOf(log: JournaledLog): Promise<Stored[]> {
  return recordsIn(await readAll(log, log.logStart, log.logEnd, 300)).filter(({ offset }) => offset >= log.logStart);
}

export async function offsetsOf(log: JournaledLog): Promise<number[]> {
  return (await recordsOf(log)).map(({ offset }) => offset);
}
