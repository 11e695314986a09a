// Produce and fetch through a broker: results, timeouts and memory budgets.

import type { FetchResult, ProduceResult } from "@varve/api";
import type { PartitionLog } from "@varve/log";
import { toOffset } from "@varve/model";
import { readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { describe, expect, test } from "vitest";
import { diskBudgetBytes, turnBudgetBytes } from "../src/budget/fetch-budget.ts";
import { deletionMsMax } from "../src/handlers/delete-records.ts";
import {
  batchOf,
  machine,
  orders,
  ordersPartition,
  partitionRecord,
  type Rig,
  signal,
  topicId,
  topicRecords,
  withBroker,
} from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

const produceAll = { acks: "all", timeoutMs: 1_000 } as const;
const entry = (batch: Uint8Array, id = ordersPartition, leaderEpoch: number | undefined = undefined) => ({
  id,
  leaderEpoch,
  batch,
});
const fetchOf = (from: number, changes: Partial<Record<"maxWaitMs" | "minBytes" | "maxBytes", number>> = {}) => {
  const { maxWaitMs = 0, minBytes = 1, maxBytes = 1_000_000 } = changes;
  return {
    maxWaitMs,
    minBytes,
    maxBytes,
    entries: [{ id: ordersPartition, from: toOffset(from), maxBytes, leaderEpoch: undefined }],
  };
};

function run<T>(script: (rig: Rig) => Promise<T>): Promise<T> {
  return withBroker(machine(), new FakeController(topicRecords()), script);
}

const oldBatches = 400;

/** One record in each batch, and only the newest of them in memory. */
async function withOldRecords(
  script: (rig: Rig & { stall(durationMs: number): void }) => Promise<void>,
): Promise<void> {
  const host = machine();
  const filled = async (rig: Rig) => {
    const value = "x".repeat(1_000);
    for (let at = 0; at < oldBatches; at += 1)
      await rig.broker.api(0).produce({ ...produceAll, entries: [entry(batchOf([value]))] }, signal);
    await script({ ...rig, stall: (durationMs) => host.disk.stall(durationMs) });
  };
  await withBroker(host, new FakeController(topicRecords()), filled, { tailBytesMax: 20_000 });
}

/** Counts the reads of a log from now on. */
function countReads(log: PartitionLog) {
  const places: number[] = [];
  const read = log.read.bind(log);
  log.read = (...asked) => {
    places.push(asked[0]);
    return read(...asked);
  };
  return { all: () => places.length, from: (offset: number) => places.filter((place) => place === offset).length };
}

/** Wakes many long-polling fetches with one record. @returns `most`: the peak number of concurrent reads. */
function wakeAtOnce(count: number, maxBytes: number, value: string) {
  return run(async ({ broker, logs, sleep }) => {
    let gathering = 0;
    let most = 0;
    const waiting = Array.from({ length: count }, async () => {
      const results = await broker.api(0).fetch(fetchOf(0, { maxWaitMs: 60_000, maxBytes }), signal);
      gathering -= 1;
      return results;
    });
    await sleep(1_000);
    const log = logs.get(ordersPartition)!;
    const read = log.read.bind(log);
    log.read = (...asked) => {
      gathering += 1;
      most = Math.max(most, gathering);
      return read(...asked);
    };
    await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf([value]))] }, signal);
    return { responses: await Promise.all(waiting), most };
  });
}

/** Tells whether it is over. */
function settled(promise: Promise<unknown>): () => boolean {
  let isSettled = false;
  void promise.then(() => {
    isSettled = true;
  });
  return () => isSettled;
}

function outcome(result: ProduceResult): string | number {
  return result.kind === "stored" ? result.baseOffset : result.failure.code;
}

function valuesOf(results: readonly FetchResult[]): string[] {
  const values: string[] = [];
  for (const result of results) {
    if (result.kind === "failed") throw new Error(`${result.failure.code}: ${result.failure.message}`);
    for (const chunk of result.chunks) {
      for (let at = 0; at < chunk.length;) {
        for (const record of readRecords(chunk, at, nodeCompression))
          values.push(new TextDecoder().decode(record.value ?? new Uint8Array()));
        at += new DataView(chunk.buffer, chunk.byteOffset).getInt32(at + 8) + 12;
      }
    }
  }
  return values;
}

