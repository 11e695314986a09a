// Decides when a store has many logs, and keeps the two files that their recovery uses: the ballast and the settled
// marker. Rules: docs/formats/journal.md, "Many logs".

import { featureLevels, type TopicConfig } from "@varve/model";
import type { OpenedDirectory } from "../store/opened-directory.ts";
import type { SpaceMonitor } from "../store/space-monitor.ts";
import { Ballast } from "./ballast.ts";
import { filesPerLog } from "./deferred-writes.ts";
import { SettledMarker } from "./settled-marker.ts";

export interface ManyLogsOptions {
  readonly opened: OpenedDirectory;
  readonly space: SpaceMonitor;
  /** Counts the logs, with those that are being created. */
  readonly logCount: () => number;
  readonly isStoreOpen: () => boolean;
  readonly onFailure: (error: unknown) => void;
}

export class ManyLogs {
  readonly ballast: Ballast;
  readonly #options: ManyLogsOptions;
  readonly #settled: SettledMarker;
  #mayWriteSettled = false;

  constructor(options: ManyLogsOptions) {
    const { opened, logCount, onFailure } = options;
    const { context } = opened;
    this.#options = options;
    this.ballast = new Ballast({ context, freeBytesMin: opened.options.diskFreeBytesMin, logCount, onFailure });
    this.#settled = new SettledMarker(opened.ports.disk, opened.generation);
    context.beforeDiscard = () => this.#settled.revoke();
  }

  async start(logs: Iterable<{ readonly segments: { readonly isDirty: boolean } }>): Promise<void> {
    // A log is dirty if opening it after a clean shutdown had to change its files.
    if ([...logs].some(({ segments }) => segments.isDirty)) await this.#settled.revoke();
    await this.ballast.adjust();
  }

  /** Takes effect at the next `noteLogCount`. */
  noteFeatureLevel(level: number): void {
    this.#mayWriteSettled ||= level >= featureLevels.settledMarker;
  }

  /** Updates `SegmentContext.hasManyLogs`, the ballast and the marker. */
  noteLogCount(count: number): void {
    const { opened, isStoreOpen, onFailure } = this.#options;
    const { context } = opened;
    context.hasManyLogs ||= count >= context.writeFiles.idleFilesMax;
    void this.ballast.adjust();
    if (context.hasManyLogs && this.#mayWriteSettled && isStoreOpen()) this.#settled.write().catch(onFailure);
  }

  /** Whether a new log's files should wait for its first sync, if the ballast covers them. */
  prefersDeferral(config: TopicConfig): boolean {
    const { opened, space, logCount } = this.#options;
    // Every log may have yet to make its files, and an acked creation can no longer be rejected.
    const hasRoom = space.rejection === undefined && space.freeFiles > (logCount() + 1) * filesPerLog;
    return opened.context.hasManyLogs && config.durability === "fsync" && hasRoom;
  }

  /** Resolves when the marker's I/O has finished. */
  close(): Promise<void> {
    return this.#settled.close();
  }
}
