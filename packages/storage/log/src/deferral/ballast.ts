// Sizes the ballast. Rules: docs/formats/journal.md, "The ballast file".

import type { Clock, Disk } from "@varve/runtime";
import { growBallast, isShortage, shrinkBallast } from "./ballast-file.ts";
import { type DeferredWrites, deferredFileBytesMax, emptyLogBytes } from "./deferred-writes.ts";

/** The space that is reserved per log beyond its deferred work, to cover appends while the ballast grows. */
const slackBytesPerLog = 16_384;
const slackBytesMin = 65_536;
const slackBytesMax = 134_217_728;
/** The backoff after a failed resize. */
const retryMs = 1_000;

export interface BallastOptions {
  readonly ports: { readonly disk: Disk; readonly clock: Clock };
  readonly writes: DeferredWrites;
  /** Whether the ballast may be resized: from when the store first needs it until the store stops. */
  readonly mayResize: () => boolean;
  /** Whether the ballast may get smaller. With few logs it stays small anyway, and would only go up and down. */
  readonly mayShrink: () => boolean;
  readonly freeBytesMin: number;
  /** Counts the store's logs, including those that are being created. */
  readonly logCount: () => number;
  readonly onFailure: (error: unknown) => void;
}

/**
 * The *ballast* is a placeholder file that reserves disk space for deferred work (see `Deferral`). It is kept a
 * little larger than that work, and never smaller.
 */
export class Ballast {
  readonly #options: BallastOptions;
  readonly #deferred: DeferredWrites;
  /** The disk space that the log creations waiting in `growForNewLog` need. */
  #awaitedBytes = 0;
  #resizing: Promise<void> | undefined;
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: BallastOptions) {
    this.#options = options;
    this.#deferred = options.writes;
    this.#deferred.diskBytesMax = 0;
    this.#deferred.onWritten = () => void this.adjust();
    this.#deferred.onNoSpace = () => this.#releaseSlack();
  }

  /**
   * Whether enough disk space is reserved to ack one more log's creation before its files are made. The caller must
   * register that deferred creation before it next awaits.
   */
  get coversNewLog(): boolean {
    return this.#deferred.diskBytes + emptyLogBytes <= this.#deferred.diskBytesMax;
  }

  /**
   * The running resize, if deferred appends have used the ballast up. Waiting for it costs a burst of appends less
   * than opening every segment.
   */
  get awaitedGrowth(): Promise<void> | undefined {
    return this.#deferred.coversAppend(deferredFileBytesMax) ? undefined : this.#resizing;
  }

  /** Tries to grow the ballast until it {@link coversNewLog}. Concurrent calls share one growth. */
  async growForNewLog(): Promise<void> {
    this.#awaitedBytes += emptyLogBytes;
    // A resize that is already running may not count this log.
    await this.#resizing;
    if (this.#deferred.diskBytes + this.#awaitedBytes > this.#deferred.diskBytesMax) await this.adjust();
    this.#awaitedBytes -= emptyLogBytes;
  }

  /**
   * Resizes the ballast, if its spare space is off the target by more than half.
   * @returns the running resize, if any.
   */
  adjust(): Promise<void> | undefined {
    const { ports, mayResize, mayShrink } = this.#options;
    if (this.#resizing !== undefined || !mayResize()) return this.#resizing;
    const excessBytes = this.#deferred.diskBytesMax - this.#targetBytes;
    if (Math.abs(excessBytes) <= this.#slackBytes / 2 || (excessBytes > 0 && !mayShrink())) return undefined;
    if (ports.clock.monotonicMs() < this.#retryAtMs) return undefined;
    return this.#track(excessBytes < 0 ? this.#grow() : this.#shrink(this.#targetBytes));
  }

  /**
   * Gives a full disk the space that no deferred work needs, so that a segment can write its appends. That frees
   * their reservation for the next segment.
   */
  #releaseSlack(): void {
    const { diskBytes, diskBytesMax } = this.#deferred;
    if (this.#resizing !== undefined || !this.#options.mayResize() || diskBytes >= diskBytesMax) return;
    this.#backOff();
    void this.#track(this.#shrink(diskBytes));
  }

  #track(resize: Promise<void>): Promise<void> {
    this.#resizing = resize
      .catch((error: unknown) => {
        this.#backOff();
        if (!isShortage(error)) this.#options.onFailure(error);
      })
      .then(() => {
        this.#resizing = undefined;
        void this.adjust();
      });
    return this.#resizing;
  }

  /** The running resize, if any. */
  get resizing(): Promise<void> | undefined {
    return this.#resizing;
  }

  get #slackBytes(): number {
    return Math.min(slackBytesMax, slackBytesMin + this.#options.logCount() * slackBytesPerLog);
  }

  get #targetBytes(): number {
    return this.#deferred.diskBytes + this.#awaitedBytes + this.#slackBytes;
  }

  async #grow(): Promise<void> {
    const { ports, mayResize, freeBytesMin } = this.#options;
    const { freeBytes } = await ports.disk.space();
    const [fromBytes, toBytes] = [this.#deferred.diskBytesMax, this.#targetBytes];
    if (toBytes <= fromBytes || !mayResize()) return;
    // A running broker writes its deferred work beside the ballast, and that must not get appends rejected.
    if (freeBytes - (toBytes - fromBytes) < toBytes + 2 * freeBytesMin) return this.#backOff();
    await growBallast(ports, fromBytes, toBytes);
    this.#deferred.diskBytesMax = toBytes;
  }

  #shrink(toBytes: number): Promise<void> {
    this.#deferred.diskBytesMax = toBytes;
    return shrinkBallast(this.#options.ports.disk, this.#deferred.diskBytesMax);
  }

  #backOff(): void {
    this.#retryAtMs = this.#options.ports.clock.monotonicMs() + retryMs;
  }
}
