// Sample records, and writing and reading them through the SDK or a driver.

import type { Cluster } from "./cluster.ts";
import {
  type Codec,
  type Driver,
  type ProducerOptions,
  type StoredRecord,
  type TestRecord,
  toBytes,
  toText,
} from "./drivers/driver.ts";

export const baseTimestamp = Date.now() - 3_600_000;

/** Records `from` up to `to`, one second apart. Each value compresses well on its own. */
export function numbered(from: number, to: number): TestRecord[] {
  return Array.from({ length: to - from }, (_, index) => from + index).map((number) => ({
    key: `key-${number}`,
    value: `value-${number}`.padEnd(200, "."),
    headers: [
      ["trace", "4bf92f35"],
      ["source", "checkout"],
    ],
    timestamp: baseTimestamp + number * 1000,
  }));
}

const everyByte = String.fromCharCode(...Array(256).keys());
const edgeCases = [
  { key: null },
  { value: null },
  { key: everyByte, value: everyByte },
  { timestamp: baseTimestamp - 5000 },
];

/** Starts with a null key, a tombstone, binary data and an out-of-order timestamp. */
export const varied: readonly TestRecord[] = numbered(0, 20).map((record, index) => ({
  ...record,
  ...edgeCases[index],
}));

export function withOffsets(records: readonly TestRecord[]): StoredRecord[] {
  return records.map((record, offset) => ({ ...record, offset }));
}

export function valuesOf(records: readonly TestRecord[]): (string | null)[] {
  return records.map(({ value }) => value);
}

export async function produce(
  driver: Driver,
  topic: string,
  records: readonly TestRecord[],
  options: ProducerOptions = {},
): Promise<void> {
  const producer = await driver.producer(topic, options);
  await producer.send(records);
  await producer.close();
}

export async function sdkWrite(
  { sdk }: Cluster,
  topic: string,
  records: readonly TestRecord[],
  compression: Codec = "none",
): Promise<void> {
  const encoded = records.map((record) => ({
    ...record,
    key: toBytes(record.key),
    value: toBytes(record.value),
    partition: 0,
  }));
  await sdk.send(topic, encoded, { compression });
}

/** Reads the whole topic; with a `group`, from its offsets and committing. */
export async function sdkRead(
  { sdk }: Cluster,
  topic: string,
  options: { readonly group?: string; readonly isolation?: "read-uncommitted" } = {},
): Promise<StoredRecord[]> {
  return Array.fromAsync(sdk.consume(topic, { from: "earliest", until: "end", ...options }), (record) => ({
    offset: record.offset,
    timestamp: record.timestamp,
    key: toText(record.key),
    value: toText(record.value),
    headers: record.headers.map(({ key, value }) => [key, toText(value)] as const),
  }));
}
