// Decides whether this node is safe to stop, for `/stopz` and for a controlled shutdown. The
// metadata gives the ISRs; the peers themselves say whether they are stopping too. See
// docs/decisions/0034-safe-restarts.md.

import type { NodePhase } from "@varve/api";
import type { PeerTable } from "@varve/broker";
import type { MetadataImage } from "@varve/metadata";
import { type NodeId, nodeOfBroker } from "@varve/model";
import { type Ports, sleep } from "@varve/runtime";
import type { ReadinessCheck } from "../observed.ts";
import { type OtherNodes, quorumRisk, type ReplicaRisk, replicaPeers, replicaRisk } from "./stop-risks.ts";

const surveyTimeoutMs = 500;
/**
 * How long `/stopz` reuses the states that it has fetched from the peers. It needs no login, so its requests must
 * not each cause calls.
 */
const surveyReuseMs = 100;
/** The interval at which a shutdown polls its peers' states. Up to as much again is added at random, to break ties. */
const pollIntervalMs = 50;
/** How long a shutdown gives an unreachable peer to respond: it may be just reconnecting. */
const unreachableMsMax = 2_000;
const reportIntervalMs = 5_000;

/**
 * A peer's state, as seen by a node that wants to stop. Among peers that are not fenced, a "silent" one let the
 * call time out, and an "unreachable" one failed it.
 */
type PeerState = NodePhase | "silent" | "unreachable" | "down";
type Survey = ReadonlyMap<NodeId, PeerState>;

export interface StopGuardOptions extends Pick<Ports, "clock" | "entropy" | "logger"> {
  readonly nodeId: NodeId;
  /** `broker.session.timeout.ms`. For this long, a silent peer may only be pausing. */
  readonly sessionTimeoutMs: number;
  /** Undefined in a single-node cluster. */
  readonly peerTable: PeerTable | undefined;
  readonly image: () => MetadataImage;
}

/** What is left of the cluster when a node has handed over its leaderships. */
interface Departure {
  /** Whether every other voter is leaving or does not respond, so that none can take over or fence this node. */
  readonly isQuorumGone: boolean;
  /** Whether all other voters and replicas are leaving or do not respond, as when the whole cluster stops. */
  readonly isClusterGone: boolean;
}

export class StopGuard {
  readonly #options: StopGuardOptions;
  #phase: "waiting" | "leaving" | undefined;
  #shared: { readonly survey: Promise<Survey>; expiresMs: number } | undefined;
  /**
   * Caches the brokers that share a partition with this node, until the topics change. The topics are held
   * weakly, since the next use may be months away.
   */
  #peers: { readonly topics: WeakSet<MetadataImage["topics"]>; readonly ids: ReadonlySet<NodeId> } | undefined;
  /** Caches the risk that stopping poses to local partitions, until the topics or the available peers change. */
  #risk:
    | { readonly topics: WeakSet<MetadataImage["topics"]>; readonly key: string; readonly risk: ReplicaRisk }
    | undefined;

  constructor(options: StopGuardOptions) {
    this.#options = options;
  }

  /** This node's shutdown phase, as it tells its peers. Undefined until `waitForTurn` is called. */
  get phase(): NodePhase | undefined {
    return this.#phase;
  }

