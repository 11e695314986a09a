// State shared by all clients of a simulation: the history, id counters and known topics.

import type { PartitionId, TopicConfig, TopicId } from "@varve/model";
import type { World } from "@varve/sim";
import type { History, Key, Operation, Value } from "../../support/workload/history.ts";
import type { Configuration } from "../configuration.ts";
import type { Topic, Topics } from "./topics.ts";

export interface SharedState {
  readonly world: World;
  readonly history: History;
  readonly configuration: Configuration;
  readonly topics: Topics;
  /** The timestamp of each value sent to a CreateTime topic. */
  readonly timestamps: Map<Value, number>;
  /** Whether corruption was ever injected into this partition. */
  wasCorrupted(topicId: TopicId, partition: number): boolean;
  /** Whether the faults so far may legally have destroyed committed records of this key. */
  mayHaveLostData(key: Key): boolean;
  /** Whether a broker may still respond from stale metadata. */
  mayBeStale(): boolean;
  /** Whether every running broker has dropped the topic. */
  isDroppedEverywhere(topicId: TopicId): boolean;
  /** The topic's partition count in the committed metadata; 0 if it does not exist. */
  partitionCountOf(topic: Topic): number;
  /** Whether every running broker has applied this durability setting. */
  isAppliedEverywhere(topic: Topic, durability: TopicConfig["durability"]): boolean;
  /** Partitions without a leader or an eligible replica after healing, whose faults exceeded their guarantee. */
  lostPartitions(): readonly PartitionId[];
  /** Whether the committed metadata, or the broker's own copy, names the broker at `address` as the group's coordinator. */
  isCoordinator(groupId: string, address: string, seenBy: "quorum" | "itself"): boolean;
  /** Records a violation, which fails the seed. */
  report(what: string): void;
  nextProcess(): number;
  nextProducer(): number;
  nextValue(): number;
  /** Call before creating or deleting a topic; triggers any fault waiting for that moment. */
  beforeTopicChange(): void;
  /** False until every broker knows the workload's user, if it has one. */
  mayConnect(): boolean;
  /** True once clients must stop starting operations. */
  isOver(): boolean;
  /** Counts a completed operation. */
  countOperation(): void;
  /** A record was acknowledged with acks=all, at this offset. */
  committed(key: Key, offset: number): void;
}

/** Records an operation's outcome in the history. */
export function complete(
  shared: SharedState,
  process: number,
  type: "ok" | "fail" | "info",
  operation: Operation,
  error?: unknown,
): void {
  const text =
    error === undefined ? undefined : error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  shared.history.add(process, type, operation, text);
  shared.world.trace.count(`operation.${operation.f}.${type}`);
  shared.countOperation();
}

export function invoke(shared: SharedState, process: number, operation: Operation): void {
  shared.history.add(process, "invoke", operation);
}
