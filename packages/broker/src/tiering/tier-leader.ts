// The background work of a tiered partition's leader: uploads, retention, and the bucket's upkeep.
// Each is a task of its own, so a store that hangs stops neither retention nor local deletion.

import type { TierSizes } from "@varve/api";
import { ClusterError, type Failure, type Offset } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import {
  bytesOf,
  checkSameStore,
  liveSegments,
  localRetentionStart,
  type RetentionInput,
  retentionStart,
  skipMissingRecords,
  type Tier,
  TieredHistory,
  uploadNext,
  withStart,
} from "@varve/tiered";
import { BucketUpkeep } from "./bucket-upkeep.ts";
import type { TieringContext } from "./context.ts";
import { RetriedTask, type RetriedTaskOptions } from "./retried-task.ts";

/** Health reports a backlog that has lasted this long, and either is large or does not move. */
const backlogMsMax = 30_000;
const backlogSegmentsMax = 4;
/** Health reports a failed read for this long. */
const readFailureMs = 60_000;

export class TierLeader {
  readonly history: TieredHistory;
  readonly tasks: readonly RetriedTask[];
  readonly #context: TieringContext;
  readonly #partition: Partition;
  readonly #tier: Tier;
  readonly #upkeep: BucketUpkeep;
  readonly #localDeletion: RetriedTask;
  #isStoreChecked = false;
  #retentionDueMs = 0;
  /** When the backlog was last empty, and when it last was empty or shrank. */
  #caughtUpMs: number;
  #progressMs: number;
  #readFailure: { readonly failure: Failure; readonly atMs: number } | undefined;

  constructor(context: TieringContext, partition: Partition, tier: Tier, taskOptions: RetriedTaskOptions) {
    this.#context = context;
    this.#partition = partition;
    this.#tier = tier;
    this.history = new TieredHistory(tier, (failure) => this.#noteRead(failure));
    this.#upkeep = new BucketUpkeep(context, tier, () => this.#checkStore());
    this.#caughtUpMs = context.clock.monotonicMs();
    this.#progressMs = this.#caughtUpMs;
    this.#localDeletion = new RetriedTask("delete local segments", taskOptions, () => this.#deleteLocal());
    this.tasks = [
      new RetriedTask("upload segments", taskOptions, () => this.#upload()),
      new RetriedTask("apply retention", taskOptions, () => this.#retain()),
      this.#localDeletion,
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

  get readFailure(): Failure | undefined {
    const last = this.#readFailure;
    return last && this.#context.clock.monotonicMs() - last.atMs < readFailureMs ? last.failure : undefined;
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
    return { manifest: manifest.current, config: this.#partition.config, nowMs: clock.wallMs(), tailBytes };
  }

  /** Only time clears the report of a corrupt object. */
  #noteRead(failure: Failure | undefined): void {
    if (failure !== undefined) this.#readFailure = { failure, atMs: this.#context.clock.monotonicMs() };
    else if (this.#readFailure?.failure.code !== "CORRUPT_MESSAGE") this.#readFailure = undefined;
  }

  async #checkStore(): Promise<void> {
    if (!this.#isStoreChecked) await checkSameStore(this.#tier);
    this.#isStoreChecked = true;
  }

  async #upload(): Promise<"more" | undefined> {
    const { clock, uploads } = this.#context;
    await skipMissingRecords(this.#tier);
    if (this.pendingBytes === 0) {
      this.#caughtUpMs = clock.monotonicMs();
      this.#progressMs = this.#caughtUpMs;
      return undefined;
    }
    const segment = await uploads
      .run(async () => {
        await this.#checkStore();
        return uploadNext(this.#tier, this.#leadership.lastStableOffset);
      }, this.#tier.signal)
      .catch((error: unknown) => {
        this.#upkeep.expectLeftovers();
        throw error;
      });
    if (segment === undefined) return undefined;
    this.#progressMs = clock.monotonicMs();
    this.#localDeletion.request();
    return "more";
  }

  /** Followers delete what their leader has deleted. */
  async #deleteLocal(): Promise<"more" | undefined> {
    const { log } = this.#tier;
    const leadership = this.#leadership;
    const start = localRetentionStart(this.#retentionInput, log.logStart, leadership.highWatermark);
    if (start <= log.logStart) return undefined;
    await log.raiseLogStart(start);
    leadership.logStartRaised();
    return "more";
  }

  async #retain(): Promise<void> {
    const { clock, broker, expiryGateOf } = this.#context;
    if (clock.monotonicMs() < this.#retentionDueMs) return;
    const { highWatermark } = this.#leadership;
    const wanted = retentionStart(this.#retentionInput, { byAge: highWatermark, bySize: highWatermark });
    const gate = expiryGateOf(this.#partition.id);
    const byAge = Math.min(wanted, (await gate?.(wanted)) ?? wanted);
    await this.raiseStart(retentionStart(this.#retentionInput, { byAge, bySize: gate?.limitsSize ? byAge : wanted }));
    this.#retentionDueMs = clock.monotonicMs() + broker.settings["log.retention.check.interval.ms"];
  }
}