describe("a write", () => {
  test("is stored at the next offset, and read back once it is durable", () =>
    run(async ({ broker }) => {
      const first = await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a", "b"]))] }, signal);
      const second = await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["c"]))] }, signal);
      expect([...first, ...second].map(outcome)).toEqual([0, 2]);
      expect(valuesOf(await broker.api(0).fetch(fetchOf(0), signal))).toEqual(["a", "b", "c"]);
    }));

  test("has an outcome for each of its entries: good ones are stored beside bad ones", () =>
    run(async ({ broker }) => {
      const corrupt = batchOf(["x"]);
      corrupt[corrupt.length - 1]! ^= 1;
      const entries = [
        entry(batchOf(["good"])),
        entry(batchOf(["x"]), { topicId: topicId(99), partition: 0 }),
        entry(batchOf(["x"]), { topicId: orders, partition: 5 }),
        entry(corrupt),
        entry(batchOf(["x"]), ordersPartition, 3),
      ];
      const results = await broker.api(0).produce({ ...produceAll, entries }, signal);
      expect(results.map(outcome)).toEqual([
        0,
        "UNKNOWN_TOPIC_ID",
        "UNKNOWN_TOPIC_OR_PARTITION",
        "CORRUPT_MESSAGE",
        "UNKNOWN_LEADER_EPOCH",
      ]);
    }));

  test("with acks=leader is acked before it is durable, but not readable until then", () =>
    run(async ({ broker, logs, sleep }) => {
      const [stored] = await broker
        .api(0)
        .produce({ acks: "leader", timeoutMs: 1_000, entries: [entry(batchOf(["a"]))] }, signal);
      expect(outcome(stored!)).toBe(0);
      expect(logs.get(ordersPartition)!.durableEnd).toBe(0);
      expect(valuesOf(await broker.api(0).fetch(fetchOf(0), signal))).toEqual([]);
      await sleep(5_000);
      expect(valuesOf(await broker.api(0).fetch(fetchOf(0), signal))).toEqual(["a"]);
    }));

  test("times out with REQUEST_TIMED_OUT, though it may be stored later", async () => {
    const host = machine();
    await withBroker(host, new FakeController(topicRecords()), async ({ broker, sleep }) => {
      host.disk.stall(10_000);
      const results = await broker
        .api(0)
        .produce({ acks: "all", timeoutMs: 500, entries: [entry(batchOf(["late"]))] }, signal);
      expect(results.map(outcome)).toEqual(["REQUEST_TIMED_OUT"]);
      await sleep(30_000);
      expect(valuesOf(await broker.api(0).fetch(fetchOf(0), signal))).toEqual(["late"]);
    });
  });

  test("gets the broker's timestamp under LogAppendTime", async () => {
    const config = {
      kind: "topic-config",
      topicId: orders,
      key: "message.timestamp.type",
      value: "LogAppendTime",
    } as const;
    await withBroker(machine(), new FakeController([...topicRecords(), config]), async ({ broker }) => {
      const [stored] = await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a"], 1))] }, signal);
      expect(stored).toMatchObject({ kind: "stored", appendTimeMs: expect.any(Number) });
      const [listed] = await broker
        .api(0)
        .listOffsets(
          [{ id: ordersPartition, position: { kind: "timestamp", timestampMs: 2 }, leaderEpoch: undefined }],
          signal,
        );
      expect(listed).toMatchObject({ kind: "ok", value: { offset: 0 } });
    });
  });
});

