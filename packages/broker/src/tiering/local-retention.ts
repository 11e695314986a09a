// Deletes a tiered leader's local segments under `local.retention.*`, each only once its objects are known to be
// intact, and uploads those again that are not. Followers delete what their leader has deleted.

import { ClusterError, failureOf, featureLevels, type NodeId, type Offset } from "@varve/model";
import type { Leadership } from "@varve/partition";
import {
  indexAfter,
  localRetentionStart,
  type RemoteSegment,
  type RetentionInput,
  type Tier,
  uploadAgain,
} from "@varve/tiered";
import { attempt } from "../calls/attempt.ts";
import type { BucketUpkeep } from "./bucket-upkeep.ts";
import type { TieringContext } from "./context.ts";
import { RetriedTask, type RetriedTaskOptions } from "./retried-task.ts";

/**
 * How long after an upload or a verification a segment's remote objects count as intact, so that its local copy
 * may be deleted.
 */
const trustMs = 60_000;
const followerCheckMsMax = 30_000;

export interface LocalRetentionSource {
  /**
   * Returns the partition's leader state.
   * @throws {ClusterError} unless this broker leads.
   */
  leadership(): Leadership;
  retentionInput(): RetentionInput;
  /** Resolves once the leader may change the bucket. See `BucketGate.pass`. */
  checkStore(): Promise<void>;
}

export class LocalRetention {
  readonly tasks: readonly RetriedTask[];
  readonly #context: TieringContext;
  readonly #tier: Tier;
  readonly #upkeep: BucketUpkeep;
  readonly #source: LocalRetentionSource;
  readonly #deletion: RetriedTask;
  readonly #verification: RetriedTask;
  /** The followers that have read one of this partition's segments from their object store. */
  readonly #sharingFollowers = new Set<NodeId>();
  #verified: { readonly baseOffset: Offset; readonly atMs: number } | undefined;

  constructor(
    context: TieringContext,
    tier: Tier,
    upkeep: BucketUpkeep,
    source: LocalRetentionSource,
    taskOptions: RetriedTaskOptions,
  ) {
    this.#context = context;
    this.#tier = tier;
    this.#upkeep = upkeep;
    this.#source = source;
    // Separate tasks, so that expired records leave the disk while the store hangs.
    this.#deletion = new RetriedTask("delete local segments", taskOptions, () => this.#delete());
    this.#verification = new RetriedTask("verify remote segments", taskOptions, () => this.#verify());
    const upload = new RetriedTask("upload missing segments again", taskOptions, () => this.#uploadMissing());
    this.tasks = [upload, this.#verification, this.#deletion];
  }

  /** Starts deleting the local segments that retention allows. Call after an upload. */
  request(): void {
    this.#deletion.request();
  }

  /**
   * Returns the offset below which a tiered partition's local records may be deleted now, and the next segment
   * that may be deleted once its remote objects are verified.
   */
  #plan(): { readonly start: Offset; readonly unverified?: RemoteSegment } {
    const { log, manifest } = this.#tier;
    const { current } = manifest;
    // The disks have the last copy of a missing segment.
    const held = this.#upkeep.missing.find(({ endOffset }) => endOffset > log.logStart);
    const { highWatermark } = this.#source.leadership();
    const limit = Math.min(highWatermark, Math.max(held?.baseOffset ?? Infinity, current.startOffset));
    const start = localRetentionStart(this.#source.retentionInput(), log.logStart, limit as Offset);
    const from = Math.max(log.logStart, current.startOffset) as Offset;
    const leaving = current.segments.slice(indexAfter(current, from), indexAfter(current, start));
    const unverified =
      this.#uncheckedFollowers().length > 0 ? leaving[0] : leaving.find((one) => !this.#isTrusted(one));
    if (unverified === undefined) return { start };
    return { start: leaving[leaving.indexOf(unverified) - 1]?.endOffset ?? from, unverified };
  }

  /**
   * The ISR members that are not known to share this broker's store. With a local or unmounted directory as the store,
   * a deletion would leave one copy, which no other leader can read.
   */
  #uncheckedFollowers(): readonly NodeId[] {
    const { nodeId, metadata } = this.#context.broker;
    if (metadata.image.featureLevel < featureLevels.safeDefaults) return [];
    return this.#source.leadership().inSyncReplicas.filter((id) => id !== nodeId && !this.#sharingFollowers.has(id));
  }

  async #checkFollowers({ baseOffset, uploadId }: RemoteSegment): Promise<void> {
    const { broker, clock } = this.#context;
    const { name, log, signal } = this.#tier;
    for (const follower of this.#uncheckedFollowers()) {
      await attempt(clock, followerCheckMsMax, signal, async (within) =>
        broker.peers.node(follower).checkRemoteSegment({ id: log.id, baseOffset, uploadId }, within),
      ).catch((error: unknown) => {
        const problem = `broker ${follower} cannot read its remote segments (${failureOf(error).message})`;
        const hint = "does remote.storage.url name the same store on every broker?";
        throw new ClusterError("KAFKA_STORAGE_ERROR", `${name}: ${problem}; ${hint}`);
      });
      this.#sharingFollowers.add(follower);
    }
  }

  #isTrusted({ baseOffset, uploadedAtMs }: RemoteSegment): boolean {
    const { clock } = this.#context;
    if (Math.abs(clock.wallMs() - uploadedAtMs) < trustMs) return true;
    return this.#verified?.baseOffset === baseOffset && clock.monotonicMs() - this.#verified.atMs < trustMs;
  }

  async #delete(): Promise<"more" | undefined> {
    const { log } = this.#tier;
    const { start, unverified } = this.#plan();
    if (start <= log.logStart) {
      if (unverified !== undefined) this.#verification.request();
      return undefined;
    }
    const leadership = this.#source.leadership();
    await log.raiseLogStart(start);
    leadership.logStartRaised();
    return "more";
  }

  async #verify(): Promise<void> {
    const { clock, uploads, logger } = this.#context;
    const { name, log, manifest, archive, signal } = this.#tier;
    const { start, unverified: segment } = this.#plan();
    if (segment === undefined || start > log.logStart) return;
    const { baseOffset } = segment;
    await this.#source.checkStore();
    const isTrusted = this.#isTrusted(segment);
    if (isTrusted || (await uploads.run(() => archive.isIntact(log.id, segment, signal), signal))) {
      if (!isTrusted) this.#verified = { baseOffset, atMs: clock.monotonicMs() };
      await this.#checkFollowers(segment);
      return this.#deletion.request();
    }
    // Retention, also that of a later leader, may have deleted the objects.
    await manifest.confirm();
    if (segment.endOffset <= manifest.current.startOffset) return;
    logger.error("a remote segment is missing or corrupt; its records stay on disk", { partition: name, baseOffset });
    this.#upkeep.noteCorrupt(segment);
  }

  async #uploadMissing(): Promise<void> {
    const { uploads, logger } = this.#context;
    const { name, log, signal } = this.#tier;
    for (const segment of this.#upkeep.missing.filter(({ baseOffset }) => baseOffset >= log.logStart)) {
      if (!(await uploads.run(() => uploadAgain(this.#tier, segment), signal))) continue;
      this.#upkeep.noteUploaded(segment);
      logger.warn("uploaded a missing remote segment again", { partition: name, baseOffset: segment.baseOffset });
    }
  }
}