  /** Runs the checks of `/stopz`, which pass if this node is safe to stop. Their messages name no topic. */
  async checks(): Promise<readonly ReadinessCheck[]> {
    const { nodeId, image } = this.#options;
    const running = nodesIn(await this.#sharedSurvey(), ["running"]);
    // During a move, another broker of this node may hold a replica. It stops together with this one.
    const remote = new Set([...running].filter((id) => nodeOfBroker(id) !== nodeOfBroker(nodeId)));
    const { count, missing, withoutSpareCount } = this.#replicaRisk({ available: remote, expected: remote });
    const demoted = missing.filter((id) => image().brokers.get(id)?.demotion !== undefined);
    const quorum = quorumRisk(image(), nodeId, { available: running, expected: running });
    return [
      {
        name: "replication",
        problem:
          count === 0
            ? undefined
            : `partitions that would be below min.insync.replicas: ${count}; brokers that are out of sync, down or stopping: ${missing.join(", ")}${demoted.length > 0 ? `; demoted: ${demoted.join(", ")}` : ""}`,
        note:
          withoutSpareCount === 0
            ? undefined
            : `partitions without a spare replica, which take no acks=all writes while this node is down: ${withoutSpareCount}`,
      },
      {
        name: "quorum",
        problem:
          quorum.missing.length === 0
            ? undefined
            : `the ${quorum.voterCount} controllers would have no majority; starting, down or stopping: ${quorum.missing.join(", ")}`,
        note: quorum.hasNoSpare ? "no spare controller, so metadata cannot change while this node is down" : undefined,
      },
    ];
  }

  /**
   * Resolves when stopping is safe, when waiting cannot make it so, or after `waitMsMax`. Of two
   * nodes that may not both stop, only one proceeds: each announces "leaving" before it surveys
   * the other, so at least one sees the conflict and backs off.
   */
  async waitForTurn(waitMsMax: number): Promise<void> {
    const { clock, entropy, logger, sessionTimeoutMs } = this.#options;
    const beganMs = clock.monotonicMs();
    /**
     * The peers that have responded since the shutdown began. Such a peer may be restarting; one that was down all
     * along may be gone.
     */
    const seen = new Set<NodeId>();
    /** For each peer, the time until which it is assumed to stay up even if it stops responding. */
    const staysUntilMs = new Map<NodeId, number>();
    let reportedMs: number | undefined;
    let obstacle: string | undefined;
    this.#phase = "leaving";
    while (clock.monotonicMs() - beganMs < waitMsMax) {
      const survey = await this.#survey();
      const nowMs = clock.monotonicMs();
      const staying = new Set(nodesIn(survey, ["starting", "running"]));
      for (const id of nodesIn(survey, ["starting", "running", "waiting", "leaving"])) {
        seen.add(id);
        staysUntilMs.set(id, staying.has(id) ? nowMs + sessionTimeoutMs : nowMs);
      }
      for (const id of nodesIn(survey, ["silent"]))
        if (nowMs < (staysUntilMs.get(id) ?? beganMs + sessionTimeoutMs)) staying.add(id);
      const unreachable = nowMs - beganMs < unreachableMsMax ? nodesIn(survey, ["unreachable"]) : [];
      obstacle = this.#obstacle(survey, staying, new Set([...seen, ...staying, ...unreachable]));
      if (obstacle === undefined && this.#phase === "leaving") break;
      this.#phase = obstacle === undefined ? "leaving" : "waiting";
      if (obstacle === undefined) continue;
      if (reportedMs === undefined || nowMs - reportedMs >= reportIntervalMs) {
        reportedMs = nowMs;
        const leftMs = Math.max(0, Math.round(beganMs + waitMsMax - nowMs));
        logger.info("shutdown is waiting until this node is safe to stop", { reason: obstacle, leftMs });
      }
      await sleep(clock, pollIntervalMs + (entropy.u32() % pollIntervalMs));
    }
    this.#phase = "leaving";
    const waitedMs = Math.round(clock.monotonicMs() - beganMs);
    if (obstacle !== undefined)
      logger.warn("stopping although it is not safe; see `varve cluster health`, or raise shutdown.grace.ms", {
        reason: obstacle,
      });
    else if (reportedMs !== undefined) logger.info("shutdown continues", { waitedMs });
  }

  /**
   * Finds out whether the rest of the cluster is stopping too. It asks the peers again, since they may have been
   * signalled after this node.
   */
  async departure(): Promise<Departure> {
    const { nodeId, image } = this.#options;
    const survey = await this.#survey();
    const gone = nodesIn(survey, ["leaving", "silent", "unreachable", "down"]);
    const voters = image().controllers.filter((voter) => voter.nodeId !== nodeId);
    const isQuorumGone = voters.length > 0 && voters.every((voter) => gone.has(voter.nodeId));
    return { isQuorumGone, isClusterGone: isQuorumGone && gone.size === survey.size };
  }

  /** Returns why this node should wait before it stops. Undefined if stopping is safe, or waiting cannot help. */
  #obstacle(survey: Survey, staying: ReadonlySet<NodeId>, expected: ReadonlySet<NodeId>): string | undefined {
    const { nodeId } = this.#options;
    const image = this.#options.image();
    // A waiting peer surveys again before it leaves, and then sees this node's announcement.
    const available = nodesIn(survey, ["running", "waiting"]);
    const others = { available, expected };
    const quorum = quorumRisk(image, nodeId, others);
    // Without a quorum no ISR can grow.
    if (!quorum.canElect) return undefined;
    // If no peer stays, the whole cluster is stopping.
    if ([...this.#replicaPeers()].some((id) => staying.has(id))) {
      const { curableCount, firstCurable, missing } = this.#replicaRisk(others);
      const rest = curableCount === 2 ? " and 1 other partition" : ` and ${curableCount - 1} other partitions`;
      if (curableCount > 0)
        return `${firstCurable}${curableCount === 1 ? "" : rest} would fall below min.insync.replicas; waiting for broker ${missing.join(", ")}`;
    }
    if (!quorum.isCurable || !image.controllers.some((voter) => staying.has(voter.nodeId))) return undefined;
    return `the controllers would lose their majority; waiting for controller ${quorum.missing.join(", ")}`;
  }

  #sharedSurvey(): Promise<Survey> {
    const { clock } = this.#options;
    if (this.#shared !== undefined && clock.monotonicMs() < this.#shared.expiresMs) return this.#shared.survey;
    const survey = this.#survey().finally(() => {
      shared.expiresMs = clock.monotonicMs() + surveyReuseMs;
    });
    const shared = { survey, expiresMs: Number.POSITIVE_INFINITY };
    this.#shared = shared;
    return survey;
  }

