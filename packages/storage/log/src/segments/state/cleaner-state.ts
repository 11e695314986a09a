// How far one log is compacted, and the checkpoint file that records it.
// Format: docs/formats/segment.md, "Compacted segments".

import { decodeUtf8, encodeUtf8, type Offset, offsetZero } from "@varve/model";
import { readSideFile, unlinkIfExists } from "../../io/files.ts";
import { replaceTextFile } from "../../io/text-file.ts";
import { cleanerCheckpointName } from "../../layout/names.ts";
import type { CleaningProgress, ReplicaCleaning } from "../../log.ts";
import type { SegmentContext } from "./context.ts";

export interface CleanerCheckpoint extends CleaningProgress {
  /** The segment base below which compaction may have rewritten segments. Those never become active again. */
  readonly sealedOffset: Offset;
  /** The earliest delete horizon below `cleanedOffset`, and the last offset of its batch. */
  readonly expiry?: { readonly timeMs: number; readonly offset: number } | undefined;
  /**
   * The merge of segments that was last begun. The merged segment may have replaced the one at `base`, leaving the
   * others below `end` behind.
   */
  readonly merge?: { readonly base: Offset; readonly end: Offset } | undefined;
}

const neverCleaned: CleanerCheckpoint = {
  cleanedOffset: offsetZero,
  targetOffset: offsetZero,
  sealedOffset: offsetZero,
};
const checkpointBytesMax = 4096;

export class CleanerState implements CleaningProgress {
  /** The compaction progress that the log's checkpoint file holds. */
  checkpoint: CleanerCheckpoint = neverCleaned;
  /**
   * The offset up to which compaction is heading. It and `sealedOffset` rise before the checkpoint is written,
   * since a failed write may still have reached the disk.
   */
  targetOffset: Offset = offsetZero;
  sealedOffset: Offset = offsetZero;
  /** How far all replicas are compacted, according to the leader's latest summary. */
  replicas: ReplicaCleaning | undefined;
  /** Returns true to compact the log whatever its dirty ratio. See `PartitionLog.adviseCompaction`. */
  shouldCompact: (() => boolean) | undefined;
  /**
   * The high watermark when a compaction regardless of the dirty ratio was last requested through `shouldCompact`.
   * Records below it are due.
   */
  advisedOffset: Offset = offsetZero;
  /** The base offsets of segments that compaction has merged into another, and whose files still have to be deleted. */
  obsolete: Offset[] = [];
  /** The number of calls of `abortPass`. A running compaction pass stops when it changes. */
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

  /** The offset up to which all replicas are compacted. No replica needs the tombstones below it. */
  get cleanedByAll(): number {
    return Math.min(this.cleanedOffset, this.replicas?.cleanedByAll ?? 0);
  }

  /** Adopts the other replicas' compaction target, as far as this log is committed. */
  followReplicas(highWatermark: Offset): void {
    if (this.replicas === undefined) return;
    this.targetOffset = Math.max(this.targetOffset, Math.min(this.replicas.targetOffset, highWatermark)) as Offset;
  }

  /** Reads the compaction checkpoint. A corrupt file is ignored, and the log is then compacted again from its start. */
  async load(): Promise<void> {
    this.#mayHaveFile = true;
    const bytes = await readSideFile(this.#ports.disk, this.#path, checkpointBytesMax);
    const [body = "", checksum] = decodeUtf8(bytes ?? new Uint8Array()).split("\n");
    if (body === "" || checksum !== this.#checksum(body)) {
      return this.#ports.logger.warn("ignoring a corrupt cleaner checkpoint", { file: this.#path });
    }
    this.checkpoint = JSON.parse(body) as CleanerCheckpoint;
    this.targetOffset = this.checkpoint.targetOffset;
    this.sealedOffset = this.checkpoint.sealedOffset;
  }

  /** Writes the compaction checkpoint with these changes. It is durable when this resolves. */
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

  /** Makes a running compaction pass stop before it changes anything more. */
  abortPass(): void {
    this.aborts += 1;
  }

  /** Forgets all compaction progress. Can be retried; the caller syncs the directory. */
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
    return String(this.#ports.compression.crc32c(encodeUtf8(body)));
  }
}
