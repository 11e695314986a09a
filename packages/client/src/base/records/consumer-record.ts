// A consumed record. Its key, value and header values are views into the fetch response.

import { brandClass, decodeUtf8, exactTextOf, type Offset, type TopicId, toBase64, withoutBom } from "@varve/model";
import { idempotencyKeyOf, type RecordHeader } from "@varve/record";

/**
 * A key, value or header value in JSON: text if the bytes are valid UTF-8, otherwise base64, as in
 * `varve consume --format json`.
 */
export type FieldJson = string | { readonly b64: string } | null;

export interface RecordJson extends Pick<ConsumerRecord, "topic" | "partition" | "offset" | "timestamp"> {
  readonly key: FieldJson;
  readonly value: FieldJson;
  readonly headers: readonly { readonly key: string; readonly value: FieldJson }[];
}

/** A record that was read from a topic. */
export class ConsumerRecord {
  static {
    brandClass(ConsumerRecord, "ConsumerRecord");
  }

  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  /** The record's timestamp in milliseconds since the Unix epoch, or -1 if it has none. */
  readonly timestamp: number;
  /**
   * The record's key. This view keeps the whole fetch response in memory, so copy it if it must
   * outlive the loop.
   */
  readonly key: Uint8Array | null;
  /**
   * The record's value; `null` is a tombstone in a compacted topic. This view keeps the whole fetch
   * response in memory, so copy it if it must outlive the loop.
   */
  readonly value: Uint8Array | null;
  /** The record's headers, in the order sent. Keys may repeat. */
  readonly headers: readonly RecordHeader[];
  readonly #leaderEpoch: number | undefined;
  readonly #topicId: TopicId | undefined;

  constructor(
    topic: string,
    partition: number,
    offset: Offset,
    timestamp: number,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly RecordHeader[],
    leaderEpoch?: number,
    topicId?: TopicId,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.timestamp = timestamp;
    this.key = key;
    this.value = value;
    this.headers = headers;
    this.#leaderEpoch = leaderEpoch;
    this.#topicId = topicId;
  }

  /** The leader epoch in which the record was written. */
  get leaderEpoch(): number | undefined {
    return this.#leaderEpoch;
  }

  /** The id of the topic that a consumer read the record from. A topic that is deleted and recreated gets a new id. */
  get topicId(): TopicId | undefined {
    return this.#topicId;
  }

  /**
   * A stable id of this record, to deduplicate a side effect that must happen once, such as a payment. It is the
   * same on every delivery, after the record is requeued from a dead-letter topic, on a mirror and in a restored
   * cluster. A different record at the same offset, as in a recreated topic, has a different id. Each read hashes
   * the record's key and value. See docs/delivery.md.
   */
  get idempotencyKey(): string {
    return idempotencyKeyOf(this, this.#topicId ?? this.topic);
  }

  /** The value as UTF-8, with any byte order mark; "" for null. */
  text(): string {
    return this.value === null ? "" : decodeUtf8(this.value);
  }

  /** The key as UTF-8, with any byte order mark; undefined for null. */
  keyText(): string | undefined {
    return this.key === null ? undefined : decodeUtf8(this.key);
  }

  /**
   * Parses the value as JSON, after any byte order mark.
   * @throws {SyntaxError} if it is not valid JSON.
   */
  json<T = unknown>(): T {
    return JSON.parse(withoutBom(this.text())) as T;
  }

  /** The first header of that name as UTF-8; undefined when there is none. */
  header(key: string): string | undefined {
    for (const header of this.headers)
      if (header.key === key) return header.value === null ? undefined : decodeUtf8(header.value);
    return undefined;
  }

  /** What `JSON.stringify` writes: the record's fields, with text in place of bytes. */
  toJSON(): RecordJson {
    return withFields(this, (bytes) => exactTextOf(bytes) ?? { b64: toBase64(bytes) });
  }

  static {
    // What `console.log` shows in Node.
    Object.defineProperty(ConsumerRecord.prototype, Symbol.for("nodejs.util.inspect.custom"), {
      value(
        this: ConsumerRecord,
        depth: number,
        options: object,
        inspect: (value: unknown, options: object) => string,
      ): string {
        const { name } = this.constructor;
        if (depth < 0) return `[${name}]`;
        return `${name} ${inspect(
          withFields(this, (bytes) => exactTextOf(bytes) ?? bytes),
          { ...options, depth: 3 },
        )}`;
      },
    });
  }
}

/** Copies a record to a plain object, converting its bytes with `convert`. The fields of a subclass are kept. */
function withFields<Field>(record: ConsumerRecord, convert: (bytes: Uint8Array) => Field) {
  const field = (bytes: Uint8Array | null) => bytes && convert(bytes);
  const headers = record.headers.map(({ key, value }) => ({ key, value: field(value) }));
  return { ...record, key: field(record.key), value: field(record.value), headers };
}

/** Estimates a decoded record's size: its bytes, plus `overheadBytes` for the record and for each header. */
export function recordSize({ key, value, headers }: ConsumerRecord, overheadBytes: number): number {
  let bytes = overheadBytes + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += overheadBytes + header.key.length + (header.value?.length ?? 0);
  return bytes;
}

/** Copies a record's bytes, so that keeping the record does not keep its whole fetch response in memory. */
export function detached(record: ConsumerRecord): ConsumerRecord {
  const { topic, partition, offset, timestamp, key, value, headers, leaderEpoch, topicId } = record;
  const copy = (bytes: Uint8Array | null) => bytes && new Uint8Array(bytes);
  const copied = headers.map((header) => ({ key: header.key, value: copy(header.value) }));
  return new ConsumerRecord(topic, partition, offset, timestamp, copy(key), copy(value), copied, leaderEpoch, topicId);
}
