// Predicts from a topic's settings which records the broker may reject. The broker still decides.

import { Buffer } from "node:buffer";
import { ClusterError, type Varve } from "@varve/client";
import { printValue, topicConfigTable } from "@varve/model";
import { visibleConfig } from "../cluster/topic-config.ts";
import { counted } from "../terminal/table.ts";
import type { Field, Headers, InputRecord } from "./input-record.ts";
import type { Warnings } from "./warnings.ts";

/** Upper bounds for the framing of a batch with one record, and of a header. */
const batchOverheadBytes = 82;
const headerOverheadBytes = 10;
const endOf1970Ms = Date.UTC(1971, 0);

export class TopicRules {
  readonly partitionCount: number;
  readonly #batchBytesMax: number;
  readonly #needsKey: boolean;
  readonly #usesCreateTime: boolean;
  readonly #aheadMsMax: number;
  readonly #ageMsMax: number;
  readonly #retentionMs: number;

  /** @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION. */
  static async load({ admin }: Varve, topic: string, signal: AbortSignal): Promise<TopicRules> {
    const { partitions } = await admin.describeTopic(topic, { signal });
    const entries = (await visibleConfig(admin, topic, signal)) ?? defaultEntries();
    return new TopicRules(partitions.length, new Map(entries.map(({ key, value }) => [key, value])));
  }

  private constructor(partitionCount: number, config: ReadonlyMap<string, string>) {
    const limit = (key: string) => (Number(config.get(key)) >= 0 ? Number(config.get(key)) : Infinity);
    const policy = config.get("cleanup.policy") ?? "delete";
    this.partitionCount = partitionCount;
    this.#batchBytesMax = Math.min(limit("max.message.bytes"), limit("segment.bytes"));
    this.#needsKey = policy.includes("compact");
    this.#usesCreateTime = config.get("message.timestamp.type") !== "LogAppendTime";
    this.#aheadMsMax = limit("message.timestamp.after.max.ms");
    this.#ageMsMax = limit("message.timestamp.before.max.ms");
    this.#retentionMs = policy.includes("delete") ? limit("retention.ms") : Infinity;
  }

  /** @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION. */
  checkPartition(partition: number): void {
    if (this.hasPartition(partition)) return;
    const problem = `there is no partition ${partition}: the topic has ${counted(this.partitionCount, "partition")}`;
    throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `${problem}; --repartition places records by key instead`);
  }

  hasPartition(partition: number): boolean {
    return Number.isInteger(partition) && partition >= 0 && partition < this.partitionCount;
  }

  mayReject({ value, timestamp }: InputRecord, key: Field, headers: Headers): boolean {
    if (key === null && this.#needsKey) return true;
    if (timestamp !== undefined && this.#usesCreateTime) {
      const ageMs = Date.now() - timestamp;
      if (timestamp < -1 || ageMs > this.#ageMsMax || -ageMs > this.#aheadMsMax) return true;
    }
    let bytes = batchOverheadBytes + sizeOf(key) + sizeOf(value);
    for (const [name, field] of headers) bytes += headerOverheadBytes + sizeOf(name) + sizeOf(field);
    return bytes > this.#batchBytesMax;
  }

  warnOfAge({ timestamp, line }: InputRecord, warnings: Warnings): void {
    if (timestamp === undefined || timestamp < 0 || !this.#usesCreateTime) return;
    if (timestamp < endOf1970Ms) warnings.add("seconds", line);
    else if (Date.now() - timestamp > this.#retentionMs) warnings.add("expired", line);
  }
}

/** Stands in for settings that the user may not see. Retention is left out, or it would cause false warnings. */
function defaultEntries(): readonly { readonly key: string; readonly value: string }[] {
  return Object.entries(topicConfigTable).flatMap(([key, property]) =>
    key === "retention.ms" ? [] : { key, value: printValue(property.default) },
  );
}

function sizeOf(field: Field): number {
  return typeof field === "string" ? Buffer.byteLength(field) : (field?.length ?? 0);
}
