// Decides when a leader copies its manifest to the bucket, deletes expired segments, and lists the
// bucket to find leftovers and missing objects.

import type { TopicImage } from "@varve/metadata";
import type { TopicId } from "@varve/model";
import {
  collectLeftovers,
  copyManifest,
  deleteExpired,
  findMissing,
  hasOwnManifest,
  Inventory,
  indexAfter,
  type Manifest,
  type RemoteSegment,
  type Tier,
  type TopicFacts,
} from "@varve/tiered";
import type { TieringContext } from "./context.ts";

/**
 * The shortest interval between listings of a partition's objects. An upload that was given up may land much
 * later, so listings repeat, at doubling intervals.
 */
const listingMsMin = 10_000;
const listingMsMax = 3_600_000;
/** While health reports a problem with a partition's objects, they are listed at least this often. */
const recheckMs = 60_000;
/**
 * The delay, per remote segment, before a partition's manifest (its list of remote segments) is copied to the
 * bucket again. Each copy holds the whole manifest, so a long one is written less often.
 */
const copyDelayMsPerSegment = 1;

export class BucketUpkeep {
  /**
   * Whether the bucket has segments that are older than the partition's manifest (its list of remote segments).
   * They are left in place. See `collectLeftovers`.
   */
  hasUnknownSegments = false;
  /**
   * The ids of the topics, which exist only in the bucket, under which segments that this partition cannot serve
   * were saved for a later restore. See `Archive.keep`.
   */
  keptTopics: readonly TopicId[] = [];
  readonly #context: TieringContext;
  readonly #tier: Tier;
  readonly #checkStore: () => Promise<void>;
  #copied: { readonly manifest: Manifest; readonly topic: TopicImage; readonly atMs: number } | undefined;
  #missing: readonly RemoteSegment[] = [];
  #listingMs = listingMsMin;
  #listingDueMs: number;

  /**
   * Creates the task that maintains one led partition's objects in the bucket.
   * @param checkStore resolves once the leader may change the bucket; see `BucketGate.pass`.
   */
  constructor(context: TieringContext, tier: Tier, checkStore: () => Promise<void>) {
    this.#context = context;
    this.#tier = tier;
    this.#checkStore = checkStore;
    this.#listingDueMs = context.clock.monotonicMs() + listingMsMin;
  }

  /**
   * The partition's unexpired remote segments whose objects the last listing of the bucket lacked, or that were
   * found corrupt since.
   */
  get missing(): readonly RemoteSegment[] {
    const { startOffset } = this.#tier.manifest.current;
    return this.#missing.filter(({ endOffset }) => endOffset > startOffset);
  }

  noteUploaded(segment: RemoteSegment): void {
    this.#missing = this.#missing.filter((other) => other !== segment);
  }

  /**
   * Counts a remote segment as missing because it is corrupt. The next listing forgets that, since the object may
   * have been put back.
   */
  noteCorrupt(segment: RemoteSegment): void {
    this.#missing = [...this.#missing, segment].sort((one, other) => one.baseOffset - other.baseOffset);
    this.#listingDueMs = Math.min(this.#listingDueMs, this.#context.clock.monotonicMs() + recheckMs);
  }

  expectLeftovers(): void {
    this.#listingMs = listingMsMin;
    this.#listingDueMs = Math.min(this.#listingDueMs, this.#context.clock.monotonicMs() + listingMsMin);
  }

  /**
   * Runs one due task on the partition's objects in the bucket: copying its manifest there, deleting objects or
   * listing them.
   * @returns "more" if it ran one.
   * @throws {ClusterError}
   */
  async step(): Promise<"more" | undefined> {
    const work = this.#dueWork();
    if (work === undefined) return undefined;
    await this.#checkStore();
    await this.#context.cleanups.run(work, this.#tier.signal);
    return "more";
  }

  #dueWork(): (() => Promise<void>) | undefined {
    const { broker, clock } = this.#context;
    const topic = broker.metadata.image.topics.get(this.#tier.log.id.topicId);
    const copied = this.#copied;
    if (topic === undefined) return undefined;
    if (copied === undefined || this.#isCopyDue(topic)) return () => this.#copy(topic);
    if (indexAfter(this.#tier.manifest.current, copied.manifest.startOffset) > 0)
      return () => deleteExpired(this.#tier, copied.manifest);
    return clock.monotonicMs() >= this.#listingDueMs ? () => this.#collect() : undefined;
  }

  #isCopyDue({ config, partitions }: TopicImage): boolean {
    const { manifest, topic, atMs } = this.#copied!;
    const { startOffset, endOffset, segments } = this.#tier.manifest.current;
    const isSame =
      startOffset === manifest.startOffset &&
      endOffset === manifest.endOffset &&
      config === topic.config &&
      partitions.size === topic.partitions.size;
    // The second keeps a busy partition's copies from crowding out its deletions.
    return (
      !isSame && this.#context.clock.monotonicMs() - atMs >= Math.max(1_000, segments.length * copyDelayMsPerSegment)
    );
  }

  async #copy(topic: TopicImage): Promise<void> {
    const tier = this.#tier;
    const isFirst = this.#copied === undefined;
    const { originOffset } = tier.manifest.current;
    const manifest = await copyManifest(tier, { ...topicFactsOf(topic), originOffset });
    this.#copied = { manifest, topic, atMs: this.#context.clock.monotonicMs() };
    // The gate may just have kept a history, and the first listing is seconds away.
    if (isFirst) this.keptTopics = await tier.archive.keptTopics(tier.log.id, tier.signal);
  }

  async #collect(): Promise<void> {
    const { clock, logger } = this.#context;
    const tier = this.#tier;
    const before = tier.manifest.current;
    const inventory = await Inventory.take(tier, tier.signal);
    const knownCount = this.missing.length;
    this.#missing = await findMissing(tier, before, inventory);
    const { missing } = this;
    if (missing.length > knownCount) {
      const fields = { partition: tier.name, segments: missing.length, firstOffset: missing[0]!.baseOffset };
      logger.error("remote segments are missing from the object store", fields);
    }
    this.keptTopics = await tier.archive.keptTopics(tier.log.id, tier.signal);
    if (await hasOwnManifest(tier)) this.hasUnknownSegments = await collectLeftovers(tier, inventory);
    else this.#copied = undefined;
    const isReported = missing.length > 0 || this.keptTopics.length > 0;
    this.#listingDueMs = clock.monotonicMs() + Math.min(this.#listingMs, isReported ? recheckMs : listingMsMax);
    this.#listingMs = Math.min(2 * this.#listingMs, listingMsMax);
  }
}

export function topicFactsOf({ name, partitions, configTexts, config: effective, growths }: TopicImage): TopicFacts {
  const config = Object.fromEntries([...configTexts].filter(([key]) => key !== "remote.storage.restore"));
  // The cluster that restores the topic may have other defaults, which would delete its history.
  for (const key of ["retention.ms", "retention.bytes"] as const) config[key] ??= String(effective[key]);
  return { topicName: name, partitionCount: partitions.size, config, growths };
}
