// A consumed record. Its key, value and header values are views into the fetch response.

import type { Offset } from "@varve/model";
import type { RecordHeader } from "@varve/record";

const decoder = new TextDecoder();

export class ConsumerRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  /** Milliseconds since the Unix epoch, or -1 if the record has no timestamp. */
  readonly timestamp: number;
  /** A view that keeps the whole fetch response in memory. Copy it if it must outlive the loop. */
  readonly key: Uint8Array | null;
  /** A view, like `key`. `null` is a tombstone in a compacted topic. */
  readonly value: Uint8Array | null;
  /** In the order sent. Keys may repeat. */
  readonly headers: readonly RecordHeader[];
  readonly #leaderEpoch: number | undefined;

  constructor(
    topic: string,
    partition: number,
    offset: Offset,
    timestamp: number,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly RecordHeader[],
    leaderEpoch?: number,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.timestamp = timestamp;
    this.key = key;
    this.value = value;
    this.headers = headers;
    this.#leaderEpoch = leaderEpoch;
  }

  /** The leader epoch in which the record was written. */
  get leaderEpoch(): number | undefined {
    return this.#leaderEpoch;
  }

  /** The value as UTF-8; "" for null. */
  text(): string {
    return this.value === null ? "" : decoder.decode(this.value);
  }

  /** The key as UTF-8; undefined for null. */
  keyText(): string | undefined {
    return this.key === null ? undefined : decoder.decode(this.key);
  }

  /**
   * Parses the value as JSON.
   * @throws {SyntaxError} if it is not valid JSON.
   */
  json<T = unknown>(): T {
    return JSON.parse(this.text()) as T;
  }

  /** The first header of that name as UTF-8; undefined when there is none. */
  header(key: string): string | undefined {
    const value = this.headers.find((header) => header.key === key)?.value;
    return value === undefined || value === null ? undefined : decoder.decode(value);
  }
}
