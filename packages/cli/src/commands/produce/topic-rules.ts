// Predicts from a topic's settings which records the broker may reject. The broker still decides.

import { ClusterError, type Varve } from "@varve/client";
import { defaults, type PipelineTopic, parseTopicConfig, type TopicConfig, topicConfigTable } from "@varve/model";
import { RecordRules } from "@varve/record";
import { visibleConfig } from "../../queries/topic-config.ts";
import { counted } from "../../terminal/table.ts";
import type { Field, Headers, InputRecord } from "./input-record.ts";
import type { Warnings } from "./warnings.ts";

const endOf1970Ms = Date.UTC(1971, 0);

export class TopicRules {
  readonly partitionCount: number;
  /** The pipeline that owns the topic, if any. */
  readonly pipeline: PipelineTopic | undefined;
  readonly #rules: RecordRules;
  readonly #usesCreateTime: boolean;

  /**
   * Reads a topic's partition count and settings.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION.
   */
  static async load({ admin }: Varve, topic: string, signal: AbortSignal): Promise<TopicRules> {
    const { partitions, pipeline } = await admin.describeTopic(topic, { signal });
    // Defaults stand in for settings that the user may not see.
    const config: TopicConfig = defaults(topicConfigTable);
    for (const { key, value } of (await visibleConfig(admin, topic, signal)) ?? []) {
      // One at a time, since a newer broker may have keys or values that do not parse.
      const parsed = parseTopicConfig(new Map([[key, value]]));
      if ("values" in parsed) Object.assign(config, parsed.values);
    }
    return new TopicRules(partitions.length, config, pipeline);
  }

  private constructor(partitionCount: number, config: TopicConfig, pipeline: PipelineTopic | undefined) {
    this.pipeline = pipeline;
    this.partitionCount = partitionCount;
    this.#rules = new RecordRules(config, Date.now);
    this.#usesCreateTime = config["message.timestamp.type"] === "CreateTime";
  }

  /**
   * Checks that the topic has this partition.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION.
   */
  checkPartition(partition: number): void {
    if (this.hasPartition(partition)) return;
    const problem = `there is no partition ${partition}: the topic has ${counted(this.partitionCount, "partition")}`;
    throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `${problem}; --repartition places records by key instead`);
  }

  hasPartition(partition: number): boolean {
    return Number.isInteger(partition) && partition >= 0 && partition < this.partitionCount;
  }

  mayReject({ value, timestamp }: InputRecord, key: Field, headers: Headers): boolean {
    if (timestamp !== undefined && timestamp < -1 && this.#usesCreateTime) return true;
    return this.#rules.check({ key, value, headers, timestamp }) !== undefined;
  }

  warnOfAge({ timestamp, line }: InputRecord, warnings: Warnings): void {
    if (timestamp === undefined || timestamp < 0 || !this.#usesCreateTime) return;
    if (timestamp < endOf1970Ms) warnings.add("seconds", line);
  }
}
