// While the cluster is below this node's highest feature level, the active controller polls every
// node for its range and raises the level once all agree. Ranges are never stored: see
// docs/decisions/0015-feature-levels.md.

import type { ConnectPeer } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import {
  baseFeatureLevels,
  ClusterError,
  closedGate,
  type FeatureLevelRange,
  failureOf,
  hostOf,
  type NodeId,
  requireFeatureLevel,
} from "@varve/model";
import type { Clock, Entropy, Logger, Timer } from "@varve/runtime";
import { type LevelReport, raiseFeatureLevel } from "./decide/raise-feature-level.ts";
import type { DecisionLoop } from "./decision-loop.ts";
import { freshUuid } from "./fresh-ids.ts";
import type { Quorum, Voter } from "./quorum/quorum.ts";

const pollIntervalMs = 1_000;
const probeTimeoutMs = 1_500;

export interface FeatureUpgradeOptions {
  readonly nodeId: NodeId;
  readonly levelMax: number;
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly logger: Logger;
  readonly connect: ConnectPeer | undefined;
  readonly loop: DecisionLoop;
  readonly quorum: Pick<Quorum, "members">;
  /** Returns the committed metadata image. */
  readonly image: () => MetadataImage;
}

export class FeatureUpgrade {
  readonly #options: FeatureUpgradeOptions;
  /** Aborts when this controller stops being active. Undefined unless it is active. */
  #leadership: AbortController | undefined;
  #polling: Promise<void> | undefined;
  #timer: Timer | undefined;
  #blockers = "";

  constructor(options: FeatureUpgradeOptions) {
    this.#options = options;
  }

  /** Names the nodes that held the feature level back when the controller last asked them which levels they support. */
  get blockers(): string {
    return this.#blockers;
  }

  /** Whether the cluster is new and its first feature level is still being decided. */
  get isBootstrapping(): boolean {
    return this.#polling !== undefined && this.#options.image().brokers.size === 0;
  }

  /** Whether a topic config needs a higher feature level than the cluster has. */
  isGated(config: ReadonlyMap<string, string>): boolean {
    return closedGate(config, this.#options.image().featureLevel) !== undefined;
  }

  /**
   * Asks the nodes for their feature levels now if the cluster is below `level`, so that a request need not wait
   * for the next poll.
   */
  async pollIfBelow(level: number): Promise<void> {
    if (this.#options.image().featureLevel < level) await this.poll();
  }

  /** Starts polling the nodes for their feature levels. Call when this controller has become active. */
  start(): void {
    this.stop();
    this.#leadership = new AbortController();
    if (this.#isBehind) void this.poll();
  }

  stop(): void {
    this.#leadership?.abort(new ClusterError("NOT_CONTROLLER", "this controller is no longer active"));
    this.#leadership = undefined;
    this.#polling = undefined;
    this.#timer?.cancel();
  }

  /**
   * Asks the nodes for their feature levels, or joins the poll in progress. Resolves when a raise, if any, is
   * committed.
   */
  async poll(): Promise<void> {
    if (this.#leadership === undefined) return;
    const { signal } = this.#leadership;
    this.#timer?.cancel();
    this.#polling ??= this.#tryRaise(signal).then(() => {
      if (signal.aborted) return;
      this.#polling = undefined;
      if (this.#isBehind) this.#timer = this.#options.clock.setTimer(pollIntervalMs, () => void this.poll());
    });
    await this.#polling;
  }

  /**
   * Checks that a controller supports the cluster's feature level before it is added. The quorum itself rejects an
   * unreachable one.
   * @throws {ClusterError} UNSUPPORTED_VERSION
   */
  async admit(node: Voter, signal: AbortSignal): Promise<void> {
    const found = await this.#probe(node, signal);
    if (found !== undefined)
      requireFeatureLevel(`node ${node.nodeId}`, found.featureLevels, this.#options.image().featureLevel);
  }

  get #isBehind(): boolean {
    return this.#options.image().featureLevel < this.#options.levelMax;
  }

  async #tryRaise(signal: AbortSignal): Promise<void> {
    const { nodeId, levelMax, entropy, logger, loop, quorum, image } = this.#options;
    const addresses = new Map([...image().brokers.values()].map((broker) => [broker.id, broker.clusterAddress]));
    for (const member of quorum.members) if (member.address !== "") addresses.set(member.nodeId, member.address);
    addresses.delete(nodeId);
    const reports = new Map<NodeId, LevelReport>([[nodeId, { levelMax }]]);
    const probes = [...addresses].map(async ([peer, address]) => {
      const found = await this.#probe({ nodeId: peer, address }, signal);
      if (found !== undefined) reports.set(peer, { ...found, levelMax: found.featureLevels.max });
    });
    try {
      // A single node submits at once, so the raise precedes its broker's registration.
      if (probes.length > 0) await Promise.all(probes);
      const members = () => [nodeId, ...quorum.members.map((member) => member.nodeId)];
      const quorumId = freshUuid(entropy);
      const blockers = await loop.readOrSubmit(
        (current) => raiseFeatureLevel(current, members(), reports, quorumId),
        signal,
      );
      if (blockers !== "" && blockers !== this.#blockers)
        logger.info("feature level cannot be raised yet", { reason: blockers });
      this.#blockers = blockers;
    } catch (error) {
      // The next poll, or the next active controller, tries again.
      this.#blockers = failureOf(error).message;
    }
  }

  /** Asks a node for its feature levels. Resolves to undefined when the node does not respond in time. */
  async #probe(
    { nodeId, address }: Voter,
    signal: AbortSignal,
  ): Promise<{ featureLevels: FeatureLevelRange; incarnation?: string } | undefined> {
    const { clock, connect } = this.#options;
    if (connect === undefined || hostOf(address) === undefined) return undefined;
    const connection = connect(address, nodeId);
    const timer = clock.setTimer(probeTimeoutMs, () => void connection.close());
    try {
      return await connection.node.describeNode(signal);
    } catch (error) {
      signal.throwIfAborted();
      return failureOf(error).code === "UNSUPPORTED_VERSION" ? { featureLevels: baseFeatureLevels } : undefined;
    } finally {
      timer.cancel();
      void connection.close();
    }
  }
}
