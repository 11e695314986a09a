// Monitors free disk space, rejecting appends before the disk fills and resuming them afterwards.
// Its timer also drives retries after other transient disk errors, which do not block other logs.

import type { Failure } from "@varve/model";
import type { Clock, Disk, DiskError, Logger, Timer } from "@varve/runtime";

/** The polling interval while appends are rejected or a retry is pending. */
export const spacePollMs = 1_000;
/** Free space is also checked after every `freeBytesMin / appendedShare` bytes appended. */
const appendedShare = 8;
/** Appends resume at this multiple of `freeBytesMin`. */
const resumeFactor = 1.5;

/** How long a lack of file descriptors is reported after it was last seen. */
const shortageReportMs = 10_000;

export interface SpaceMonitorOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly freeBytesMin: number;
  /** Writes that failed earlier should be retried now. */
  readonly onRetry: () => void;
  readonly onFailure: (error: unknown) => void;
}

export class SpaceMonitor {
  readonly #options: SpaceMonitorOptions;
  #rejection: Failure | undefined;
  /** A write hit a transient error other than a full disk. */
  #mustRetry = false;
  #shortage: { readonly message: string; readonly untilMs: number } | undefined;
  #appendedBytes = 0;
  #isChecking = false;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: SpaceMonitorOptions) {
    this.#options = options;
  }

  /** Why appends are being rejected, if they are. */
  get rejection(): Failure | undefined {
    return this.#rejection;
  }

  /** See `LogStore.descriptorShortage`. */
  get descriptorShortage(): string | undefined {
    const shortage = this.#shortage;
    return shortage !== undefined && this.#options.clock.monotonicMs() < shortage.untilMs ? shortage.message : undefined;
  }

  noteShortage({ kind, message }: DiskError): void {
    if (kind === "too-many-files") this.#shortage = { message, untilMs: this.#options.clock.monotonicMs() + shortageReportMs };
  }

  appended(bytes: number): void {
    this.#appendedBytes += bytes;
    if (this.#appendedBytes * appendedShare < this.#options.freeBytesMin) return;
    this.#appendedBytes = 0;
    this.checkInBackground();
  }

  /** Schedules a retry and, if the disk is full, starts rejecting appends. */
  onTransientError(error: DiskError): void {
    if (error.kind === "no-space") return this.#rejectAppends(0);
    this.noteShortage(error);
    this.#mustRetry = true;
    this.#poll();
  }

  /** Measures free space, and rejects or resumes appends accordingly. */
  async check(): Promise<void> {
    const { freeBytes } = await this.#options.disk.space();
    if (this.#isClosed) return;
    const { freeBytesMin } = this.#options;
    if (freeBytes < freeBytesMin) this.#rejectAppends(freeBytes);
    else if (this.#rejection === undefined) this.#retry();
    else if (freeBytes >= freeBytesMin * resumeFactor) this.#resumeAppends(freeBytes);
    else this.#poll();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Runs `check` in the background, unless one is running. */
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
    if (this.#rejection === undefined) logger.warn("the disk is nearly full: rejecting appends", { freeBytes, freeBytesMin });
    this.#rejection = {
      code: "KAFKA_STORAGE_ERROR",
      message: `the disk has ${freeBytes} bytes free, and appends resume above ${freeBytesMin * resumeFactor}; delete topics or records, shorten the retention, or make the disk larger`,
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
