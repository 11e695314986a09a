// Fencing, limits, legacy batches, and what compaction and corruption do to transactions.

import { partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { segmentPath } from "../../src/layout/names.ts";
import type { PartitionLog } from "../../src/log.ts";
import { openTransactionsMax } from "../../src/producers/append-rules.ts";
import { emptyProducer } from "../../src/producers/producer.ts";
import { decodeProducerSnapshot, encodeProducerSnapshot } from "../../src/producers/producer-snapshot.ts";
import { ProducerTable, producersMax } from "../../src/producers/producers.ts";
import { segmentAbortsMax } from "../../src/transactions/transaction-tracker.ts";
import { batchOf, compact, compacted, offsetsOf, openLog } from "../compaction/rig.ts";
import { append, at, machine, partition } from "../harness.ts";
import { compression, topicConfig } from "../segments/harness.ts";
import { dataOf, markerOf, producerId, readCommitted } from "./rig.ts";

const [alice, bob] = [producerId(1), producerId(2)];
const dayMs = 86_400_000;

function send(log: PartitionLog, batch: Uint8Array): string {
  const result = log.appendAsLeader(batch, 0, 0);
  return result.kind === "refused" ? result.failure.code : result.kind;
}

function firstBatchOf(id: number, isTransactional: boolean): Uint8Array {
  return batchOf([["k", "v"]], 0, { producer: { id, epoch: 0, baseSequence: 0 }, isTransactional });
}

async function values(log: PartitionLog, from = 0): Promise<(string | null)[]> {
  return (await readCommitted(log, from, log.lastStableOffset(log.logEnd))).map(({ value }) => value);
}

test("stale markers and batches are rejected, and a new epoch waits for the old one's marker", async () => {
  await machine().run(async (ports) => {
    const { log } = await openLog(ports, topicConfig());
    await append(log, markerOf(alice, "COMMIT", 3, 7));
    await append(log, dataOf(log, alice, [["k", "v"]], 3));
    expect(send(log, markerOf(alice, "ABORT", 2, 7))).toBe("INVALID_PRODUCER_EPOCH");
    expect(send(log, markerOf(alice, "ABORT", 3, 6))).toBe("TRANSACTION_COORDINATOR_FENCED");
    expect(send(log, dataOf(log, alice, [["k", "v"]], 4))).toBe("CONCURRENT_TRANSACTIONS");
    expect([...log.openTransactions()]).toMatchObject([{ id: alice, transactionStart: 1 }]);
    expect(send(log, markerOf(alice, "ABORT", 4, 8))).toBe("appended");
    expect(send(log, dataOf(log, alice, [["k", "v"]], 3))).toBe("INVALID_PRODUCER_EPOCH");
    expect([...log.openTransactions()]).toEqual([]);
  });
});

test("a partition rejects transactions beyond its limit, and never evicts or expires an open one", () => {
  const table = new ProducerTable(compression);
  for (let number = 0; number < openTransactionsMax; number++) table.note(firstBatchOf(producerId(number), true), 0, 0);
  const oneMore = firstBatchOf(producerId(openTransactionsMax), true);
  expect(table.check(oneMore, 0, dayMs)).toMatchObject({ failure: { code: "POLICY_VIOLATION" } });
  for (let id = 0; id < producersMax; id++) table.note(firstBatchOf(id, false), 0, 0);
  expect(table.size).toBe(producersMax);
  table.expire(10 * dayMs, dayMs);
  expect(table.size).toBe(openTransactionsMax);
  table.note(markerOf(alice, "COMMIT"), 0, 0);
  expect(table.check(oneMore, 0, dayMs)).toEqual({ kind: "new" });
});

test("open transactions fill at most half of the broker's producer budget", async () => {
  await machine().run(async (ports) => {
    const { log, store } = await openLog(ports, topicConfig(), { brokerProducersMax: 4 });
    const other = await store.create(partition(1), "t", topicConfig());
    for (const id of [alice, bob]) await append(log, firstBatchOf(id, true));
    for (let id = 0; id < 10; id++) await append(other, firstBatchOf(id, false));
    expect([...log.openTransactions()].map(({ id }) => id)).toEqual([alice, bob]);
    expect(send(other, firstBatchOf(alice, true))).toBe("POLICY_VIOLATION");
    await store.drop(partition(0));
    expect(send(other, firstBatchOf(alice, true))).toBe("appended");
  });
});

test("legacy transactional batches hold back neither readers nor compaction", async () => {
  const old = encodeProducerSnapshot([{ ...emptyProducer(7, 0), transactionStart: 0 }], undefined, compression);
  expect(decodeProducerSnapshot(old, compression, 0)?.producers).toMatchObject([{ id: 7, transactionStart: -1 }]);
  await machine().run(async (ports) => {
    const { log } = await openLog(ports, compacted());
    for (const value of ["old", "new"]) await append(log, dataOf(log, 7, [["k", value]]));
    await sleep(ports.clock, 5);
    await compact(log);
    expect(await values(log)).toEqual(["new"]);
  });
});

test("a segment rolls when its list of aborted transactions is full", async () => {
  await machine().run(async (ports) => {
    const { log } = await openLog(ports, topicConfig({ durability: "replicated" }));
    for (let count = 0; count <= segmentAbortsMax; count++) {
      await append(log, dataOf(log, alice, [["k", "aborted"]]));
      await append(log, markerOf(alice, "ABORT"));
    }
    await append(log, batchOf([["k", "plain"]], 0));
    expect(log.segments.activeBase).toBe(2 * segmentAbortsMax);
    expect(await values(log)).toEqual(["plain"]);
  });
});

test("compaction waits for a marker, drops aborted data, and later the marker", async () => {
  await machine().run(async (ports) => {
    const { log } = await openLog(ports, compacted({ "delete.retention.ms": 100 }));
    const pass = async (afterMs: number) => {
      await append(log, batchOf([["other", "plain"]], 0));
      await sleep(ports.clock, afterMs);
      await compact(log);
      return (await offsetsOf(log)).slice(0, -1);
    };
    await append(log, batchOf([["k", "committed"]], 0));
    await append(log, dataOf(log, alice, [["k", "aborted"]]));
    expect(await pass(5)).toEqual([0, 1]);
    await append(log, markerOf(alice, "ABORT", 1));
    expect(await pass(5)).toEqual([0, 3]);
    expect(await pass(5)).toEqual([0, 3]);
    expect(await pass(200)).toEqual([0]);
    await append(log, dataOf(log, alice, [["later", "kept"]], 1));
    await append(log, markerOf(alice, "COMMIT", 2));
    expect(await values(log)).toEqual(["committed", "plain", "kept"]);
  });
});

test("committed reads fail if a segment's snapshot is lost and its abort marker is corrupt", async () => {
  const host = machine();
  const directory = partitionKey(partition(0));
  await host.run(async (ports) => {
    const { log, store } = await openLog(ports, topicConfig());
    const data = await append(log, dataOf(log, alice, [["k", "aborted"]]));
    await append(log, markerOf(alice, "ABORT"));
    await append(log, dataOf(log, alice, [["k", "committed"]]));
    await append(log, markerOf(alice, "COMMIT"));
    await log.segments.roll();
    await append(log, batchOf([["k", "plain"]], 0));
    await store.close();
    await ports.disk.unlink(segmentPath(directory, 4, "snapshot"));
    const file = await ports.disk.open(segmentPath(directory, 0, "log"), "write");
    await file.write(new Uint8Array([0xff]), data.length + 70);
    await file.close();
  });
  await host.run(async (ports) => {
    const { log } = await openLog(ports, topicConfig());
    await expect(log.readCommitted(at(0), 1, log.logEnd)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect(log.isCorrupt).toBe(true);
    expect(await values(log, 4)).toEqual(["plain"]);
  });
});
