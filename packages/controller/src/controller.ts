// Assembles a controller and manages its lifecycle. The logic of each operation is in decide/.

import type {
  ConnectPeer,
  ControllerApi,
  DescribePeer,
  MetadataUpdate,
  PeerIdentity,
  PeerStream,
  PeerStreamEvents,
} from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import {
  balanceConfigTable,
  ClusterError,
  defaults,
  type NodeId,
  rethrowInvariantError,
  supportedFeatureLevels,
} from "@varve/model";
import { type Ports, untilAborted } from "@varve/runtime";
import { BackgroundTasks } from "./background-tasks.ts";
import type { BalanceSettings } from "./balancing/auto-balance.ts";
import { Balancer } from "./balancing/balancer.ts";
import { controllerApi } from "./controller-api.ts";
import { controllerMetrics } from "./controller-metrics.ts";
import type { TopicDefaults } from "./decide/create-topics.ts";
import { initCluster } from "./decide/init-cluster.ts";
import { isBelowFloor } from "./decide/raise-feature-level.ts";
import { isPublished, setControllers } from "./decide/set-controllers.ts";
import { DecisionLoop } from "./decision-loop.ts";
import { NodeJudge } from "./degraded/node-judge.ts";
import { FeatureUpgrade } from "./feature-upgrade.ts";
import { freshUuid } from "./fresh-ids.ts";
import { LogSurveys } from "./log-survey.ts";
import { MetadataFollowers } from "./metadata-followers.ts";
import type { Leadership, MetadataLog } from "./metadata-log.ts";
import type { Quorum } from "./quorum/quorum.ts";
import { ShrinkVerifier } from "./shrink-verifier.ts";
import { Snapshots } from "./snapshots.ts";
import { StateMachine } from "./state-machine.ts";
import { type GrowthPorts, TopicGrowth } from "./topic-growth.ts";

export type ControllerPorts = Pick<Ports, "clock" | "entropy" | "logger" | "metrics">;

export interface ControllerOptions {
  readonly nodeId: NodeId;
  /** Opens a connection to another node. Undefined on a single node. */
  readonly connect: ConnectPeer | undefined;
  /** Probes another node. Absent on a single node. */
  readonly describePeer?: DescribePeer | undefined;
  readonly localBroker?: GrowthPorts["localBroker"];
  /** A broker is fenced after this long without a heartbeat. */
  readonly sessionTimeoutMs: number;
  /**
   * How long a broker may leave its peers' probes unanswered before it counts as silent and may lose its
   * leaderships (`broker.silence.timeout.ms`). Default: 0, which is off.
   */
  readonly silenceTimeoutMs?: number;
  /**
   * Whether the controller automatically moves leaderships and ISR seats away from degraded brokers
   * (`auto.demotion.enable`). Default: true.
   */
  readonly autoDemotion?: boolean;
  /** Whether leadership returns to preferred replicas automatically (`auto.leader.rebalance.enable`). Default: true. */
  readonly autoLeaderRebalance?: boolean;
  /**
   * The id that a new cluster gets, or that an existing one must have. A single controller may omit it to generate
   * one.
   */
  readonly clusterId?: string;
  /** The feature level is not raised above this. Default: the highest that this version supports. */
  readonly featureLevelMax?: number;
  readonly defaults: TopicDefaults;
  /** The `auto.balance` settings of this node, unless they are the defaults. */
  readonly balancing?: BalanceSettings;
  /** The fewest metadata records between two snapshots. See snapshots.ts. */
  readonly snapshotRecordsMin: number;
  /**
   * Called at most once, when a storage failure stops the controller. The process should log it and
   * exit.
   */
  readonly onStorageFailure: (error: Error) => void;
}

/** The part of the Raft quorum that the controller uses: the metadata log, and its membership and leadership calls. */
export type ControllerLog = MetadataLog &
  Pick<Quorum, "addMember" | "committedIndex" | "describe" | "members" | "removeMember" | "resign" | "voters">;

export interface Controller {
  /**
   * The controller's operations. Requests are decided in call order and resolve on commit. Aborting does not undo
   * a decided request.
   */
  readonly api: ControllerApi;
  /** The committed metadata image. */
  readonly image: MetadataImage;
  /** The committed metadata image, and the index of the last log entry that it includes. */
  readonly committed: { readonly image: MetadataImage; readonly index: number };
  readonly leadership: Leadership;
  /**
   * Calls `listener` synchronously with the current metadata image, then with each committed one, in order.
   * @param listener must be fast and not throw. `index` is the image's last entry.
   * @returns a function that unsubscribes.
   */
  follow(listener: (image: MetadataImage, index: number) => void): () => void;
  /** Streams a metadata snapshot, then every committed entry, to a peer. Implements `PeerApi.acceptMetadata`. */
  acceptMetadata(from: PeerIdentity, stream: PeerStream<MetadataUpdate>): PeerStreamEvents<never>;
  /**
   * Resolves once the local log is replayed and the cluster has an id.
   * @throws {ClusterError} INCONSISTENT_CLUSTER_ID; a storage error; the signal's reason.
   */
  whenReady(signal: AbortSignal): Promise<void>;
  /**
   * Transfers leadership before a shutdown, if possible. Resolves when done or after a short
   * timeout.
   */
  resign(): Promise<void>;
  /** Rejects queued requests with NOT_CONTROLLER and waits for pending writes. */
  close(): Promise<void>;
}

