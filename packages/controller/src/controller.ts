// The controller as a server knows it: the operations of `ControllerApi`, the committed image for whoever follows it, and the life of all that is
// behind them. It decides nothing itself: one operation, one file in decide/.

import type { ConnectPeer, ControllerApi, MetadataUpdate, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, InvariantError, type NodeId, supportedFeatureLevels } from "@varve/model";
import type { Ports } from "@varve/runtime";
import { controllerApi } from "./controller-api.ts";
import { controllerMetrics } from "./controller-metrics.ts";
import type { TopicDefaults } from "./decide/create-topics.ts";
import { initCluster } from "./decide/init-cluster.ts";
import { isSaid, setControllers } from "./decide/set-controllers.ts";
import { DecisionLoop } from "./decision-loop.ts";
import { Duties } from "./duties.ts";
import { FeatureUpgrade } from "./feature-upgrade.ts";
import { freshUuid } from "./fresh-ids.ts";
import { MetadataFollowers } from "./metadata-followers.ts";
import type { Leadership, MetadataLog } from "./metadata-log.ts";
import type { Quorum } from "./quorum/quorum.ts";
import { Snapshots } from "./snapshots.ts";
import { StateMachine } from "./state-machine.ts";

export type ControllerPorts = Pick<Ports, "clock" | "entropy" | "logger" | "metrics">;

export interface ControllerOptions {
  readonly nodeId: NodeId;
  /** Undefined where there are no other nodes. */
  readonly connect: ConnectPeer | undefined;
  /** A broker that was not heard of for so long is fenced. */
  readonly sessionTimeoutMs: number;
  /** The cluster that this node belongs to: given to a new one, compared with that of an old one. Undefined, for a single controller only, draws one. */
  readonly clusterId?: string;
  /** The feature level is not raised above this. Default: the highest that this version supports. */
  readonly featureLevelMax?: number;
  readonly defaults: TopicDefaults;
  /** A snapshot is taken after so many records, or as many as it would hold, whichever is more. */
  readonly snapshotRecordsMin: number;
  /** The storage failed and nothing is answered any more: the process should say why and end. Called once at most. */
  readonly onStorageFailure: (error: Error) => void;
}

/** What a controller needs of its quorum. */
export type ControllerLog = MetadataLog & Pick<Quorum, "addMember" | "committedIndex" | "members" | "removeMember" | "resign" | "voters">;

export interface Controller {
  /** Requests are decided in the order of the calls, and answered when what they led to is committed. A signal that aborts ends the waiting only. */
  readonly api: ControllerApi;
  /** Committed. */
  readonly image: MetadataImage;
  /** The same, with the index of the last entry in it. */
  readonly committed: { readonly image: MetadataImage; readonly index: number };
  readonly leadership: Leadership;
  /**
   * Calls `listener` with the present image, then with each committed one, in order, synchronously. @param listener must not take long, nor throw;
   * `index` is that of the last entry in the image.
   * @returns what ends it.
   */
  follow(listener: (image: MetadataImage, index: number) => void): () => void;
  /** As `PeerApi.acceptMetadata`. */
  acceptMetadata(from: PeerIdentity, stream: PeerStream<MetadataUpdate>): PeerStreamEvents<never>;
  /**
   * Resolves when the cluster has its id and this node has replayed what it holds. @throws {ClusterError} INCONSISTENT_CLUSTER_ID; {Error} of
   * the storage; the signal's reason.
   */
  whenReady(signal: AbortSignal): Promise<void>;
  /** Before a stop: another controller becomes the active one, where this is it and there is another. Resolves when that is so, or soon. */
  resign(): Promise<void>;
  /** Requests that wait are answered NOT_CONTROLLER; what is being written is finished. */
  close(): Promise<void>;
}

