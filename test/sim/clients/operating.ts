// What an operator does to a cluster while it is used: gives partitions back to their first replicas, moves them to other brokers, and accepts a
// loss where nobody can lead any more. It speaks to a broker past the SDK, which is for applications.

import { ClusterError, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import { type GrpcCaller, grpcCaller } from "@varve/transport-grpc";
import type { ClientLife, ClientLoop } from "./client.ts";
import type { Topic } from "./topics.ts";

const callTimeoutMs = 5_000;
/** Between two looks at what nobody leads. Whoever can lead does by the second. */
const lookMs = 5_000;

/** Who is called when a partition stays without a leader: says yes to the loss, as `varve partition elect --unclean --yes` does. */
export const accepting: ClientLoop = async (life) => {
  const { shared, ports } = life;
  const operator = new Operator(life);
  let before = new Set<string>();
  while (!shared.isOver()) {
    await sleep(ports.clock, lookMs);
    const lost = shared.lostPartitions();
    const ids = lost.filter((id) => before.has(partitionKey(id)));
    if (ids.length > 0) await operator.acceptLoss(ids);
    before = new Set(lost.map(partitionKey));
  }
};

export class Operator {
  readonly #life: ClientLife;
  readonly #brokers: readonly NodeId[];

  constructor(life: ClientLife) {
    this.#life = life;
    const { servers } = life.shared.configuration;
    this.#brokers = servers.filter(({ config }) => config.roles.includes("broker")).map(({ config }) => config["node.id"]);
  }

  /** Whether there is anybody to move a partition to, and nobody relies on who leads. */
  mayMove({ plan }: Topic): boolean {
    return this.#brokers.length > 1 && plan.replicationFactor > 1 && this.#life.shared.mayBeStale();
  }

  async move(topic: Topic): Promise<void> {
    const { random } = this.#life;
    const { topicId, keys, plan } = topic;
    if (topicId === undefined) return;
    await this.movePartition({ topicId, partition: random.below(keys.length) }, plan.replicationFactor);
  }

  /** Reassigns the partition, or runs a preferred leader election. */
  async movePartition(id: PartitionId, replicationFactor: number): Promise<void> {
    const { random } = this.#life;
    const replicas = random.shuffle([...this.#brokers]).slice(0, replicationFactor);
    if (random.chance(0.5))
      await this.#ask("reassign-partitions", ({ admin }, signal) => admin.reassignPartitions([{ id, replicas }], signal));
    else await this.#ask("elect-leaders", ({ admin }, signal) => admin.electLeaders([], "preferred", signal));
  }

  async acceptLoss(ids: readonly PartitionId[]): Promise<void> {
    await this.#ask("accept-loss", ({ admin }, signal) => admin.electLeaders(ids, "unclean", signal));
  }

  async #ask(what: string, call: (caller: GrpcCaller, signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const { shared, ports, random } = this.#life;
    const { network, clock } = ports;
    const caller = grpcCaller({ network, clock, address: random.pick(shared.configuration.bootstrap), callTimeoutMs });
    let outcome = "ok";
    try {
      await call(caller, new AbortController().signal);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      outcome = error.code;
    }
    shared.world.trace.count(`operation.${what}.${outcome}`);
    shared.count();
    await caller.close();
  }
}