/** Starts a controller on a metadata log, of which it takes ownership. Returns immediately; see `whenReady`. */
export function startController(log: ControllerLog, ports: ControllerPorts, options: ControllerOptions): Controller {
  const { clock, entropy } = ports;
  const logger = ports.logger.with({ component: "controller" });
  const state = new StateMachine();
  const snapshots = new Snapshots(log, state, clock, logger, options.snapshotRecordsMin);
  const followers = new MetadataFollowers(state, clock);
  const listeners = new Set<(image: MetadataImage, index: number) => void>();
  const identified = Promise.withResolvers<void>();
  let closing: Promise<void> | undefined;
  const identify = (clusterId: string): void => {
    const { clusterId: expected = clusterId } = options;
    if (clusterId === expected) return identified.resolve();
    const what = `this node is configured for cluster ${expected}, but its metadata belongs to cluster ${clusterId}`;
    identified.reject(new ClusterError("INCONSISTENT_CLUSTER_ID", what));
  };
  const loop: DecisionLoop = new DecisionLoop(log, state, clock, {
    committed(entry) {
      const { committed, committedIndex } = state;
      if (committed.clusterId !== undefined) identify(committed.clusterId);
      for (const listener of listeners) listener(committed, committedIndex);
      if (entry === undefined) followers.replaced();
      else followers.committed(entry);
      balancer.follow();
      shrinks.follow();
      tasks.follow(committed);
      judge.follow(committed);
      if (loop.leader.kind === "leader" && closing === undefined) setServing(!isBelowFloor(committed));
      publishVoters();
      if (hasStarted) snapshots.maybeSnapshot();
    },
    leadership(leadership) {
      setServing(false);
      if (leadership.kind === "leader" && closing === undefined) {
        if (state.committed.clusterId === undefined) assignClusterId();
        upgrade.start();
        setServing(!isBelowFloor(state.committed));
      } else upgrade.stop();
      if (leadership.kind === "stopped") {
        options.onStorageFailure(leadership.error);
        identified.reject(leadership.error);
      }
    },
    batchCommitted: (durationMs) => metrics.batchCommitted(durationMs),
  });
  let isServing = false;
  /** Starts or stops the work of the active controller. Below the floor, it does nothing but raise the level. */
  const setServing = (isActive: boolean): void => {
    if (isActive === isServing) return;
    isServing = isActive;
    if (isActive) tasks.start(state.committed);
    else tasks.stop();
    for (const part of [judge, balancer, shrinks, growth]) part.setActive(isActive);
    publishVoters();
  };
  const resign = (excluded?: readonly NodeId[]) => log.resign(new AbortController().signal, excluded);
  const judge: NodeJudge = new NodeJudge(
    { ...ports, logger },
    { ...options, loop, image: () => state.committed, handOver: resign },
  );
  const metrics = controllerMetrics(ports.metrics, loop, state, judge);
  const tasks = new BackgroundTasks(loop, clock, logger, { ...options, judge }, resign);
  const { nodeId, connect, featureLevelMax: levelMax = supportedFeatureLevels.max } = options;
  const upgrade = new FeatureUpgrade({
    nodeId,
    levelMax,
    clock,
    entropy,
    logger,
    describePeer: options.describePeer,
    loop,
    quorum: log,
    image: () => state.committed,
  });
  const balancer: Balancer = new Balancer(
    {
      clock,
      logger,
      connect,
      loop,
      image: () => state.committed,
      preferredLeaders: () => tasks.preferredLeaders,
      lastVerifiedMs: () => shrinks.lastProgressMs,
    },
    ports.metrics,
    options.balancing ?? defaults(balanceConfigTable),
  );
  const shrinks: ShrinkVerifier = new ShrinkVerifier({
    clock,
    logger,
    connect,
    loop,
    image: () => state.committed,
  });
  const growth: TopicGrowth = new TopicGrowth({ ...options, clock, loop, image: () => state.committed });
  const assignClusterId = (): void => {
    const clusterId = options.clusterId ?? freshUuid(entropy);
    // If this node loses leadership first, the next leader assigns the id.
    loop.submit((image) => initCluster(image, clusterId), new AbortController().signal).catch(rethrowInvariantError);
  };
  /** Copies the committed voter set into the metadata, since brokers cannot see Raft configurations. */
  const publishVoters = (): void => {
    const { committed } = state;
    if (!isServing || committed.clusterId === undefined || isPublished(committed, log.voters)) return;
    loop
      .submit((image) => setControllers(image, log.voters), new AbortController().signal)
      .catch(rethrowInvariantError);
  };
  // No snapshot may be taken until the initial replay completes.
  let hasStarted = false;
  const started = log.start(loop).then(() => {
    hasStarted = true;
    snapshots.maybeSnapshot();
  });
  const ready = Promise.all([started, identified.promise]).then(() => {
    const { clusterId, topics, partitionCount } = state.committed;
    logger.info("metadata loaded", {
      clusterId,
      index: state.committedIndex,
      topics: topics.size,
      partitions: partitionCount,
    });
  });
  // `whenReady` reports the failure, but may never be called.
  ready.catch(rethrowInvariantError);

  const surveys = new LogSurveys({ clock, logger, connect });
  const close = async (): Promise<void> => {
    surveys.close();
    upgrade.stop();
    setServing(false);
    followers.close();
    await loop.close();
    await snapshots.close();
    await log.close();
    identified.reject(new ClusterError("NOT_CONTROLLER", "this controller was closed before it became ready"));
  };
  const api = controllerApi(
    loop,
    tasks.sessions,
    upgrade,
    { clock, entropy },
    options.defaults,
    log,
    surveys,
    judge,
    growth,
  );

  return {
    api: { ...shrinks.observing(api), ...balancer.api },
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
    whenReady: (signal) => untilAborted(ready, signal),
    resign,
    close: () => (closing ??= close()),
  };
}
