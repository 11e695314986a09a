// Predicts from a topic's settings whether the broker would reject a record, before it is in a batch.

import { encodeUtf8, type Failure, type TopicConfig } from "@varve/model";
import type { RecordField } from "./batch-builder.ts";

type Field = RecordField | undefined;

export interface UnsentRecord {
  readonly key?: Field;
  readonly value?: Field;
  readonly headers?: readonly (readonly [string, Field])[] | Readonly<Record<string, Field>> | undefined;
  readonly timestamp?: number | undefined;
}

export type RuleConfig = Pick<
  TopicConfig,
  | "max.message.bytes"
  | "segment.bytes"
  | "cleanup.policy"
  | "message.timestamp.type"
  | "message.timestamp.before.max.ms"
  | "message.timestamp.after.max.ms"
>;

/** Upper bounds on the bytes that encoding adds to a batch of one record, and to each record header. */
const batchOverheadBytes = 82;
const headerOverheadBytes = 10;

export class RecordRules {
  readonly #config: RuleConfig;
  readonly #wallMs: () => number;
  readonly #bytesMax: number;
  readonly #needsKey: boolean;

  constructor(config: RuleConfig, wallMs: () => number) {
    this.#config = config;
    this.#wallMs = wallMs;
    this.#bytesMax = Math.min(config["max.message.bytes"], config["segment.bytes"]);
    this.#needsKey = config["cleanup.policy"].includes("compact");
  }

  /** Predicts why the broker would reject this record in an uncompressed batch. Undefined if it would accept it. */
  check(record: UnsentRecord): Failure | undefined {
    const { timestamp = -1 } = record;
    return this.checkContent(record) ?? (timestamp === -1 ? undefined : this.#checkTimestamp(timestamp));
  }

  /** Predicts why the broker would reject this record for its key or size, ignoring its timestamp. */
  checkContent(record: UnsentRecord): Failure | undefined {
    if ((record.key ?? null) === null && this.#needsKey)
      return { code: "INVALID_RECORD", message: "the topic is compacted, so each record needs a key" };
    // Measuring text exactly takes a copy, so try an upper bound first.
    if (sizeOf(record, boundOf) > this.#bytesMax && sizeOf(record, byteLengthOf) > this.#bytesMax) {
      const message = `it takes ${sizeOf(record, byteLengthOf)} bytes, and the topic allows ${this.#bytesMax}`;
      return { code: "MESSAGE_TOO_LARGE", message };
    }
    return undefined;
  }

  #checkTimestamp(timestamp: number): Failure | undefined {
    const config = this.#config;
    const nowMs = this.#wallMs();
    const key = timestamp > nowMs ? "message.timestamp.after.max.ms" : "message.timestamp.before.max.ms";
    if (config["message.timestamp.type"] !== "CreateTime" || Math.abs(timestamp - nowMs) <= config[key])
      return undefined;
    return {
      code: "INVALID_TIMESTAMP",
      message: `its timestamp ${timestamp} is further from now than ${key}=${config[key]} allows`,
    };
  }
}

function sizeOf({ key, value, headers }: UnsentRecord, measure: (field: Field) => number): number {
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
  return (typeof field === "string" ? encodeUtf8(field) : field)?.length ?? 0;
}
