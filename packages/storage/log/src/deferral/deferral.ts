// Decides which work a store defers, and keeps what recovery needs for it.
//
// A store with many logs cannot keep a descriptor for each, nor create and sync each one's files at once. So it
// *defers* two kinds of work: the creation of a log's directory, and a small append to a segment that has no
// descriptor. Both are journaled and acked as usual. The files get them at the log's next sync, or else from
// recovery, which replays the journal. Rules: docs/formats/journal.md, "Many logs".

import { featureLevels, type Generation, invariant, type TopicConfig } from "@varve/model";
import type { Clock, Disk } from "@varve/runtime";
import { Ballast } from "./ballast.ts";
import { removeBallast } from "./ballast-file.ts";
import { type DeferredWrites, deferredFileBytesMax, filesPerLog } from "./deferred-writes.ts";
import { SettledMarker } from "./settled-marker.ts";

/** What `Deferral` needs from a store that has recovered its logs. */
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

/** The phase of the store, which decides what work may be deferred. The phases follow each other in this order. */
type DeferralState =
  /**
   * The store is recovering. It acks nothing, so it reserves no disk space, and only memory limits the deferred
   * appends.
   */
  | { readonly kind: "recovering" }
  /**
   * The store is serving. Work is deferred only as far as the ballast file has reserved disk space for it. A store
   * with few logs has no ballast, and defers nothing.
   */
  | ({ readonly kind: "serving" } & Serving)
  /** The store is closing or has failed. The ballast file keeps its size. */
  | ({ readonly kind: "stopped" } & Serving);

export class Deferral {
  readonly writes: DeferredWrites;
  readonly #ports: { readonly disk: Disk; readonly clock: Clock };
  readonly #manyLogsMin: number;
  #state: DeferralState = { kind: "recovering" };
  #hasManyLogs = false;
  /**
   * Whether the cluster's feature level allows the marker file that lets recovery skip fsyncs (see
   * `SettledMarker`).
   */
  #mayWriteMarker = false;

  /**
   * Starts in the recovering phase.
   * @param manyLogsMin the number of logs from which a store defers work.
   */
  constructor(ports: { readonly disk: Disk; readonly clock: Clock }, writes: DeferredWrites, manyLogsMin: number) {
    this.writes = writes;
    this.#ports = ports;
    this.#manyLogsMin = manyLogsMin;
  }

  /** Whether the store has had enough logs to defer work (`manyLogsMin`) at any time since it was opened. */
  get hasManyLogs(): boolean {
    return this.#hasManyLogs;
  }

  /**
   * Ends the recovering phase. From now on, work is deferred only if the ballast file has reserved disk space for
   * it.
   */
  endRecovery(options: ServingOptions): void {
    invariant(this.#state.kind === "recovering", "a store finished its recovery twice");
    const mayResize = () => this.#state.kind === "serving" && this.#hasManyLogs;
    const ballast = new Ballast({ ...options, ports: this.#ports, writes: this.writes, mayResize });
    const marker = new SettledMarker(this.#ports.disk, options.generation);
    this.#state = { kind: "serving", options, ballast, marker };
  }

  /**
   * Creates the ballast file if the store has many logs. Call before the first append.
   * @param hasDirtyLogs whether opening the logs has changed their files without syncing them.
   */
  async createBallast(hasDirtyLogs: boolean): Promise<void> {
    const { marker, ballast } = this.#serving;
    if (hasDirtyLogs) await marker.revoke();
    await ballast.adjust();
  }

  /**
   * Notes the cluster's feature level, which may allow the settled marker. It takes effect at the next
   * `noteLogCount`.
   */
  noteFeatureLevel(level: number): void {
    this.#mayWriteMarker ||= level >= featureLevels.settledMarker;
  }

  /**
   * Notes how many logs the store has, and updates `hasManyLogs`, the ballast file's size and the settled marker
   * to match.
   */
  noteLogCount(count: number): void {
    this.#hasManyLogs ||= count >= this.#manyLogsMin;
    if (this.#state.kind === "recovering") return;
    const { ballast, marker, options } = this.#state;
    void ballast.adjust();
    if (this.#hasManyLogs && this.#mayWriteMarker && options.isStoreOpen()) marker.write().catch(options.onFailure);
  }

  /**
   * Decides on a journaled append to a segment that has no descriptor.
   * @returns true if the append may be deferred now, and false if the segment must be opened. A promise means that
   *   the ballast is growing: ask again once it resolves.
   */
  admitAppend(path: string, bytes: number): boolean | Promise<void> {
    // A serving store with few logs has a ballast of 0 bytes, and so no capacity.
    if (this.writes.requestCapacity(path, bytes)) return true;
    if (this.#state.kind === "recovering" || bytes > deferredFileBytesMax) return false;
    return this.#state.ballast.awaitedGrowth ?? false;
  }

  /** Starts to grow the ballast if only its size keeps `admitsCreation` false. @returns that growth, if any. */
  prepareCreation(config: TopicConfig): Promise<void> | undefined {
    const { ballast } = this.#serving;
    return this.#suitsCreation(config) && !ballast.coversNewLog ? ballast.growForNewLog() : undefined;
  }

  /** Whether a new log's files may wait for its first sync. The caller must defer them before it next awaits. */
  admitsCreation(config: TopicConfig): boolean {
    return this.#suitsCreation(config) && this.#serving.ballast.coversNewLog;
  }

  /**
   * Revokes the settled marker. Await this before truncating the bytes of a failed append, which no journal frame
   * records.
   * @throws {DiskError}
   */
  async beforeUnjournaledTruncation(): Promise<void> {
    if (this.#state.kind !== "recovering") await this.#state.marker.revoke();
  }

  /** Keeps the ballast file at its size from now on. Resolves when its I/O has finished. */
  async stop(): Promise<void> {
    this.#state = { ...this.#serving, kind: "stopped" };
    await this.#state.ballast.resizing;
  }

  /** Stops resizing the ballast file, and deletes it. Call once every log is closed, so that no work is deferred. */
  async removeBallast(): Promise<void> {
    await this.stop();
    if (this.#hasManyLogs) await removeBallast(this.#ports.disk);
  }

  /** Resolves when the settled marker's I/O has finished. */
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
