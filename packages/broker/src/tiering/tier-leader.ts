// The background work of a tiered partition's leader: uploads, retention, and the bucket's upkeep.
// Each is a task of its own, so a store that hangs does not stop retention.

import type { TierSizes } from "@varve/api";
import { ClusterError, type Offset, type TopicId } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { deletionTimeMs } from "@varve/runtime";
import {
  bytesOf,
  indexAfter,
  LocalCorruptionError,
  liveSegments,
  type ReadFailure,
  type RemoteSegment,
  type RetentionInput,
  retentionStart,
  skipMissingRecords,
  type Tier,
  TieredHistory,
  uploadAround,
  uploadNext,
  withStart,
} from "@varve/tiered";
import { BucketGate } from "./bucket-gate.ts";
import { BucketUpkeep } from "./bucket-upkeep.ts";
import type { TieringContext } from "./context.ts";
import { LocalRetention } from "./local-retention.ts";
import { ReadStatus } from "./read-status.ts";
import { RetriedTask, type RetriedTaskOptions } from "./retried-task.ts";

/** Health reports a backlog of segments to upload that has lasted this long, and either is large or does not move. */
const backlogMsMax = 30_000;
const backlogSegmentsMax = 4;

export class TierLeader {
  readonly history: TieredHistory;
  readonly tasks: readonly RetriedTask[];
  readonly #context: TieringContext;
  readonly #partition: Partition;
  readonly #tier: Tier;
  readonly #upkeep: BucketUpkeep;
  readonly #localRetention: LocalRetention;
  readonly #gate: BucketGate;
  readonly #reads: ReadStatus;
  #retentionDueMs = 0;
  /** When the backlog of segments to upload was last empty. `#progressMs` is when it last was empty or shrank. */
  #caughtUpMs: number;
  #progressMs: number;

