// Decides which work a store defers, and keeps what recovery needs for it.

import { type Generation, invariant, type TopicConfig } from "@varve/model";
import type { Clock, Disk } from "@varve/runtime";
import { Ballast } from "./ballast.ts";
import { removeBallast } from "./ballast-file.ts";
import { type DeferredWrites, deferredFileBytesMax, filesPerLog } from "./deferred-writes.ts";
import { SettledMarker } from "./settled-marker.ts";

/** The largest append that is deferred although its file is open. A larger one is worth a write of its own. */
const gatheredAppendBytesMax = 2_048;

/** The thresholds from which a store defers work. */
export interface DeferralThresholds {
  /** The number of logs from which a store defers creating their files. */
  readonly manyLogsMin: number;
  /** See `JournalTuning.busyAppendsMin`. */
  readonly busyAppendsMin: number;
}

/** What {@link Deferral} needs from a store that has recovered. */
export interface ServingOptions {
  readonly generation: Generation;
  /** The free space below which the store rejects appends. */
  readonly freeBytesMin: number;
  /** Whether the disk accepts writes, and has this many free inodes. */
  readonly hasSpaceFor: (files: number) => boolean;
  /** Counts the store's logs, including those that are being created. */
  readonly logCount: () => number;
  readonly isStoreOpen: () => boolean;
  readonly onFailure: (error: unknown) => void;
}

interface Serving {
  readonly options: ServingOptions;
  readonly ballast: Ballast;
  readonly marker: SettledMarker;
}

/** The phase of the store, which decides whether it may defer work. The phases follow each other in this order. */
type DeferralState =
  /**
   * The store is recovering. It acks nothing, so it reserves no disk space, and only memory limits the deferred
   * appends.
   */
  | { readonly kind: "recovering" }
  /**
   * The store is serving. It defers only the work that the {@link Ballast} covers. A store with a few quiet logs has
   * no ballast, and defers nothing.
   */
  | ({ readonly kind: "serving" } & Serving)
  /** The store is closing or has failed. The ballast keeps its size. */
  | ({ readonly kind: "stopped" } & Serving);

/**
 * A store *defers* two kinds of work. A small append stays in memory if its segment is busy, so that many share one
 * write, or has no descriptor. And a store with many logs, which cannot create and sync each one's files at once,
 * defers the creation of a log's directory. Both are journaled and acked as usual. The files get them at the log's
 * next sync, or else from recovery, which replays the journal. Rules: docs/formats/journal.md, "Deferred work".
 */
export class Deferral {
  readonly writes: DeferredWrites;
  readonly #ports: { readonly disk: Disk; readonly clock: Clock };
  readonly #thresholds: DeferralThresholds;
  #state: DeferralState = { kind: "recovering" };
  #hasManyLogs = false;
  /** Whether the store has had many logs or a busy one. */
  #needsBallast = false;
  /** Whether the cluster's feature level allows the {@link SettledMarker}. */
  #mayWriteMarker = false;

  /** Starts in the recovering phase. */
  constructor(
    ports: { readonly disk: Disk; readonly clock: Clock },
    writes: DeferredWrites,
    thresholds: DeferralThresholds,
  ) {
    this.writes = writes;
    this.#ports = ports;
    this.#thresholds = thresholds;
  }

  /**
   * Whether the store has had so many logs, at any time since it was opened, that it defers creating their files. The
   * threshold is `manyLogsMin`.
   */
  get hasManyLogs(): boolean {
    return this.#hasManyLogs;
  }

