// The `replication` readiness check: after a start it fails until the broker is back in its ISRs,
// and then passes for good, so that a later ISR change does not take a serving node out of use.

import type { PeerTable } from "@varve/broker";
import { type MetadataImage, unseatedBrokers } from "@varve/metadata";
import { type NodeId, type PartitionId, partitionKey } from "@varve/model";
import { type Ports, sleep } from "@varve/runtime";

const pollIntervalMs = 200;
/**
 * If a restarted broker rejoins no ISR for this long, it looks for partitions whose leader has no intact log to
 * copy.
 */
const stallMs = 5_000;
const leaderTimeoutMs = 2_000;
/** The most partitions whose leaders are asked whether their logs are intact, each time rejoining ISRs stalls. */
const examinedMax = 1_000;

export interface IsrRejoinOptions extends Pick<Ports, "clock" | "logger"> {
  readonly nodeId: NodeId;
  readonly peerTable: Pick<PeerTable, "call">;
  /** Returns the current metadata, which includes this incarnation's registration. */
  readonly image: () => MetadataImage;
}

interface Behind {
  readonly count: number;
  /** The first `examinedMax` partitions whose ISR this broker has yet to rejoin, with their leaders. */
  readonly first: readonly { readonly id: PartitionId; readonly leader: NodeId }[];
}

export class IsrRejoin {
  readonly #options: IsrRejoinOptions;
  /** The keys of the partitions that this broker cannot replicate, because their leader has no intact log. */
  readonly #uncopyable = new Set<string>();
  /**
   * The cached result of the last scan for ISRs that this broker must rejoin. The cache is never cleared, so it
   * refers to the scanned topic metadata only weakly.
   */
  #scan: { readonly topics: WeakSet<MetadataImage["topics"]>; readonly behind: Behind } | undefined;

  constructor(options: IsrRejoinOptions) {
    this.#options = options;
  }

  /** Why the broker is not ready, if it has ISRs left to rejoin. The message names no topic. */
  get problem(): string | undefined {
    const { count } = this.#behind();
    const { nodeId, image } = this.#options;
    const state = unseatedBrokers(image()).includes(nodeId)
      ? "demoted, as `varve cluster health` explains"
      : "catching up";
    return count === 0 ? undefined : `${state}; partitions whose ISR this broker has yet to rejoin: ${count}`;
  }

  /** Resolves once this broker has rejoined its ISRs, or `signal` has aborted. */
  async watch(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    const beganMs = clock.monotonicMs();
    let { count } = this.#behind();
    if (count === 0) return;
    for (let changedMs = beganMs; count > 0;) {
      await sleep(clock, pollIntervalMs, signal).catch(() => {});
      if (signal.aborted) return;
      const behind = this.#behind();
      if (behind.count < count) changedMs = clock.monotonicMs();
      ({ count } = behind);
      if (clock.monotonicMs() - changedMs < stallMs) continue;
      logger.info("not ready until this broker has rejoined its ISRs", { partitions: count });
      await this.#excuseUncopyable(behind);
      changedMs = clock.monotonicMs();
    }
    logger.info("this broker has rejoined its ISRs", { milliseconds: Math.round(clock.monotonicMs() - beganMs) });
  }

  /**
   * Finds the partitions whose ISR this broker has yet to rejoin. Skips those without a leader to copy from,
   * topics that are being restored, and replicas that a move is still adding.
   */
  #behind(): Behind {
    const { nodeId, image } = this.#options;
    const { topics, brokers } = image();
    // A broker that an operator has demoted is not meant to rejoin.
    if (brokers.get(nodeId)?.demotion?.cause === "operator")
      this.#scan = { topics: new WeakSet([topics]), behind: { count: 0, first: [] } };
    if (this.#scan !== undefined && (this.#scan.behind.count === 0 || this.#scan.topics.has(topics)))
      return this.#scan.behind;
    const first: Behind["first"][number][] = [];
    let count = 0;
    for (const { topicId, partitions, config } of topics.values()) {
      if (config["remote.storage.restore"]) continue;
      for (const [partition, { replicas, inSyncReplicas, addingReplicas, leader }] of partitions) {
        if (leader === undefined || inSyncReplicas.includes(nodeId)) continue;
        if (!replicas.includes(nodeId) || addingReplicas?.includes(nodeId)) continue;
        if (this.#uncopyable.size > 0 && this.#uncopyable.has(partitionKey({ topicId, partition }))) continue;
        count += 1;
        if (first.length < examinedMax) first.push({ id: { topicId, partition }, leader });
      }
    }
    this.#scan = { topics: new WeakSet([topics]), behind: { count, first } };
    return this.#scan.behind;
  }

  /**
   * Stops waiting to rejoin the ISRs of partitions whose leader has no intact log. The wait goes on if the leader
   * is unreachable: the fault may be this node's, and must halt a rolling restart.
   */
  async #excuseUncopyable({ first }: Behind): Promise<void> {
    const { peerTable, image, logger } = this.#options;
    const found = [...Map.groupBy(first, ({ leader }) => leader)].map(async ([nodeId, partitions]) => {
      const address = image().brokers.get(nodeId)?.clusterAddress ?? "";
      const queries = partitions.map(({ id }) => ({ id, epoch: -1 }));
      const response = await peerTable.call({ nodeId, address }, leaderTimeoutMs, ({ node }, signal) =>
        node.logPositions(queries, signal),
      );
      // The leader omits a log that is missing, offline or corrupt.
      const intact = new Set((response.kind === "ok" ? response.value : queries).map(({ id }) => partitionKey(id)));
      return queries.filter(({ id }) => !intact.has(partitionKey(id)));
    });
    const uncopyable = (await Promise.all(found)).flat();
    if (uncopyable.length === 0 || this.#behind().count === 0) return;
    for (const { id } of uncopyable) this.#uncopyable.add(partitionKey(id));
    this.#scan = undefined;
    logger.warn("readiness no longer waits for partitions whose leader has no intact log; see `varve cluster health`", {
      partitions: uncopyable.length,
    });
  }
}
