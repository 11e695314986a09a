// How far one log is compacted, and the checkpoint file that records it.
// Format: docs/formats/segment.md, "Compacted segments".

import { type Offset, offsetZero } from "@varve/model";
import { readSideFile, unlinkIfExists } from "../../io/files.ts";
import { replaceTextFile } from "../../io/text-file.ts";
import { cleanerCheckpointName } from "../../layout/names.ts";
import type { CleaningProgress, ReplicaCleaning } from "../../log.ts";
import type { SegmentContext } from "./context.ts";

export interface CleanerCheckpoint extends CleaningProgress {
  /** A segment base. Segments below it may have been rewritten and never become active again. */
  readonly sealedOffset: Offset;
  /** The earliest delete horizon below `cleanedOffset`, and the last offset of its batch. */
  readonly expiry?: { readonly timeMs: number; readonly offset: number } | undefined;
  /** A merged segment may have replaced the one at `base`, leaving the others below `end` behind. */
  readonly merge?: { readonly base: Offset; readonly end: Offset } | undefined;
}

const neverCleaned: CleanerCheckpoint = {
  cleanedOffset: offsetZero,
  targetOffset: offsetZero,
  sealedOffset: offsetZero,
};
const checkpointBytesMax = 4096;

export class CleanerState implements CleaningProgress {
  /** What the file holds. */
  checkpoint: CleanerCheckpoint = neverCleaned;
  /** These two rise before the file does: a failed write may still have reached the disk. */
  targetOffset: Offset = offsetZero;
  sealedOffset: Offset = offsetZero;
  /** The leader's latest summary of all replicas. */
  replicas: ReplicaCleaning | undefined;
  /** See `PartitionLog.adviseCompaction`. */
  shouldCompact: (() => boolean) | undefined;
  /** The high watermark when `shouldCompact` last returned true. */
  advisedOffset: Offset = offsetZero;
  /** Bases of merged segments whose files still have to be deleted. */
  obsolete: Offset[] = [];
  /** Counts the calls of `abortPass`. */
  aborts = 0;
  readonly #ports: SegmentContext["ports"];
  readonly #path: string;
  #mayHaveFile = false;

  constructor(context: SegmentContext, directory: string) {
    this.#ports = context.ports;
    this.#path = `${directory}/${cleanerCheckpointName}`;
  }

  get cleanedOffset(): Offset {
    return this.checkpoint.cleanedOffset;
  }

  /** Tombstones below it are no longer needed by any replica. */
  get cleanedByAll(): number {
    return Math.min(this.cleanedOffset, this.replicas?.cleanedByAll ?? 0);
  }

  /** Adopts the other replicas' target as far as this log is committed. */
  followReplicas(highWatermark: Offset): void {
    if (this.replicas === undefined) return;
    this.targetOffset = Math.max(this.targetOffset, Math.min(this.replicas.targetOffset, highWatermark)) as Offset;
  }

  /** Ignores a corrupt file: the log is then compacted again from its start. */
  async load(): Promise<void> {
    this.#mayHaveFile = true;
    const bytes = await readSideFile(this.#ports.disk, this.#path, checkpointBytesMax);
    const [body = "", checksum] = new TextDecoder().decode(bytes ?? new Uint8Array()).split("\n");
    if (body === "" || checksum !== this.#checksum(body)) {
      return this.#ports.logger.warn("ignoring a corrupt cleaner checkpoint", { file: this.#path });
    }
    this.checkpoint = JSON.parse(body) as CleanerCheckpoint;
    this.targetOffset = this.checkpoint.targetOffset;
    this.sealedOffset = this.checkpoint.sealedOffset;
  }

  /** Durable when it resolves. */
  async save(changes: Partial<Pick<CleanerCheckpoint, "cleanedOffset" | "expiry" | "merge">>): Promise<void> {
    const { sealedOffset } = this;
    const checkpoint = {
      ...this.checkpoint,
      ...changes,
      sealedOffset,
      targetOffset: Math.min(this.targetOffset, sealedOffset) as Offset,
    };
    const body = JSON.stringify({ version: 1, ...checkpoint });
    this.#mayHaveFile = true;
    await replaceTextFile(this.#ports.disk, this.#path, `${body}\n${this.#checksum(body)}\n`);
    this.checkpoint = checkpoint;
  }

  /** Makes a running pass stop before it changes anything more. */
  abortPass(): void {
    this.aborts += 1;
  }

  /** Forgets all progress. Can be retried; the caller syncs the directory. */
  async reset(): Promise<void> {
    this.abortPass();
    this.checkpoint = neverCleaned;
    this.targetOffset = offsetZero;
    this.sealedOffset = offsetZero;
    this.advisedOffset = offsetZero;
    this.replicas = undefined;
    if (this.#mayHaveFile) await unlinkIfExists(this.#ports.disk, this.#path);
    this.#mayHaveFile = false;
  }

  #checksum(body: string): string {
    return String(this.#ports.compression.crc32c(new TextEncoder().encode(body)));
  }
}