  /** Notes that the store has finished recovery. From now on, the {@link Ballast} must cover all deferred work. */
  endRecovery(options: ServingOptions): void {
    invariant(this.#state.kind === "recovering", "a store finished its recovery twice");
    const mayResize = () => this.#state.kind === "serving" && this.#needsBallast;
    const mayShrink = () => this.#hasManyLogs;
    const ballast = new Ballast({ ...options, ports: this.#ports, writes: this.writes, mayResize, mayShrink });
    const marker = new SettledMarker(this.#ports.disk, options.generation);
    this.#state = { kind: "serving", options, ballast, marker };
  }

  /**
   * Creates the {@link Ballast}, if the store has many logs. Call before the first append.
   * @param hasDirtyLogs whether opening the logs has changed their files without syncing them.
   */
  async createBallast(hasDirtyLogs: boolean): Promise<void> {
    const { marker, ballast } = this.#serving;
    if (hasDirtyLogs) await marker.revoke();
    await ballast.adjust();
  }

  /**
   * Allows the {@link SettledMarker}, which earlier releases would not keep true. It takes effect at the next
   * `noteLogCount`.
   */
  allowMarker(): void {
    this.#mayWriteMarker = true;
  }

  /** Notes how many logs the store has. With many, it resizes the ballast and writes the {@link SettledMarker}. */
  noteLogCount(count: number): void {
    this.#hasManyLogs ||= count >= this.#thresholds.manyLogsMin;
    this.#needsBallast ||= this.#hasManyLogs;
    if (this.#state.kind === "recovering") return;
    const { ballast, marker, options } = this.#state;
    void ballast.adjust();
    if (this.#hasManyLogs && this.#mayWriteMarker && options.isStoreOpen()) marker.write().catch(options.onFailure);
  }

  /**
   * Decides whether a journaled append to a segment whose file is closed may wait in memory, instead of opening
   * the file.
   * @returns true if it may, and false if the segment must be opened. A promise means that more disk space is
   * being reserved for such appends: ask again once it resolves.
   */
  admitAppend(path: string, bytes: number): boolean | Promise<void> {
    const fits = this.writes.fitsInMemory(path, bytes);
    if (this.#state.kind === "recovering") return fits;
    const { ballast } = this.#state;
    if (fits) void ballast.adjust();
    if (fits && this.writes.coversAppend(bytes)) return true;
    return bytes <= deferredFileBytesMax && (ballast.awaitedGrowth ?? false);
  }

  /**
   * Decides whether a journaled append to an open file may wait in memory, to share a write with later ones. A quiet
   * segment gains nothing from that, so its file stays up to date.
   * @param recentAppends see `WriteFile.recentAppends`.
   */
  gathersAppend(path: string, bytes: number, recentAppends: number): boolean {
    if (bytes > gatheredAppendBytesMax || recentAppends < this.#thresholds.busyAppendsMin) return false;
    if (this.#state.kind !== "serving" || !this.writes.fitsInMemory(path, bytes)) return false;
    if (this.writes.coversAppend(bytes)) return true;
    this.#needsBallast = true;
    void this.#state.ballast.adjust();
    return false;
  }

  /**
   * Starts reserving more disk space, if only the lack of it keeps a new log's files from being created later (see
   * `admitsCreation`).
   * @returns a promise for the end of that attempt, if one was started.
   */
  prepareCreation(config: TopicConfig): Promise<void> | undefined {
    const { ballast } = this.#serving;
    return this.#suitsCreation(config) && !ballast.coversNewLog ? ballast.growForNewLog() : undefined;
  }

  /**
   * Whether creating a new log's files may be deferred until its first sync. If so, the caller must register the
   * deferred creation before it next awaits.
   */
  admitsCreation(config: TopicConfig): boolean {
    return this.#suitsCreation(config) && this.#serving.ballast.coversNewLog;
  }

  /**
   * Removes the {@link SettledMarker}. Await this before truncating the bytes of a failed append, because the journal
   * does not record that truncation.
   * @throws {DiskError}
   */
  async beforeUnjournaledTruncation(): Promise<void> {
    if (this.#state.kind !== "recovering") await this.#state.marker.revoke();
  }

  /** Stops resizing the {@link Ballast}. Resolves when a running resize has finished. */
  async stop(): Promise<void> {
    this.#state = { ...this.#serving, kind: "stopped" };
    await this.#state.ballast.resizing;
  }

  /** Deletes the {@link Ballast}. Call once every log is closed, so that no work is still deferred. */
  async removeBallast(): Promise<void> {
    await this.stop();
    if (this.#needsBallast) await removeBallast(this.#ports.disk);
  }

  /** Resolves when any write of the {@link SettledMarker} has finished. */
  awaitMarker(): Promise<void> {
    return this.#serving.marker.close();
  }

  get #serving(): Serving {
    invariant(this.#state.kind !== "recovering", "a store is used before its recovery has finished");
    return this.#state;
  }

  #suitsCreation(config: TopicConfig): boolean {
    const { hasSpaceFor, logCount } = this.#serving.options;
    // Every log may have yet to make its files, and an acked creation can no longer be rejected.
    return this.#hasManyLogs && config.durability === "fsync" && hasSpaceFor((logCount() + 1) * filesPerLog);
  }
}
