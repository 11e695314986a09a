// Streams metadata from a remote controller, switching if the stream ends, stalls or belongs to
// another cluster. The next controller may lag, so the listener must ignore older indexes.

import type { ConnectPeer, ControllerApi } from "@varve/api";
import { ClusterError, failureOf } from "@varve/model";
import { Backoff, type Clock, type Entropy, type Logger, shorteningJitter, sleep } from "@varve/runtime";
import { observed } from "../calls/observed-stream.ts";
import type { BrokerCluster, MetadataListener } from "../cluster.ts";
import type { PeerMonitor } from "../observations/peer-monitor.ts";
import type { Controllers } from "./controllers.ts";
import { MetadataReplay } from "./metadata-replay.ts";

/** The bounds of the backoff before a metadata stream is opened again. */
const [backoffMsMin, backoffMsMax] = [20, 1_000];
/** A lagging controller that sends nothing for this long is presumed partitioned from the quorum. */
export const stallMsMax = 2_000;
/**
 * The broker follows another controller once its current one has known no leader for this long. That controller
 * may have been removed, and list stale voters.
 */
const leaderlessMsMax = 20_000;

export interface MetadataFollowerOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly logger: Logger;
  readonly connect: ConnectPeer;
  readonly controllers: Pick<Controllers, "endpoints">;
  readonly clusterId: string;
  /** Asks the active controller for its committed metadata index. */
  readonly committedIndex: ControllerApi["committedIndex"];
  readonly peerMonitor?: Pick<PeerMonitor, "heard" | "watchSource">;
  /** Called with the node of each controller that is asked for the stream. */
  readonly onSource?: (nodeId: number) => void;
}

type Voter = BrokerCluster["voters"][number];

/**
 * Streams metadata from the remote controllers to `listener`, and reconnects after failures. Resolves when
 * `signal` aborts.
 */
export async function followMetadata(
  options: MetadataFollowerOptions,
  listener: MetadataListener,
  signal: AbortSignal,
): Promise<void> {
  const { clock, entropy, logger, controllers } = options;
  const backoff = new Backoff(entropy, backoffMsMin, backoffMsMax, shorteningJitter);
  let backoffs = 0;
  const onImage: MetadataListener = (image, index) => {
    backoffs = 0;
    listener(image, index);
  };
  for (let at = entropy.u32(); !signal.aborted; at += 1) {
    const { endpoints } = controllers;
    const voter = endpoints[at % endpoints.length]!;
    options.onSource?.(voter.nodeId);
    const reason = await followOne(options, voter, onImage, signal);
    if (signal.aborted) return;
    logger.info("switching the metadata stream to the next controller", { before: voter.nodeId, reason });
    await sleep(clock, backoff.delayMs(++backoffs), signal).catch(() => {});
  }
}

/** Streams metadata from one controller. Resolves with the reason when the stream has ended. */
async function followOne(
  options: MetadataFollowerOptions,
  voter: Voter,
  listener: MetadataListener,
  signal: AbortSignal,
): Promise<string> {
  const connection = options.connect(voter.address, voter.nodeId);
  const ended = Promise.withResolvers<void>();
  let reason: ClusterError | undefined;
  const end = (error?: ClusterError) => {
    reason ??= error;
    stream.close(error);
  };
  const replay = new MetadataReplay(options.clock, {
    image(image, index) {
      // Never apply another cluster's image, which could delete logs. A new cluster has no id yet.
      if (image.clusterId === undefined) return;
      if (image.clusterId === options.clusterId) return listener(image, index);
      end(
        new ClusterError(
          "INCONSISTENT_CLUSTER_ID",
          `the controller belongs to cluster ${image.clusterId}, this broker to ${options.clusterId}`,
        ),
      );
    },
    rejected: end,
    closed(error) {
      reason ??= error;
      ended.resolve();
    },
  });
  const { peerMonitor } = options;
  const stream = connection.openMetadata(observed(replay, () => peerMonitor?.heard(voter.nodeId)));
  peerMonitor?.watchSource({
    ...voter,
    onSilent() {
      // On a slow link, a snapshot delays the probes. `detectStall` judges its progress.
      if (replay.received === 0 || replay.index > 0)
        end(new ClusterError("REQUEST_TIMED_OUT", "the controller is silent"));
    },
  });
  const streamClosed = new AbortController();
  const abandon = () => end();
  signal.addEventListener("abort", abandon, { once: true });
  void detectStall(options, replay, streamClosed.signal).then(end);
  await ended.promise;
  peerMonitor?.watchSource(undefined);
  streamClosed.abort();
  signal.removeEventListener("abort", abandon);
  void connection.close();
  return reason?.message ?? "the stream has ended";
}

/** Resolves with an error if the metadata stream stalls behind the quorum, or with undefined on abort. */
async function detectStall(
  { clock, committedIndex }: MetadataFollowerOptions,
  replay: MetadataReplay,
  streamClosed: AbortSignal,
): Promise<ClusterError | undefined> {
  let leaderlessSinceMs: number | undefined;
  for (;;) {
    try {
      await sleep(clock, stallMsMax, streamClosed);
      const { received } = replay;
      const index = await committedIndex(streamClosed);
      leaderlessSinceMs = undefined;
      await sleep(clock, stallMsMax, streamClosed);
      if (replay.isReplaying || replay.received > received || replay.index >= index) continue;
      return new ClusterError(
        "REQUEST_TIMED_OUT",
        `the controller sent nothing for ${stallMsMax} ms, and ${index} entries are committed`,
      );
    } catch (error) {
      if (streamClosed.aborted) return undefined;
      // Either there is no leader and no commit to miss, or this controller's voter list is stale.
      const { message } = failureOf(error);
      leaderlessSinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - leaderlessSinceMs >= leaderlessMsMax)
        return new ClusterError(
          "NOT_CONTROLLER",
          `no known controller has been active for ${leaderlessMsMax} ms: ${message}`,
        );
    }
  }
}
