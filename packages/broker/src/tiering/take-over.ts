// Prepares an elected leader of a tiered partition, before it accepts any write: fences its predecessors,
// and makes its log continue the remote segments.

import { ClusterError, catalogTopicName } from "@varve/model";
import type { Partition } from "@varve/partition";
import { sleep } from "@varve/runtime";
import {
  adoptCopied,
  ClaimedManifest,
  continueFromBucket,
  continuesRemote,
  emptyManifest,
  rebuildManifest,
  restoreProducers,
  surveyBucket,
  type Tier,
} from "@varve/tiered";
import { attempt } from "../calls/attempt.ts";
import { logCatchUp } from "./bucket-gate.ts";
import type { TieringContext } from "./context.ts";

const diskRetryMs = 1_000;
const surveyMsMax = 5_000;

/**
 * Prepares the new leader of a tiered partition before it accepts writes: fences its predecessors, and makes its
 * log continue the remote segments.
 * @param mayBeRestored whether the replica may have just come from a backup.
 * @throws {ClusterError} and can be called again.
 */
export async function takeOver(
  context: TieringContext,
  partition: Partition,
  leaderEpoch: number,
  mayBeRestored: boolean,
  signal: AbortSignal,
): Promise<Tier> {
  const { broker, catalog, archive, clock, entropy, logger } = context;
  const { id, log } = partition;
  const name = `${partition.topicName}-${id.partition}`;
  while (partition.pendingTruncation !== undefined) await partition.pendingTruncation;
  // If tiering was enabled during this leadership, nothing is remote yet.
  const isNew = () => partition.role === "leader";
  const catalogId = () => broker.metadata.image.topicIds.get(catalogTopicName);
  const manifest = await ClaimedManifest.claim({ catalog, catalogId, id, leaderEpoch, signal }, () =>
    isNew() ? emptyManifest(leaderEpoch, log.logStart) : rebuildManifest({ log, archive }, leaderEpoch, signal),
  );
  const tier: Tier = { name, log, manifest, archive, clock, entropy, signal };
  signal.throwIfAborted();
  if (isNew()) return tier;
  if (partition.config["remote.storage.restore"] && log.logEnd === 0 && !(await adoptCopied(tier))) {
    const problem = "it waits for `varve topic restore` to copy its segments; to give up, delete the topic";
    throw new ClusterError("LEADER_NOT_AVAILABLE", problem);
  }
  signal.throwIfAborted();
  const joinRemote = async () => {
    if (continuesRemote(log, manifest.current)) return;
    const { endOffset } = manifest.current;
    const fields = { partition: name, logEnd: log.logEnd, remoteEnd: endOffset };
    if (log.logEnd > 0) logger.warn("the new leader lacks records that are remote; continuing after them", fields);
    await partition.resetLog(endOffset, leaderEpoch, () => sleep(clock, diskRetryMs));
  };
  await joinRemote();
  if (mayBeRestored) {
    await catchUp(context, tier);
    signal.throwIfAborted();
    await joinRemote();
  }
  await restoreProducers(log, context, signal);
  return tier;
}

/**
 * Moves a new leader's log forward if the bucket has later segments, before a write can take one of their offsets.
 * If the store does not respond, the leader starts anyway, and checks the bucket before it changes anything there
 * (`BucketGate`).
 */
async function catchUp(context: TieringContext, tier: Tier): Promise<void> {
  const { log, clock, signal } = tier;
  const survey = await attempt(clock, surveyMsMax, signal, (within) => surveyBucket(tier, log.logEnd, within)).catch(
    (error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
    },
  );
  if (survey !== undefined && (await continueFromBucket(tier, survey, true, signal))) logCatchUp(context, tier);
}
