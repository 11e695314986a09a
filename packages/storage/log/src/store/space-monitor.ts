// Monitors free disk space, rejecting appends before the disk fills and resuming them afterwards.
// Meanwhile the writes that let a backlog drain use a reserve: part of the space that is left.
// Its timer also drives retries after other transient disk errors, which do not block other logs.

import type { Failure } from "@varve/model";
import type { Clock, Disk, DiskError, Logger, Timer } from "@varve/runtime";
import type { WriteClass } from "../log.ts";

/** How often free disk space is polled while appends are rejected or a retry is pending. */
export const spacePollMs = 1_000;
/** Free space is also checked after every `freeBytesMin / appendedShare` bytes appended. */
const appendedShare = 8;
/** Rejected appends resume once the free space reaches this multiple of `freeBytesMin`. */
const resumeFactor = 1.5;
/**
 * The largest disk reserve, which is the space that commits, acks and dead letters may still use once user writes
 * are rejected. The reserve is `freeBytesMin`, up to this. Overflow writes may add a quarter of it, while half of
 * it is free. State writes leave the last quarter, for metadata, segment rolls and a restart.
 */
export const reserveBytesMax = 268_435_456;

/** How long a lack of file descriptors is reported after it was last seen. */
const shortageReportMs = 10_000;

export interface SpaceMonitorOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly freeBytesMin: number;
  /** Returns the disk space that acked writes will take once they reach their files. It does not count as free. */
  readonly owedBytes: () => number;
  /** Called when writes that failed earlier should be retried. */
  readonly onRetry: () => void;
  readonly onFailure: (error: unknown) => void;
}

export class SpaceMonitor {
  /** The free inodes at the last check. */
  freeFiles: number = Number.POSITIVE_INFINITY;
  readonly #options: SpaceMonitorOptions;
  #rejection: Failure | undefined;
  /** Whether a write has hit a transient error, and awaits a retry. */
  #mustRetry = false;
  #shortage: { readonly message: string; readonly untilMs: number } | undefined;
  #appendedBytes = 0;
  /** The free disk space at the last measurement, less what was appended since that began. */
  #freeBytes = 0;
  /**
   * The bytes of dead letters and of records that a leader has accepted (write class "overflow") that were
   * appended since user writes were last accepted.
   */
  #overflowBytes = 0;
  #totalBytes = 0;
  #isChecking = false;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: SpaceMonitorOptions) {
    this.#options = options;
  }

  /** Why user writes are being rejected, if they are. */
  get rejection(): Failure | undefined {
    return this.#rejection;
  }

  /**
   * Returns the error that a write of this class gets because the disk is nearly full. Undefined if the write is
   * allowed, since some classes may use part of the remaining space.
   */
  rejectionOf(writeClass: WriteClass): Failure | undefined {
    if (this.#rejection === undefined || writeClass === "user") return this.#rejection;
    const quarter = Math.min(this.#options.freeBytesMin, reserveBytesMax) / 4;
    const fits =
      writeClass === "state"
        ? this.#freeBytes > quarter
        : this.#freeBytes > 2 * quarter && this.#overflowBytes < quarter;
    return fits ? undefined : this.#rejection;
  }

  /** The error message, if a write failed for lack of file descriptors in the last few seconds. */
  get descriptorShortage(): string | undefined {
    const shortage = this.#shortage;
    return shortage !== undefined && this.#options.clock.monotonicMs() < shortage.untilMs
      ? shortage.message
      : undefined;
  }

  noteShortage({ kind, message }: DiskError): void {
    if (kind === "too-many-files")
      this.#shortage = { message, untilMs: this.#options.clock.monotonicMs() + shortageReportMs };
  }

  appended(bytes: number, writeClass: WriteClass): void {
    this.#totalBytes += bytes;
    this.#freeBytes -= bytes;
    if (writeClass === "overflow" && this.#rejection !== undefined) this.#overflowBytes += bytes;
    this.#appendedBytes += bytes;
    const { freeBytesMin } = this.#options;
    if (freeBytesMin === 0 || this.#appendedBytes * appendedShare < freeBytesMin) return;
    this.#appendedBytes = 0;
    this.checkInBackground();
  }

  /** Schedules a retry and, if the disk is full, starts rejecting appends. */
  onTransientError(error: DiskError): void {
    this.#mustRetry = true;
    if (error.kind === "no-space") {
      this.#freeBytes = 0;
      return this.#rejectAppends(0);
    }
    this.noteShortage(error);
    this.#poll();
  }

  /** Measures free space, and rejects or resumes appends accordingly. */
  async check(): Promise<void> {
    const totalBefore = this.#totalBytes;
    const space = await this.#options.disk.space();
    const freeBytes = Math.max(0, space.freeBytes - this.#options.owedBytes());
    if (this.#isClosed) return;
    this.freeFiles = space.freeFiles ?? Number.POSITIVE_INFINITY;
    const { freeBytesMin } = this.#options;
    this.#freeBytes = freeBytes - (this.#totalBytes - totalBefore);
    if (this.#rejection !== undefined && freeBytes >= freeBytesMin * resumeFactor)
      return this.#resumeAppends(freeBytes);
    if (this.#rejection !== undefined || freeBytes < freeBytesMin) this.#rejectAppends(freeBytes);
    if (this.rejectionOf("state") === undefined) this.#retry();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /**
   * Measures the free disk space in the background, and rejects or resumes appends accordingly. A no-op while a
   * measurement is running.
   */
  checkInBackground(): void {
    if (this.#isChecking || this.#isClosed) return;
    this.#isChecking = true;
    this.check().then(
      () => {
        this.#isChecking = false;
      },
      (error: unknown) => this.#options.onFailure(error),
    );
  }

  #rejectAppends(freeBytes: number): void {
    const { logger, freeBytesMin } = this.#options;
    if (this.#rejection === undefined)
      logger.warn("the disk is nearly full: rejecting appends", { freeBytes, freeBytesMin });
    this.#rejection = {
      code: "KAFKA_STORAGE_ERROR",
      message: `the disk has ${freeBytes} bytes free, and appends resume above ${freeBytesMin * resumeFactor}; make the disk larger or, on topics that are not tiered, delete records or lower retention.ms`,
    };
    this.#poll();
  }

  #retry(): void {
    if (!this.#mustRetry) return;
    this.#mustRetry = false;
    this.#options.onRetry();
  }

  #resumeAppends(freeBytes: number): void {
    this.#rejection = undefined;
    this.#overflowBytes = 0;
    this.#mustRetry = false;
    this.#options.logger.info("disk space is available again; resuming appends", { freeBytes });
    this.#options.onRetry();
  }

  #poll(): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#options.clock.setTimer(spacePollMs, () => {
      this.#timer = undefined;
      this.checkInBackground();
    });
  }
}
