// The state of a history that outlives restarts: models, configs and progress.

import { defaults, type PartitionId, type TopicConfig, topicConfigTable, toTopicId } from "@varve/model";
import { PartitionModel } from "./model.ts";

/** State that outlives the process: the model and the position in the history. */
export class DriverState {
  readonly models: readonly PartitionModel[];
  readonly configs: TopicConfig[];
  readonly segmentBytes: number;
  cursor = 0;
  marks = 0;
  producers = 0;
  rejectedChanges = 0;
  capacityBytes: number | undefined;
  /** Disk operations before the first step. */
  creationEffects: number | undefined;
  /** A description of what this incarnation recovered. */
  found: string | undefined;
  /** The store said that its disk failed. */
  hasFailed = false;
  /** A transient error is ending this incarnation. */
  wasRejected = false;

  constructor(partitions: number, segmentBytes: number) {
    this.models = Array.from({ length: partitions }, (_, number) => new PartitionModel(`p${number}`));
    this.segmentBytes = segmentBytes;
    this.configs = this.models.map(() => this.config("fsync"));
  }

  config(durability: "fsync" | "replicated"): TopicConfig {
    return {
      ...defaults(topicConfigTable),
      durability,
      "segment.bytes": this.segmentBytes,
      "index.interval.bytes": 256,
      "retention.bytes": 2 * this.segmentBytes,
    };
  }
}

/** Topic ids differ only in a digit, so that a mix-up of partitions would not be hidden by luck. */
export function idOf(partition: number): PartitionId {
  return { topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAA"), partition };
}
