// A tiered topic that is written in transactions, and replayed from offset 0 and by time.

import type { TopicSpec, Varve } from "@varve/client";
import { getOrInsert } from "../../support/get-or-insert.ts";
import type { ClientContext } from "../clients/client.ts";
import { ledgerTopic, partitionCount } from "../delivery/topics.ts";
import type { TransactionChecker } from "../delivery/transaction-checker.ts";
import { describeViolation } from "../invariants/table.ts";

export const ledgerSpec: TopicSpec = {
  name: ledgerTopic,
  partitions: partitionCount,
  replicationFactor: 3,
  config: {
    // The seed may change the cluster's default.
    durability: "fsync",
    "min.insync.replicas": 2,
    "retention.ms": -1,
    "segment.ms": 3_000,
    "remote.storage.enable": true,
    "local.retention.bytes": 0,
  },
};

/** A committed read from offset 0. @returns the values by partition. */
export async function replayLedger(
  varve: Varve,
  checker: TransactionChecker,
  signal?: AbortSignal,
): Promise<Map<number, string[]>> {
  const check = checker.reader();
  const values = new Map<number, string[]>();
  for await (const record of varve.consume(ledgerTopic, { from: "earliest", until: "end", signal })) {
    check(record.partition, record.text());
    getOrInsert(values, record.partition, []).push(record.text());
  }
  return values;
}

/** Looks up the time of a random record, and compares the result with a scan. */
export async function lookUpByTime(
  { random, shared }: ClientContext,
  varve: Varve,
  signal: AbortSignal,
): Promise<void> {
  const isolation = "read-uncommitted";
  const partitions = [random.below(partitionCount)];
  const records: { readonly offset: number; readonly timestamp: number }[] = [];
  for await (const record of varve.consume(ledgerTopic, {
    from: "earliest",
    until: "end",
    partitions,
    isolation,
    signal,
  }))
    records.push({ offset: record.offset, timestamp: record.timestamp });
  if (records.length === 0) return;
  const { timestamp } = random.pick(records);
  const [found] = await varve.admin.listOffsets(ledgerTopic, { timestamp }, { partitions, isolation, signal });
  const expected = records.find((record) => record.timestamp >= timestamp)?.offset;
  // The result may be a transaction marker, which no consumer sees, and whose clock is a broker's.
  const offset = found?.offset ?? Number.POSITIVE_INFINITY;
  const isEarlierMarker = offset < (expected ?? 0) && !records.some((record) => record.offset === offset);
  if (offset === expected || isEarlierMarker) return;
  shared.report(describeViolation("O1", `${ledgerTopic}-${partitions} has ${timestamp} at ${expected}, not ${offset}`));
}