  constructor(context: TieringContext, partition: Partition, tier: Tier, taskOptions: RetriedTaskOptions) {
    this.#context = context;
    this.#partition = partition;
    this.#tier = tier;
    this.#reads = new ReadStatus(context.clock, taskOptions.logger);
    this.history = new TieredHistory(tier, (failure) => this.#reads.note(failure));
    this.#gate = new BucketGate(context, tier);
    const checkStore = () => this.#gate.pass();
    this.#upkeep = new BucketUpkeep(context, tier, checkStore);
    this.#caughtUpMs = context.clock.monotonicMs();
    this.#progressMs = this.#caughtUpMs;
    const source = { leadership: () => this.#leadership, retentionInput: () => this.#retentionInput, checkStore };
    this.#localRetention = new LocalRetention(context, tier, this.#upkeep, source, taskOptions);
    this.tasks = [
      new RetriedTask("upload segments", taskOptions, () => this.#upload()),
      new RetriedTask("apply retention", taskOptions, () => this.#retain()),
      ...this.#localRetention.tasks,
      new RetriedTask("update the bucket", taskOptions, () => this.#upkeep.step()),
    ];
  }

  get sizes(): TierSizes {
    const { log, manifest } = this.#tier;
    const segments = liveSegments(manifest.current);
    return {
      localStartOffset: log.logStart,
      remoteEndOffset: manifest.current.endOffset,
      remoteBytes: bytesOf(segments),
      remoteSegments: segments.length,
      pendingBytes: this.pendingBytes,
    };
  }

  get pendingBytes(): number {
    const { log, manifest } = this.#tier;
    return log.tiering.closedBytesFrom(manifest.current.endOffset);
  }

  get isBehind(): boolean {
    const nowMs = this.#context.clock.monotonicMs();
    const isLarge = this.pendingBytes > backlogSegmentsMax * this.#partition.config["segment.bytes"];
    return this.pendingBytes > 0 && nowMs - (isLarge ? this.#caughtUpMs : this.#progressMs) > backlogMsMax;
  }

  get hasUnknownSegments(): boolean {
    return this.#upkeep.hasUnknownSegments;
  }

  get keptTopics(): readonly TopicId[] {
    return this.#upkeep.keptTopics;
  }

  get missingSegments(): readonly RemoteSegment[] {
    return this.#upkeep.missing;
  }

  get readFailure(): ReadFailure | undefined {
    return this.#reads.failure;
  }

  /**
   * Commits a new log start offset. The objects below it are deleted in the background.
   * @param start at most the high watermark.
   * @throws {ClusterError}
   */
  async raiseStart(start: Offset): Promise<void> {
    const { log, manifest } = this.#tier;
    await skipMissingRecords(this.#tier);
    await manifest.change((current) => withStart(current, start, log.tiering.epochsBetween(current.endOffset, start)));
  }

  get #leadership(): Leadership {
    const led = this.#partition.led(this.#tier.manifest.current.leaderEpoch);
    if (led.kind === "failed") throw new ClusterError(led.failure.code, led.failure.message);
    return led.leadership;
  }

  get #retentionInput(): RetentionInput {
    const { log, manifest, clock } = this.#tier;
    const tailBytes = this.pendingBytes + log.tiering.activeBytes;
    return { manifest: manifest.current, config: this.#partition.config, nowMs: deletionTimeMs(clock), tailBytes };
  }

  async #upload(): Promise<"more" | undefined> {
    const { clock, uploads } = this.#context;
    await skipMissingRecords(this.#tier);
    if (this.pendingBytes === 0) {
      this.#caughtUpMs = clock.monotonicMs();
      this.#progressMs = this.#caughtUpMs;
      return undefined;
    }
    await this.#gate.pass();
    const hasUploaded = await uploads
      .run(() => this.#uploadNext(), this.#tier.signal)
      .catch((error: unknown) => {
        this.#upkeep.expectLeftovers();
        throw error;
      });
    if (!hasUploaded) return undefined;
    this.#progressMs = clock.monotonicMs();
    this.#localRetention.request();
    return "more";
  }

  async #uploadNext(): Promise<boolean> {
    const { broker, logger } = this.#context;
    try {
      return await uploadNext(this.#tier, this.#leadership.lastStableOffset);
    } catch (error) {
      // Another replica may have the range intact, and would delete it once the manifest has passed it.
      if (!(error instanceof LocalCorruptionError) || broker.repairs?.isLost(this.#partition.id, error.from) === false)
        throw error;
      await uploadAround(this.#tier, this.#leadership.lastStableOffset, error);
      const fields = { partition: this.#tier.name, from: error.from, resumeAt: error.resumeAt, reason: error.message };
      logger.error("no replica has a corrupt range intact; the remote segments have a gap there", fields);
      return true;
    }
  }

  async #retain(): Promise<void> {
    const { clock, broker, expiryGateOf } = this.#context;
    if (clock.monotonicMs() < this.#retentionDueMs) return;
    const { highWatermark } = this.#leadership;
    const wanted = await this.#retentionStart(highWatermark, highWatermark);
    const gate = expiryGateOf(this.#partition.id);
    const keepFrom = (await gate?.(wanted)) ?? wanted;
    const floor = (await gate?.floor?.(wanted)) ?? wanted;
    const byAge = Math.min(floor, keepFrom) as Offset;
    await this.raiseStart(await this.#retentionStart(byAge, gate?.limitsSize ? byAge : floor));
    this.#retentionDueMs = clock.monotonicMs() + broker.settings["log.retention.check.interval.ms"];
  }

  /**
   * The log start offset that retention calls for. Once every remote segment has expired, segments that await
   * their upload expire too, so that an outage of the store fills no disk.
   */
  async #retentionStart(byAge: Offset, bySize: Offset): Promise<Offset> {
    const input = this.#retentionInput;
    const start = retentionStart(input, { byAge, bySize });
    if (indexAfter(input.manifest, start) < input.manifest.segments.length) return start;
    return Math.max(start, (await this.#tier.log.tiering.expiredEnd(bySize, byAge)) ?? start) as Offset;
  }
}
