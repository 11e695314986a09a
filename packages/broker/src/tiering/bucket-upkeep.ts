// Decides when a leader copies its manifest to the bucket, deletes expired segments and looks for leftovers.

import type { TopicImage } from "@varve/metadata";
import { collectLeftovers, copyManifest, deleteExpired, indexAfter, type Manifest, type Tier } from "@varve/tiered";
import type { TieringContext } from "./context.ts";

/** A put that was given up may land much later, so listings repeat, at doubling intervals. */
const listingMsMin = 10_000;
const listingMsMax = 21_600_000;
/** Each copy holds the whole manifest, so a long one is written less often. */
const copyDelayMsPerSegment = 1;

export class BucketUpkeep {
  /** See `collectLeftovers`. */
  hasUnknownSegments = false;
  readonly #context: TieringContext;
  readonly #tier: Tier;
  readonly #checkStore: () => Promise<void>;
  #copied: { readonly manifest: Manifest; readonly topic: TopicImage; readonly atMs: number } | undefined;
  #listingMs = listingMsMin;
  #listingDueMs: number;

  /** @param checkStore throws unless the store is the partition's. */
  constructor(context: TieringContext, tier: Tier, checkStore: () => Promise<void>) {
    this.#context = context;
    this.#tier = tier;
    this.#checkStore = checkStore;
    this.#listingDueMs = context.clock.monotonicMs() + listingMsMin;
  }

  expectLeftovers(): void {
    this.#listingMs = listingMsMin;
    this.#listingDueMs = Math.min(this.#listingDueMs, this.#context.clock.monotonicMs() + listingMsMin);
  }

  /** @throws {ClusterError} */
  async step(): Promise<"more" | undefined> {
    const work = this.#dueWork();
    if (work === undefined) return undefined;
    await this.#context.cleanups.run(async () => {
      await this.#checkStore();
      await work();
    }, this.#tier.signal);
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

  #isCopyDue({ configTexts, partitions }: TopicImage): boolean {
    const { manifest, topic, atMs } = this.#copied!;
    const { startOffset, endOffset, segments } = this.#tier.manifest.current;
    const isSame =
      startOffset === manifest.startOffset &&
      endOffset === manifest.endOffset &&
      configTexts === topic.configTexts &&
      partitions.size === topic.partitions.size;
    // The second keeps a busy partition's copies from crowding out its deletions.
    return (
      !isSame && this.#context.clock.monotonicMs() - atMs >= Math.max(1_000, segments.length * copyDelayMsPerSegment)
    );
  }

  async #copy(topic: TopicImage): Promise<void> {
    const config = Object.fromEntries([...topic.configTexts].filter(([key]) => key !== "remote.storage.restore"));
    const facts = { topicName: topic.name, partitionCount: topic.partitions.size, config };
    const manifest = await copyManifest(this.#tier, facts);
    this.#copied = { manifest, topic, atMs: this.#context.clock.monotonicMs() };
  }

  async #collect(): Promise<void> {
    this.hasUnknownSegments = await collectLeftovers(this.#tier);
    this.#listingDueMs = this.#context.clock.monotonicMs() + this.#listingMs;
    this.#listingMs = Math.min(2 * this.#listingMs, listingMsMax);
  }
}
