// The arguments of the admin client's changes.

import type { NodeId, Offset } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import type { TopicSpec } from "../topic-setup/topic-spec.ts";
import { isTopic, type Topic } from "../typed/topic.ts";

export interface ChangeOptions extends CallOptions {
  /** Validates the change without applying it. */
  readonly validateOnly?: boolean | undefined;
}

export interface WarnOptions extends CallOptions {
  /** False skips the warning that the change harms a compacted topic or a pipeline's state. Default true. */
  readonly warn?: boolean | undefined;
}

export interface GrowthOptions extends ChangeOptions, WarnOptions {
  /** Adds partitions even to a compacted topic, or to one by whose partitions a pipeline keeps state. */
  readonly force?: boolean | undefined;
}

export interface BalanceOptions extends ChangeOptions {
  /**
   * Limits the bytes per second that each broker sends, and that each receives, to move replicas; 0 for no limit.
   * Defaults to the limit of the balancing or decommission that is already running.
   */
  readonly throttleBytesPerSecond?: number | undefined;
  /** Lets a decommission leave a partition in fewer racks or hosts, instead of failing. */
  readonly allowSharedRacks?: boolean | undefined;
}

/** A topic to create: a typed topic, or a spec whose `name` is a string or a typed topic. */
export type TopicToCreate = Topic | (Omit<TopicSpec, "name"> & { readonly name: string | Topic });

export function specOf(topic: TopicToCreate): TopicSpec {
  if (isTopic(topic)) return { name: topic.name };
  return isTopic(topic?.name) ? { ...topic, name: topic.name.name } : (topic as TopicSpec);
}

export interface ConfigChanges {
  /** The settings to set, by key. */
  readonly set?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Keys to reset to their defaults. */
  readonly unset?: readonly string[] | undefined;
}

export interface CreateTopicOptions extends ChangeOptions {
  /**
   * Whether an existing topic is returned unchanged instead of failing. A topic's own `ifNotExists`
   * overrides this.
   */
  readonly ifNotExists?: boolean | undefined;
}

export interface RecordsBefore {
  readonly partition: number;
  /** The new log start offset. Leave it out to delete every committed record; `undefined` is rejected. */
  readonly before?: Offset | undefined;
}

export interface PartitionMove extends TopicPartition {
  /** The new replicas, preferred leader first. An empty list cancels an ongoing reassignment. */
  readonly replicas: readonly NodeId[];
  /**
   * Limits the bytes per second that each broker sends, and that each receives, for this reassignment and all
   * others with the same rate together. The limit ends with the reassignment; submitting it again changes the
   * limit. Absent or 0 for no limit.
   */
  readonly throttleBytesPerSecond?: number | undefined;
}

export interface ReplicaOffsets extends TopicPartition {
  readonly from: Offset;
  /** The end of the range, exclusive. A batch that extends past this offset is left out. */
  readonly below: Offset;
}