describe("a fetch", () => {
  test("waits until minBytes are committed", () =>
    run(async ({ broker, sleep }) => {
      const waiting = broker.api(0).fetch(fetchOf(0, { maxWaitMs: 60_000 }), signal);
      await sleep(1_000);
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["news"]))] }, signal);
      expect(valuesOf(await waiting)).toEqual(["news"]);
    }));

  test("wakes for a new record although its log has shrunk during the wait", () =>
    run(async ({ broker, sleep }) => {
      const api = broker.api(0);
      await api.produce({ ...produceAll, entries: [entry(batchOf(["old".repeat(1_000)]))] }, signal);
      const waiting = api.fetch(fetchOf(1, { maxWaitMs: 600_000 }), signal);
      await sleep(10);
      await api.deleteRecords([{ id: ordersPartition, before: toOffset(1) }], signal);
      await sleep(1_000);
      await api.produce({ ...produceAll, entries: [entry(batchOf(["news"]))] }, signal);
      expect(broker.partition(ordersPartition)!.log.byteLength).toBeLessThan(3_000);
      expect(valuesOf(await Promise.race([waiting, sleep(10).then(() => [])]))).toEqual(["news"]);
    }));

  test("woken with a thousand others is admitted within the per-turn budget", async () => {
    const maxBytes = 6_000_000;
    const { responses, most } = await wakeAtOnce(1_000, maxBytes, "first");
    expect(new Set(responses.map((results) => String(valuesOf(results))))).toEqual(new Set(["first"]));
    expect(most).toBeGreaterThan(1);
    expect(most).toBeLessThanOrEqual(Math.floor(turnBudgetBytes / maxBytes));
  });

  test("is charged in full for an oversized batch", async () => {
    const valueBytes = 900_000;
    const { responses, most } = await wakeAtOnce(150, 1_000, "x".repeat(valueBytes));
    for (const [result] of responses)
      expect(result?.kind === "batches" && result.byteLength).toBeGreaterThan(valueBytes);
    expect(most).toBeGreaterThan(1);
    expect(most).toBeLessThanOrEqual(Math.ceil(turnBudgetBytes / valueBytes));
  });

  test("does not wait for more bytes than fit in its response", () =>
    run(async ({ broker, sleep }) => {
      for (const value of ["a", "b", "c"])
        await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf([value.repeat(400)]))] }, signal);
      const [asked] = fetchOf(0).entries;
      const request = {
        ...fetchOf(0, { maxWaitMs: 60_000, minBytes: 1_000 }),
        entries: [{ ...asked!, maxBytes: 1_100 }],
      };
      const response = broker.api(0).fetch(request, signal);
      expect(await Promise.race([response, sleep(1_000)])).toMatchObject([{ kind: "batches" }]);
    }));

  test("larger than the budget runs alone", () =>
    run(async ({ broker }) => {
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a"]))] }, signal);
      const responses = [2, 1, 2].map((times) =>
        broker.api(0).fetch(fetchOf(0, { maxBytes: times * turnBudgetBytes }), signal),
      );
      expect((await Promise.all(responses)).map(valuesOf)).toEqual([["a"], ["a"], ["a"]]);
    }));

  test("of cached records bypasses an exhausted disk budget, whose waiters time out or abort", () =>
    withOldRecords(async ({ broker, logs, sleep, stall }) => {
      const maxBytes = Math.floor(diskBudgetBytes / 4);
      stall(10_000);
      const underWay = Array.from({ length: 4 }, () => broker.api(0).fetch(fetchOf(0, { maxBytes }), signal));
      await sleep(1);
      const reads = countReads(logs.get(ordersPartition)!);
      const caller = new AbortController();
      const late = broker.api(0).fetch(fetchOf(0, { maxWaitMs: 500, maxBytes }), signal);
      const abandoned = broker.api(0).fetch(fetchOf(0, { maxWaitMs: 60_000, maxBytes }), caller.signal);
      const patient = broker.api(0).fetch(fetchOf(0, { maxWaitMs: 60_000, maxBytes }), signal);
      const isOver = {
        underWay: settled(underWay[0]!),
        late: settled(late),
        abandoned: settled(abandoned),
        patient: settled(patient),
      };
      const newest = await broker.api(0).fetch(fetchOf(oldBatches - 1), signal);
      expect(newest).toMatchObject([{ kind: "batches", byteLength: expect.toSatisfy((bytes) => bytes > 0) }]);
      expect(reads.from(0)).toBe(0);
      await sleep(400);
      expect(isOver.late()).toBe(false);
      caller.abort();
      await sleep(101);
      expect([isOver.underWay(), isOver.late(), isOver.abandoned(), isOver.patient()]).toEqual([
        false,
        true,
        true,
        false,
      ]);
      const nothing = [{ kind: "batches", byteLength: 0, chunks: [], highWatermark: oldBatches, logStart: 0 }];
      expect([await late, await abandoned]).toEqual([nothing, nothing]);
      expect(reads.from(0)).toBe(0);
      for (const response of [...(await Promise.all(underWay)), await patient])
        expect(valuesOf(response).length).toBeGreaterThan(0);
      expect(reads.from(0)).toBe(1);
    }));

  test("returns only its cached records while the disk budget is exhausted", () =>
    withOldRecords(async ({ broker, sleep, stall }) => {
      stall(10_000);
      const underWay = broker.api(0).fetch(fetchOf(0, { maxBytes: diskBudgetBytes }), signal);
      await sleep(1);
      const [fresh] = fetchOf(oldBatches - 1).entries;
      const [old] = fetchOf(0).entries;
      const mixed = broker
        .api(0)
        .fetch({ ...fetchOf(0, { maxWaitMs: 5_000, minBytes: 500_000 }), entries: [old!, fresh!] }, signal);
      const isOver = settled(mixed);
      await sleep(10);
      expect(isOver()).toBe(true);
      expect((await mixed).map((result) => valuesOf([result]).length)).toEqual([0, 1]);
      expect(valuesOf(await underWay).length).toBeGreaterThan(0);
    }));

  test("reads nothing from disk while the disk budget is exhausted", () =>
    withOldRecords(async ({ broker, logs, sleep, stall }) => {
      stall(10_000);
      const underWay = broker.api(0).fetch(fetchOf(0, { maxBytes: diskBudgetBytes }), signal);
      await sleep(1);
      const reads = countReads(logs.get(ordersPartition)!);
      const ends = [1, 2, 3].map((from) => broker.api(0).fetch(fetchOf(from, { maxWaitMs: 100 }), signal));
      expect((await Promise.all(ends)).flatMap(valuesOf)).toEqual([]);
      expect(reads.all()).toBe(0);
      expect(valuesOf(await underWay).length).toBeGreaterThan(0);
    }));

  test("returns at once if the next batch does not fit", () =>
    run(async ({ broker, sleep }) => {
      for (const value of ["a", "b", "c"]) {
        await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf([value.repeat(40_000)]))] }, signal);
      }
      const request = { ...fetchOf(0, { maxWaitMs: 60_000, minBytes: 65_536 }), bytesMaxNow: () => 65_536 };
      const fetching = broker.api(0).fetch(request, signal);
      const isOver = settled(fetching);
      await sleep(10);
      expect(isOver()).toBe(true);
      expect(valuesOf(await fetching)).toEqual(["a".repeat(40_000)]);
    }));

  test("that arrives between an append and its commit is completed by that commit", async () => {
    const host = machine();
    await withBroker(host, new FakeController(topicRecords()), async ({ broker, sleep }) => {
      host.disk.stall(2_000);
      const writing = broker
        .api(0)
        .produce({ ...produceAll, timeoutMs: 60_000, entries: [entry(batchOf(["early"]))] }, signal);
      const waiting = broker.api(0).fetch(fetchOf(0, { maxWaitMs: 86_400_000 }), signal);
      let hasResponded = false;
      void waiting.then(() => {
        hasResponded = true;
      });
      await writing;
      await sleep(10);
      expect(hasResponded).toBe(true);
      expect(valuesOf(await waiting)).toEqual(["early"]);
    });
  });

  test("returns the available bytes after maxWaitMs", () =>
    run(async ({ broker }) => {
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a"]))] }, signal);
      expect(valuesOf(await broker.api(0).fetch(fetchOf(0, { maxWaitMs: 300, minBytes: 100_000 }), signal))).toEqual([
        "a",
      ]);
    }));

  test("ends when aborted", () =>
    run(async ({ broker, sleep }) => {
      const caller = new AbortController();
      const waiting = broker.api(0).fetch(fetchOf(0, { maxWaitMs: 86_400_000 }), caller.signal);
      await sleep(10);
      caller.abort();
      expect(valuesOf(await waiting)).toEqual([]);
    }));

  test("that waits on a topic learns that it was deleted", () =>
    run(async ({ broker, commit, sleep }) => {
      const waiting = broker.api(0).fetch(fetchOf(0, { maxWaitMs: 86_400_000 }), signal);
      await sleep(10);
      await commit({ kind: "remove-topic", topicId: orders });
      expect(await waiting).toMatchObject([{ kind: "failed", failure: { code: "UNKNOWN_TOPIC_ID" } }]);
    }));

  test("past the high watermark is out of range and reports the bounds", () =>
    run(async ({ broker }) => {
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a"]))] }, signal);
      expect(await broker.api(0).fetch(fetchOf(2), signal)).toMatchObject([
        { kind: "failed", failure: { code: "OFFSET_OUT_OF_RANGE" }, highWatermark: 1, logStart: 0 },
      ]);
    }));

  test("gets the first batch whole, however small its bound", () =>
    run(async ({ broker }) => {
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["a".repeat(5_000)]))] }, signal);
      await broker.api(0).produce({ ...produceAll, entries: [entry(batchOf(["b"]))] }, signal);
      expect(valuesOf(await broker.api(0).fetch(fetchOf(0, { maxBytes: 10 }), signal))).toEqual(["a".repeat(5_000)]);
    }));
});

test("a deletion that a follower does not confirm times out", () =>
  withBroker(machine(), new FakeController(topicRecords()), async ({ broker, commit, controller, sleep }) => {
    controller.api.alterInSync = async () => [
      { kind: "failed", failure: { code: "NOT_CONTROLLER", message: "no active controller" } },
    ];
    const shared = { replicas: [1, 2], inSyncReplicas: [1, 2], partitionEpoch: 1 };
    await commit({ ...partitionRecord(shared), kind: "partition-change" });
    const deleting = broker.api(0).deleteRecords([{ id: ordersPartition, before: toOffset(0) }], signal);
    await sleep(deletionMsMax);
    expect(await deleting).toMatchObject([{ kind: "failed", failure: { code: "REQUEST_TIMED_OUT" } }]);
  }));

test("producer ids are allocated in blocks and never repeat", () =>
  run(async ({ broker }) => {
    const ids = [await broker.api(0).initProducerId(signal), await broker.api(0).initProducerId(signal)];
    expect(ids.map(({ producerId }) => producerId)).toEqual([1000, 1001]);
  }));
