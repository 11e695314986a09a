// Checks a record against its topic's settings, so that a bad one fails its request before any is sent.

import type { ProducerRecord } from "@varve/client";
import type { Failure } from "@varve/model";
import type { KnownTopic } from "../gateway.ts";

type Field = ProducerRecord["key"];

/** Upper bounds for the framing of a batch with one record, and of a header. */
const batchOverheadBytes = 82;
const headerOverheadBytes = 10;
const encoder = new TextEncoder();

export class TopicRules {
  readonly #topic: KnownTopic;
  readonly #nowMs: number;
  readonly #bytesMax: number;
  readonly #needsKey: boolean;

  constructor(topic: KnownTopic, nowMs: number) {
    const { config } = topic;
    this.#topic = topic;
    this.#nowMs = nowMs;
    this.#bytesMax = Math.min(config["max.message.bytes"], config["segment.bytes"]);
    this.#needsKey = config["cleanup.policy"].includes("compact");
  }

  /** @returns why the broker would reject the record, if it would. */
  check(record: ProducerRecord): Failure | undefined {
    const { key = null, partition, timestamp } = record;
    const { partitionCount } = this.#topic;
    if (partition !== undefined && partition >= partitionCount) {
      return { code: "INVALID_RECORD", message: `there is no partition ${partition}; the topic has partitions 0 to ${partitionCount - 1}` };
    }
    if (key === null && this.#needsKey) return { code: "INVALID_RECORD", message: "the topic is compacted, so each record needs a key" };
    // Measuring text exactly takes a copy, so try an upper bound first.
    if (sizeOf(record, boundOf) > this.#bytesMax && sizeOf(record, byteLengthOf) > this.#bytesMax) {
      const message = `it takes ${sizeOf(record, byteLengthOf)} bytes, and the topic allows ${this.#bytesMax}`;
      return { code: "MESSAGE_TOO_LARGE", message };
    }
    return timestamp === undefined || timestamp === -1 ? undefined : this.#checkTimestamp(timestamp);
  }

  #checkTimestamp(timestamp: number): Failure | undefined {
    const { config } = this.#topic;
    const key = timestamp > this.#nowMs ? "message.timestamp.after.max.ms" : "message.timestamp.before.max.ms";
    if (config["message.timestamp.type"] !== "CreateTime" || Math.abs(timestamp - this.#nowMs) <= config[key]) return undefined;
    return { code: "INVALID_TIMESTAMP", message: `its timestamp ${timestamp} is further from now than ${key}=${config[key]} allows` };
  }
}

function sizeOf({ key, value, headers }: ProducerRecord, measure: (field: Field) => number): number {
  let bytes = batchOverheadBytes + measure(key) + measure(value);
  if (headers === undefined) return bytes;
  const pairs: readonly (readonly [string, Field])[] = Array.isArray(headers) ? headers : Object.entries(headers);
  for (const [name, field] of pairs) bytes += headerOverheadBytes + measure(name) + measure(field);
  return bytes;
}

function boundOf(field: Field): number {
  return typeof field === "string" ? 3 * field.length : (field?.length ?? 0);
}

function byteLengthOf(field: Field): number {
  return (typeof field === "string" ? encoder.encode(field) : field)?.length ?? 0;
}
