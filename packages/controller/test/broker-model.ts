// A minimal broker model with instant replication, to check that no elected leader lacks
// acknowledged records.

import type { InSyncChange } from "@varve/api";
import { effectiveMinInSync, type MetadataImage, type PartitionState, type TopicImage } from "@varve/metadata";
import type { PartitionId } from "@varve/model";
import type { Random } from "@varve/sim";
import { uuidOf } from "./images.ts";

export interface ReplicaLog {
  records: number[];
  /** How many of them survive a power loss. */
  durable: number;
}

/** A follower's progress as the leader knows it in the current epoch. */
interface Progress {
  readonly incarnation: string;
  readonly end: number;
}

export class ModelPartition {
  readonly id: PartitionId;
  readonly logs = new Map<number, ReplicaLog>();
  /** What was acknowledged, by offset. */
  acked: readonly number[] = [];
  private progress = new Map<number, Progress>();
  private epoch = -1;
  private epochStart = 0;

  constructor(id: PartitionId) {
    this.id = id;
  }

  log(broker: number): ReplicaLog {
    const log = this.logs.get(broker) ?? { records: [], durable: 0 };
    this.logs.set(broker, log);
    return log;
  }

  /** How much of `broker`'s log is the same as what was acknowledged. */
  ackedBy(broker: number): number {
    return commonLength(this.log(broker).records, this.acked);
  }

  /** Some of what was acknowledged is given up. */
  giveUpBehind(broker: number): void {
    this.acked = this.acked.slice(0, this.ackedBy(broker));
  }

  lead(state: PartitionState): void {
    if (state.leaderEpoch === this.epoch) return;
    this.epoch = state.leaderEpoch;
    this.epochStart = this.log(state.leader!).records.length;
    this.progress = new Map();
  }

  /** A follower truncates at the divergence point, then fetches some or all of the leader's records. */
  copy(leader: number, follower: ModelBroker, random: Random): void {
    const from = this.log(leader).records;
    const to = this.log(follower.id);
    const common = commonLength(to.records, from);
    to.records = from.slice(0, random.chance(0.7) ? from.length : random.integer(common, from.length));
    to.durable = Math.min(to.durable, common);
    if (random.chance(0.7)) to.durable = to.records.length;
  }

  /** The follower says how far it has come. */
  report({ id, incarnation }: ModelBroker, topic: TopicImage): void {
    this.progress.set(id, { incarnation, end: this.securedEnd(id, topic) });
  }

  /** Acknowledges what all in sync have, as long as they are enough. */
  commit(state: PartitionState, topic: TopicImage): void {
    const { inSyncReplicas, leader } = state;
    if (inSyncReplicas.length < effectiveMinInSync(topic.config["min.insync.replicas"], state)) return;
    const ends = inSyncReplicas.map((node) =>
      node === leader ? this.securedEnd(node, topic) : (this.progress.get(node)?.end ?? 0),
    );
    const end = Math.min(...ends);
    if (end > this.acked.length) this.acked = this.log(leader!).records.slice(0, end);
  }

  /** An ISR that the leader could propose: members may leave, and followers that reported catching up may join. */
  wish(state: PartitionState, leader: ModelBroker, image: MetadataImage, random: Random): InSyncChange {
    const others = state.replicas.filter((node) => node !== leader.id);
    const members = others.flatMap((nodeId) => {
      const heard = this.progress.get(nodeId);
      if (state.inSyncReplicas.includes(nodeId)) {
        return random.chance(0.25)
          ? []
          : [{ nodeId, incarnation: heard?.incarnation ?? image.brokers.get(nodeId)!.incarnation }];
      }
      const hasCaughtUp = heard !== undefined && heard.end >= Math.max(this.acked.length, this.epochStart);
      return hasCaughtUp ? [{ nodeId, incarnation: heard.incarnation }] : [];
    });
    const { leaderEpoch, partitionEpoch } = state;
    return {
      id: this.id,
      leaderEpoch,
      partitionEpoch,
      inSyncReplicas: [{ nodeId: leader.id, incarnation: leader.incarnation }, ...members],
    };
  }

  private securedEnd(broker: number, { config }: TopicImage): number {
    const { records, durable } = this.log(broker);
    return config.durability === "fsync" ? durable : records.length;
  }
}

/** One broker across its incarnations. */
export class ModelBroker {
  readonly id: number;
  incarnation = "";
  directory = 0;
  isRunning = false;
  /** Whether every shutdown since its last registration was clean. */
  isClean = true;
  private incarnations = 0;

  constructor(id: number) {
    this.id = id;
  }

  start(): void {
    this.incarnations += 1;
    this.incarnation = uuidOf(this.id * 100_000 + this.incarnations);
    this.isRunning = true;
  }

  stop(how: "clean" | "unclean" | "lost", partitions: Iterable<ModelPartition>): void {
    this.isRunning = false;
    if (how !== "clean") this.isClean = false;
    if (how === "lost") this.directory += 1;
    for (const partition of partitions) {
      const log = partition.log(this.id);
      if (how === "clean") log.durable = log.records.length;
      if (how === "lost") log.durable = 0;
      log.records = log.records.slice(0, log.durable);
    }
  }

  get directoryId(): string {
    return uuidOf(50_000 + this.id * 1000 + this.directory);
  }
}

function commonLength(some: readonly number[], others: readonly number[]): number {
  let at = 0;
  while (at < some.length && at < others.length && some[at] === others[at]) at += 1;
  return at;
}
