// Kills a partition leader during writes, and measures failover as the longest gap between acks.

import type { Varve } from "../../packages/client/src/index.ts";
import type { LocalCluster } from "../../packages/tools/local-cluster/src/index.ts";

const pollIntervalMs = 50;

export class LeaderLoss {
  readonly #cluster: LocalCluster;
  readonly #varve: Varve;
  readonly #topic: string;
  readonly #ackedAtMs = new Map<number, number>();
  #victim: { readonly nodeId: number; readonly partitions: readonly number[] } | undefined;
  #gapMs = 0;

  constructor(cluster: LocalCluster, varve: Varve, topic: string) {
    this.#cluster = cluster;
    this.#varve = varve;
    this.#topic = topic;
  }

  /** A record of this partition was acknowledged just now. */
  acked(partition: number): void {
    const nowMs = performance.now();
    const beforeMs = this.#ackedAtMs.get(partition) ?? nowMs;
    this.#ackedAtMs.set(partition, nowMs);
    if (this.#victim?.partitions.includes(partition)) this.#gapMs = Math.max(this.#gapMs, nowMs - beforeMs);
  }

  /**
   * Sends SIGKILL to the leader of partition 0.
   * @returns its id and the partitions it led.
   */
  async killLeader(signal: AbortSignal): Promise<{ readonly nodeId: number; readonly partitions: readonly number[] }> {
    const { partitions } = await this.#varve.admin.describeTopic(this.#topic, { signal });
    const nodeId = partitions[0]!.leader ?? partitions[0]!.replicas[0]!;
    const led = partitions.filter(({ leader }) => leader === nodeId).map(({ partition }) => partition);
    this.#victim = { nodeId, partitions: led };
    await this.#cluster.supervisor.kill(nodeId);
    return this.#victim;
  }

  /** The longest time without an acknowledgement in a partition that lost its leader, from the kill on. */
  get gapMs(): number {
    return this.#gapMs;
  }

  /** Starts the victim again. Resolves when every replica of the topic is in sync. */
  async restart(signal: AbortSignal): Promise<void> {
    const { supervisor } = this.#cluster;
    supervisor.start();
    await supervisor.whenServing(signal);
    for (;;) {
      const { partitions } = await this.#varve.admin.describeTopic(this.#topic, { signal });
      if (partitions.every(({ replicas, inSyncReplicas }) => inSyncReplicas.length === replicas.length)) return;
      await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    }
  }
}