/** Starts over what `log` holds, and owns it from then on. Waits for nobody: see `whenReady`. */
export function startController(log: ControllerLog, ports: ControllerPorts, options: ControllerOptions): Controller {
  const { clock, entropy } = ports;
  const logger = ports.logger.with({ component: "controller" });
  const state = new StateMachine();
  const snapshots = new Snapshots(log, state, clock, options.snapshotRecordsMin);
  const followers = new MetadataFollowers(state, clock);
  const listeners = new Set<(image: MetadataImage, index: number) => void>();
  const identified = Promise.withResolvers<void>();
  let closing: Promise<void> | undefined;
  const identify = (clusterId: string): void => {
    const { clusterId: expected = clusterId } = options;
    if (clusterId === expected) return identified.resolve();
    const what = `this node is configured for cluster ${expected}, its metadata is that of ${clusterId}`;
    identified.reject(new ClusterError("INCONSISTENT_CLUSTER_ID", what));
  };
  const loop: DecisionLoop = new DecisionLoop(log, state, clock, {
    committed(entry) {
      const { committed, committedIndex } = state;
      if (committed.clusterId !== undefined) identify(committed.clusterId);
      for (const listener of listeners) listener(committed, committedIndex);
      if (entry === undefined) followers.replaced();
      else followers.committed(entry);
      duties.sessions.follow(committed.brokers);
      tellOfControllers();
      if (hasStarted) snapshots.consider();
    },
    leadership(leadership) {
      if (leadership.kind === "leader" && closing === undefined) {
        duties.begin(state.committed);
        if (state.committed.clusterId === undefined) giveId();
        tellOfControllers();
        upgrade.begin();
      } else {
        duties.end();
        upgrade.end();
      }
      if (leadership.kind === "stopped") {
        options.onStorageFailure(leadership.error);
        identified.reject(leadership.error);
      }
    },
    batchCommitted: (durationMs) => metrics.batchCommitted(durationMs),
  });
  const resign = () => log.resign(new AbortController().signal);
  const metrics = controllerMetrics(ports.metrics, loop, state);
  const duties = new Duties(loop, clock, logger, options, resign);
  const { nodeId, connect, featureLevelMax: levelMax = supportedFeatureLevels.max } = options;
  const upgrade = new FeatureUpgrade({
    nodeId,
    levelMax,
    clock,
    entropy,
    logger,
    connect,
    loop,
    quorum: log,
    image: () => state.committed,
  });
  const giveId = (): void => {
    const clusterId = options.clusterId ?? freshUuid(entropy);
    // When this node loses the lead before, the next leader gives the id.
    loop.submit((image) => initCluster(image, clusterId), new AbortController().signal).catch(letOnlyOursPass);
  };
  /** The quorum's log says who votes, and only controllers have it. A change of members is an entry too: it is committed when this is asked. */
  const tellOfControllers = (): void => {
    const { committed } = state;
    if (loop.leader.kind !== "leader" || committed.clusterId === undefined || isSaid(committed, log.voters)) return;
    loop.submit((image) => setControllers(image, log.voters), new AbortController().signal).catch(letOnlyOursPass);
  };
  // What the log delivers at its start is on its disk already, and may not be written out before all of it is there.
  let hasStarted = false;
  const started = log.start(loop).then(() => {
    hasStarted = true;
    snapshots.consider();
  });
  const ready = Promise.all([started, identified.promise]).then(() => {
    const { clusterId, topics, partitionCount } = state.committed;
    logger.info("the metadata is there", { clusterId, index: state.committedIndex, topics: topics.size, partitions: partitionCount });
  });
  // Whoever waits for it hears of it; nobody has to.
  ready.catch(letOnlyOursPass);

  const close = async (): Promise<void> => {
    duties.end();
    upgrade.end();
    followers.close();
    await loop.close();
    await snapshots.close();
    await log.close();
    identified.reject(new ClusterError("NOT_CONTROLLER", "this controller was closed before it knew its cluster"));
  };
  const api = controllerApi(loop, duties.sessions, upgrade, entropy, options.defaults, log, { clock, logger, connect });

  return {
    api,
    get image() {
      return state.committed;
    },
    get committed() {
      return { image: state.committed, index: state.committedIndex };
    },
    get leadership() {
      return loop.leader;
    },
    follow(listener) {
      listener(state.committed, state.committedIndex);
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    acceptMetadata: (from, stream) => followers.accept(from, stream),
    whenReady: (signal) => until(ready, signal),
    resign,
    close: () => (closing ??= close()),
  };
}

/** `promise`, unless the signal aborts first. @throws its reason. */
function until(promise: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abandon = () => reject(signal.reason);
    if (signal.aborted) return abandon();
    signal.addEventListener("abort", abandon, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abandon));
  });
}

function letOnlyOursPass(error: unknown): void {
  if (error instanceof InvariantError) throw error;
}
