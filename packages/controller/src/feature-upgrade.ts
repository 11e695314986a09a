// While the cluster is below this node's highest feature level, the active controller polls every
// node for its range and raises the level once all agree. Ranges are never stored: see
// docs/decisions/0015-feature-levels.md.

import type { DescribePeer } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import {
  baseFeatureLevels,
  ClusterError,
  type FeatureLevelRange,
  failureOf,
  hostOf,
  type NodeId,
  requireFeatureLevel,
  supportedFeatureLevels,
} from "@varve/model";
import { anySignal, type Clock, type Entropy, type Logger, type Timer } from "@varve/runtime";
import { isBelowFloor, type LevelReport, raiseFeatureLevel } from "./decide/raise-feature-level.ts";
import type { DecisionLoop } from "./decision-loop.ts";
import { freshUuid } from "./fresh-ids.ts";
import type { Quorum, Voter } from "./quorum/quorum.ts";

const pollIntervalMs = 1_000;
const probeTimeoutMs = 1_500;
/**
 * How long a node must be unreachable before stored data is raised to the floor without it. A running node of an
 * earlier release that misses one poll must not lose its cluster.
 */
const absentAfterMs = 10_000;

export interface FeatureUpgradeOptions {
  readonly nodeId: NodeId;
  readonly levelMax: number;
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly logger: Logger;
  readonly describePeer: DescribePeer | undefined;
  readonly loop: DecisionLoop;
  readonly quorum: Pick<Quorum, "members" | "resign">;
  /** Returns the committed metadata image. */
  readonly image: () => MetadataImage;
}

export class FeatureUpgrade {
  readonly #options: FeatureUpgradeOptions;
  /** Aborts when this controller stops being active. Undefined unless it is active. */
  #leadership: AbortController | undefined;
  #polling: Promise<void> | undefined;
  #timer: Timer | undefined;
  /** Names the nodes that held the level back at the last poll. */
  #blockers = "";
  /** Since when each node has failed every poll, on the monotonic clock. */
  readonly #silentSinceMs = new Map<NodeId, number>();

  constructor(options: FeatureUpgradeOptions) {
    this.#options = options;
  }

  get isBelowFloor(): boolean {
    return isBelowFloor(this.#options.image());
  }

  /**
   * Waits until the cluster is at a level at which brokers serve, if one poll gets it there.
   * @throws {ClusterError} NOT_CONTROLLER with the nodes that hold the level back.
   */
  async reachFloor(): Promise<void> {
    await this.poll();
    this.#options.loop.requireActive();
    if (!this.isBelowFloor) return;
    const problem = `the cluster waits for feature level ${supportedFeatureLevels.min}`;
    throw new ClusterError("NOT_CONTROLLER", `${problem}: ${this.#blockers}`);
  }

  /** Starts polling the nodes for their feature levels. Call when this controller has become active. */
  start(): void {
    this.stop();
    this.#leadership = new AbortController();
    this.#silentSinceMs.clear();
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
      const absent = this.#noteAbsent([...addresses.keys()].filter((peer) => !reports.has(peer)));
      const blockers = await loop.readOrSubmit(
        (current) => raiseFeatureLevel(current, members(), reports, absent, quorumId),
        signal,
      );
      if (blockers !== "" && blockers !== this.#blockers)
        logger[this.isBelowFloor ? "warn" : "info"]("feature level cannot be raised yet", { reason: blockers });
      this.#blockers = blockers;
      // This controller can do nothing for a cluster that an earlier release still runs.
      const isEarlier = (peer: NodeId) => (reports.get(peer)?.levelMax ?? levelMax) < supportedFeatureLevels.min;
      if (this.isBelowFloor && members().some(isEarlier))
        await quorum.resign(
          signal,
          members().filter((peer) => !isEarlier(peer)),
        );
    } catch (error) {
      // The next poll, or the next active controller, tries again.
      this.#blockers = failureOf(error).message;
    }
  }

  /** Notes the nodes that have missed a poll, and returns those that count as absent. A new cluster waits for none. */
  #noteAbsent(silent: readonly NodeId[]): ReadonlySet<NodeId> {
    const nowMs = this.#options.clock.monotonicMs();
    const since = silent.map((nodeId) => [nodeId, this.#silentSinceMs.get(nodeId) ?? nowMs] as const);
    this.#silentSinceMs.clear();
    for (const [nodeId, sinceMs] of since) this.#silentSinceMs.set(nodeId, sinceMs);
    const waitMs = this.#options.image().brokers.size === 0 ? 0 : absentAfterMs;
    return new Set(since.filter(([, sinceMs]) => nowMs - sinceMs >= waitMs).map(([nodeId]) => nodeId));
  }

  /** Asks a node for its feature levels. Resolves to undefined when the node does not respond in time. */
  async #probe(
    { nodeId, address }: Voter,
    signal: AbortSignal,
  ): Promise<{ featureLevels: FeatureLevelRange; incarnation?: string } | undefined> {
    const { clock, describePeer } = this.#options;
    if (describePeer === undefined || hostOf(address) === undefined) return undefined;
    const deadline = new AbortController();
    const timer = clock.setTimer(probeTimeoutMs, () =>
      deadline.abort(new ClusterError("REQUEST_TIMED_OUT", "no response")),
    );
    try {
      return await describePeer({ nodeId, address }, anySignal([signal, deadline.signal]));
    } catch (error) {
      signal.throwIfAborted();
      return failureOf(error).code === "UNSUPPORTED_VERSION" ? { featureLevels: baseFeatureLevels } : undefined;
    } finally {
      timer.cancel();
    }
  }
}