  /** Fetches the state of each voter, and of each broker that shares a partition with this node. */
  async #survey(): Promise<Survey> {
    const { nodeId: ownId, peerTable, image } = this.#options;
    if (peerTable === undefined) return new Map();
    const { brokers, controllers } = image();
    const addresses = new Map(controllers.map(({ nodeId, address }) => [nodeId, address]));
    for (const id of this.#replicaPeers()) addresses.set(id, brokers.get(id)?.clusterAddress ?? "");
    addresses.delete(ownId);
    const states = [...addresses].map(async ([nodeId, address]): Promise<[NodeId, PeerState]> => {
      const response = await peerTable.probe({ nodeId, address }, surveyTimeoutMs);
      if (response.kind === "ok") return [nodeId, response.value.phase ?? "running"];
      // Undefined for a node that is only a controller.
      const isFenced = image().brokers.get(nodeId)?.isFenced;
      if (response.code === "REQUEST_TIMED_OUT" && isFenced !== true) return [nodeId, "silent"];
      return [nodeId, isFenced === false ? "unreachable" : "down"];
    });
    return new Map(await Promise.all(states));
  }

  #replicaPeers(): ReadonlySet<NodeId> {
    const image = this.#options.image();
    const { topics } = image;
    if (!this.#peers?.topics.has(topics))
      this.#peers = { topics: new WeakSet([topics]), ids: replicaPeers(image, this.#options.nodeId) };
    return this.#peers.ids;
  }

  #replicaRisk(others: OtherNodes): ReplicaRisk {
    const image = this.#options.image();
    const { topics } = image;
    const key = `${[...others.available]}/${[...others.expected]}`;
    if (!this.#risk?.topics.has(topics) || this.#risk.key !== key)
      this.#risk = { topics: new WeakSet([topics]), key, risk: replicaRisk(image, this.#options.nodeId, others) };
    return this.#risk.risk;
  }
}

function nodesIn(survey: Survey, states: readonly PeerState[]): ReadonlySet<NodeId> {
  return new Set([...survey].flatMap(([id, state]) => (states.includes(state) ? [id] : [])));
}
