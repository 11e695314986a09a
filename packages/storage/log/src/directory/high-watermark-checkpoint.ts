// Keeps high watermarks across restarts, so that a leader below min.insync.replicas can still serve
// what was committed. The file is a hint: losing it only delays reads.

import { CorruptionError, type Offset, type PartitionId, type TopicId } from "@varve/model";
import { DiskError, forEachInSlices, type Ports, type Timer } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import { readTextFile, replaceTextFile } from "../io/text-file.ts";
import type { PartitionLog } from "../log.ts";
import type { LogStore } from "../log-store.ts";
import { parse, render } from "./checkpoint.ts";

const fileName = "replication-offset-checkpoint";
/** How often the high watermarks are saved. Source: Kafka's replica.high.watermark.checkpoint.interval.ms. */
const intervalMs = 5_000;

type CheckpointPorts = Pick<Ports, "clock" | "compression" | "disk" | "logger">;

export interface HighWatermarkOptions {
  readonly logs: Pick<LogStore, "get">;
  /** Returns the open replicas. A log that is not among them yet keeps its saved high watermark. */
  readonly replicas: () => Iterable<{ readonly log: PartitionLog; readonly highWatermark: Offset }>;
  readonly onDiskFailure: (error: Error) => void;
}

interface Entry {
  readonly id: PartitionId;
  readonly offset: number;
  /** The leader epoch of the record before `offset`. */
  readonly epoch: number;
}

export class HighWatermarkCheckpoint {
  readonly #ports: CheckpointPorts;
  readonly #options: HighWatermarkOptions;
  /** The saved high watermarks, by topic and then partition, so that looking up an idle replica allocates nothing. */
  readonly #entries = new Map<TopicId, Map<number, Entry>>();
  #isDirty = false;
  #timer: Timer;
  #saving: Promise<void> | undefined;

  /** Reads the checkpoint, and rewrites it periodically until `close`. */
  static async open(ports: CheckpointPorts, options: HighWatermarkOptions): Promise<HighWatermarkCheckpoint> {
    return new HighWatermarkCheckpoint(ports, options, await readEntries(ports));
  }

  private constructor(ports: CheckpointPorts, options: HighWatermarkOptions, entries: readonly Entry[]) {
    this.#ports = ports;
    this.#options = options;
    for (const entry of entries) this.#set(entry);
    this.#timer = this.#schedule();
  }

  /**
   * Returns the saved high watermark of `log`, as far as it still applies. The log may have been truncated or
   * replaced since the checkpoint, but two logs with the same epoch at an offset are equal up to there (KIP-101).
   */
  restore(log: PartitionLog): Offset | undefined {
    const entry = this.#get(log.id);
    if (entry === undefined) return undefined;
    const end = log.endOfEpoch(entry.epoch);
    return end?.epoch === entry.epoch ? (Math.min(entry.offset, end.endOffset) as Offset) : undefined;
  }

  /** Writes the final checkpoint. Call it after the replicas have stopped, before the logs close. */
  async close(): Promise<void> {
    this.#timer.cancel();
    await this.#saving;
    await this.#save();
  }

  #schedule(): Timer {
    return this.#ports.clock.setTimer(intervalMs, () => {
      this.#timer = this.#schedule();
      this.#saving ??= this.#save().finally(() => {
        this.#saving = undefined;
      });
    });
  }

  async #save(): Promise<void> {
    const { disk, compression } = this.#ports;
    await this.#collect();
    if (!this.#isDirty) return;
    const lines = await this.#lines();
    try {
      await replaceTextFile(disk, fileName, render(1, [], lines, compression));
      this.#isDirty = false;
    } catch (error) {
      if (isTransient(error)) return;
      if (!(error instanceof DiskError)) throw error;
      this.#options.onDiskFailure(error);
    }
  }

  #collect(): Promise<void> {
    return forEachInSlices(this.#ports.clock, this.#options.replicas(), ({ log, highWatermark: offset }) => {
      const epoch = offset > log.logStart ? epochBefore(log, offset) : undefined;
      const saved = this.#get(log.id);
      if (epoch === undefined || (saved?.offset === offset && saved.epoch === epoch)) return;
      this.#set({ id: log.id, offset, epoch });
      this.#isDirty = true;
    });
  }

  /** Renders the checkpoint's lines, one per partition, and forgets the entries of deleted logs. */
  async #lines(): Promise<readonly string[]> {
    const lines: string[] = [];
    await forEachInSlices(this.#ports.clock, this.#all(), ({ id, offset, epoch }) => {
      if (this.#options.logs.get(id) === undefined) this.#delete(id);
      else lines.push(`${id.topicId} ${id.partition} ${offset} ${epoch}`);
    });
    return lines;
  }

  *#all(): Iterable<Entry> {
    for (const entries of this.#entries.values()) yield* entries.values();
  }

  #delete({ topicId, partition }: PartitionId): void {
    const entries = this.#entries.get(topicId);
    entries?.delete(partition);
    if (entries?.size === 0) this.#entries.delete(topicId);
  }

  #get({ topicId, partition }: PartitionId): Entry | undefined {
    return this.#entries.get(topicId)?.get(partition);
  }

  #set(entry: Entry): void {
    const { topicId, partition } = entry.id;
    this.#entries.set(topicId, (this.#entries.get(topicId) ?? new Map<number, Entry>()).set(partition, entry));
  }
}

function epochBefore(log: PartitionLog, offset: Offset): number | undefined {
  let epoch = log.latestEpoch?.epoch;
  while (epoch !== undefined) {
    const previous = log.endOfEpoch(epoch - 1);
    if (previous === undefined || previous.endOffset < offset) break;
    epoch = previous.epoch;
  }
  return epoch;
}

async function readEntries({ disk, compression, logger }: CheckpointPorts): Promise<readonly Entry[]> {
  try {
    const text = await readTextFile(disk, fileName);
    if (text === undefined) return [];
    const { rows } = parse(fileName, text, { head: 0, row: 2 }, compression);
    return rows.map(({ id, numbers: [offset, epoch] }) => ({ id, offset: offset!, epoch: epoch! }));
  } catch (error) {
    if (!(error instanceof CorruptionError) && !isTransient(error)) throw error;
    logger.warn("ignoring an unreadable high watermark checkpoint", { error });
    return [];
  }
}
