// Streams metadata from a remote controller, switching if the stream ends, stalls or belongs to
// another cluster. The next controller may lag, so the listener must ignore older indexes.

import type { ConnectPeer, ControllerApi } from "@varve/api";
import { ClusterError, failureOf } from "@varve/model";
import { type Clock, type Entropy, type Logger, sleep } from "@varve/runtime";
import type { BrokerCluster, MetadataListener } from "../cluster.ts";
import type { Controllers } from "../controller-link/controllers.ts";
import { Pauses } from "../pauses.ts";
import { MetadataReplay } from "./metadata-replay.ts";

/** The backoff between streams. */
const [pauseMsMin, pauseMsMax] = [20, 1_000];
/** A lagging controller that sends nothing for this long is presumed partitioned from the quorum. */
export const standstillMsMax = 2_000;
/**
 * Switch after this long without a leader: the controller may have been removed and list stale
 * voters.
 */
const leaderlessMsMax = 20_000;

export interface MetadataFollowerParts {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly logger: Logger;
  readonly connect: ConnectPeer;
  readonly controllers: Pick<Controllers, "places">;
  readonly clusterId: string;
  /** Queries the active controller. */
  readonly committedIndex: ControllerApi["committedIndex"];
}

type Voter = BrokerCluster["voters"][number];

/** Resolves when `signal` aborts. */
export async function followMetadata(parts: MetadataFollowerParts, listener: MetadataListener, signal: AbortSignal): Promise<void> {
  const { clock, entropy, logger, controllers } = parts;
  const pauses = new Pauses(entropy, pauseMsMin, pauseMsMax);
  const heard: MetadataListener = (image, index) => {
    pauses.reset();
    listener(image, index);
  };
  for (let at = entropy.u32(); !signal.aborted; at += 1) {
    const { places } = controllers;
    const voter = places[at % places.length]!;
    const reason = await followOne(parts, voter, heard, signal);
    if (signal.aborted) return;
    logger.info("the metadata is followed from the next controller", { before: voter.nodeId, reason });
    await sleep(clock, pauses.next(), signal).catch(() => {});
  }
}

/** Resolves with the reason when the stream has ended. */
async function followOne(parts: MetadataFollowerParts, voter: Voter, listener: MetadataListener, signal: AbortSignal): Promise<string> {
  const connection = parts.connect(voter.address, voter.nodeId);
  const ended = Promise.withResolvers<void>();
  let reason: ClusterError | undefined;
  const end = (error?: ClusterError) => {
    reason ??= error;
    stream.close(error);
  };
  const replay = new MetadataReplay(parts.clock, {
    image(image, index) {
      // Never apply another cluster's image, which could delete logs. A new cluster has no id yet.
      if (image.clusterId === undefined) return;
      if (image.clusterId === parts.clusterId) return listener(image, index);
      end(new ClusterError("INCONSISTENT_CLUSTER_ID", `it belongs to the cluster ${image.clusterId}, this broker to ${parts.clusterId}`));
    },
    refused: end,
    closed(error) {
      reason ??= error;
      ended.resolve();
    },
  });
  const stream = connection.openMetadata(replay);
  const over = new AbortController();
  const abandon = () => end();
  signal.addEventListener("abort", abandon, { once: true });
  void watch(parts, replay, over.signal).then(end);
  await ended.promise;
  over.abort();
  signal.removeEventListener("abort", abandon);
  void connection.close();
  return reason?.message ?? "the stream has ended";
}

/** Resolves with an error if the stream stalls behind the quorum, or with undefined on abort. */
async function watch(
  { clock, committedIndex }: MetadataFollowerParts,
  replay: MetadataReplay,
  over: AbortSignal,
): Promise<ClusterError | undefined> {
  let leaderlessSinceMs: number | undefined;
  for (;;) {
    try {
      await sleep(clock, standstillMsMax, over);
      const { received } = replay;
      const index = await committedIndex(over);
      leaderlessSinceMs = undefined;
      await sleep(clock, standstillMsMax, over);
      if (replay.isReplaying || replay.received > received || replay.index >= index) continue;
      return new ClusterError("REQUEST_TIMED_OUT", `it has sent nothing for ${standstillMsMax} ms, and ${index} entries are committed`);
    } catch (error) {
      if (over.aborted) return undefined;
      // Either there is no leader and no commit to miss, or this controller's voter list is stale.
      const { message } = failureOf(error);
      leaderlessSinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - leaderlessSinceMs >= leaderlessMsMax)
        return new ClusterError("NOT_CONTROLLER", `none of the controllers that it names has led for ${leaderlessMsMax} ms: ${message}`);
    }
  }
}
