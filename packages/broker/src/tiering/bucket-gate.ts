// Holds back a leader's writes and deletions in the bucket until it has made sure that they destroy
// no history that the catalog lacks, and that the store is the partition's.

import { ClusterError, type Offset } from "@varve/model";
import {
  checkSameStore,
  continueFromBucket,
  keepUnknown,
  supersede,
  surveyBucket,
  type Tier,
  type TopicFacts,
} from "@varve/tiered";
import { topicFactsOf } from "./bucket-upkeep.ts";
import type { TieringContext } from "./context.ts";

export class BucketGate {
  readonly #context: TieringContext;
  readonly #tier: Tier;
  readonly #inheritedEnd: Offset;
  #opening: Promise<void> | undefined;

  constructor(context: TieringContext, tier: Tier) {
    this.#context = context;
    this.#tier = tier;
    this.#inheritedEnd = tier.log.logEnd;
  }

  /**
   * Resolves once a tiered partition's leader may write to and delete from the bucket without destroying segments
   * that it does not know. It takes permits from the upload and cleanup semaphores, so the caller must hold none.
   * @throws {ClusterError} and can be called again.
   */
  pass(): Promise<void> {
    this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  async #open(): Promise<void> {
    const { cleanups, uploads, logger } = this.#context;
    const tier = this.#tier;
    const { name: partition, signal } = tier;
    const survey = await cleanups.run(() => surveyBucket(tier, this.#inheritedEnd, signal), signal);
    if (await continueFromBucket(tier, survey, false, signal)) logCatchUp(this.#context, tier);
    const keep = () => keepUnknown(tier, survey, this.#topicFacts());
    const kept = await (survey.unknown.length > 0 ? uploads.run(keep, signal) : keep());
    if (kept !== undefined) {
      const fields = { partition, keptTopicId: kept.topicId, segments: kept.copied.length };
      logger.warn("the bucket has records that this partition lacks; `varve topic restore` can read them", fields);
    }
    await cleanups.run(() => supersede(tier, survey, kept?.copied ?? [], this.#topicFacts()), signal);
    checkSameStore(tier, survey.inventory);
  }

  #topicFacts(): TopicFacts {
    const topic = this.#context.broker.metadata.image.topics.get(this.#tier.log.id.topicId);
    if (topic === undefined) throw new ClusterError("UNKNOWN_TOPIC_ID", `${this.#tier.name}: the topic was deleted`);
    return topicFactsOf(topic);
  }
}

export function logCatchUp({ logger }: TieringContext, { name, manifest }: Tier): void {
  const { startOffset, endOffset } = manifest.current;
  const fields = { partition: name, startOffset, remoteEnd: endOffset };
  logger.warn("the bucket is ahead of the catalog, as after a restore; continuing from the bucket", fields);
}
