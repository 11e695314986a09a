// Transactional writes and markers on one broker, with late, repeated and lost messages.

import { offsetsTopicName, transactionTopicName } from "@varve/model";
import { attributesOf, BatchBuilder, batchSize, isControl, readControlBatch, readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { backstopIntervalMs } from "../src/transactions/backstop.ts";
import {
  machine,
  orders,
  ordersPartition,
  partitionRecord,
  produceBorrowed,
  signal,
  topicId,
  topicRecords,
  withBroker,
} from "./broker-rig.ts";
import { FakeController } from "./fake-controller.ts";

const stateTopic = topicId(8);
const compacted = (id, name) => [
  ...topicRecords(id, name),
  { kind: "topic-config", topicId: id, key: "cleanup.policy", value: "compact" },
];
const topics = [
  ...topicRecords(),
  ...compacted(stateTopic, transactionTopicName),
  ...compacted(topicId(9), offsetsTopicName),
];
const election = { ...partitionRecord({ leaderEpoch: 1, partitionEpoch: 1 }), kind: "partition-change" };

function batchOf({ producerId, producerEpoch }, baseSequence, value) {
  const builder = new BatchBuilder({ bytesTarget: 1_000, bytesMax: 1_000 }, nodeCompression);
  builder.append(1_000, null, value);
  return builder.finish({ producer: { id: producerId, epoch: producerEpoch, baseSequence }, isTransactional: true });
}

function driverOf(rig) {
  const api = rig.broker.transactionApi(0);
  const named = (producer) => ({ transactionalId: "id", ...producer });
  return {
    ...rig,
    api,
    named,
    init: (transactionalId = "id") => api.initTransactions({ transactionalId, timeoutMs: 60_000 }, signal),
    add: (producer) => api.addPartitions(named(producer), [ordersPartition], signal),
    end: (producer, outcome, protocol = 2) =>
      api.endTransaction({ ...named(producer), outcome, protocol, sent: [ordersPartition] }, signal),
    /** @returns "stored" or the error code. */
    async write(producer, sequence, value, protocol = 2, changes = {}) {
      const entries = [{ id: ordersPartition, batch: batchOf(producer, sequence, value) }];
      const request = {
        acks: "all",
        timeoutMs: 30_000,
        entries,
        transaction: { transactionalId: "id", protocol },
        ...changes,
      };
      const [result] = await produceBorrowed(rig, request);
      return result.failure?.code ?? result.kind;
    },
    async mark(marker) {
      const [outcome] = await rig.broker.transactionPeerApi.writeMarkers([
        { id: ordersPartition, leaderEpoch: 0, coordinatorEpoch: 0, ...marker },
      ]);
      return outcome.failure?.code ?? "ok";
    },
    /** The values and markers in the log. */
    async contents() {
      await rig.sleep(100);
      const log = rig.logs.get(ordersPartition);
      const found = [];
      for (const chunk of (await log.read(0, 1_000_000, log.logEnd)).chunks) {
        for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
          if (isControl(attributesOf(chunk, at))) found.push(readControlBatch(chunk, at, nodeCompression)[0].type);
          else
            for (const { value } of readRecords(chunk, at, nodeCompression)) found.push(Buffer.from(value).toString());
        }
      }
      return found;
    },
  };
}

const withProducer = (body) => () =>
  withBroker(machine(), new FakeController(topics), async (rig) => {
    const driver = driverOf(rig);
    await body(driver, await driver.init());
  });

test(
  "batches that are sent during a verification keep their order",
  withProducer(async ({ write, end, contents, sleep }, producer) => {
    const values = ["a", "b", "c", "d", "e"];
    const writes = [];
    for (const [sequence, value] of values.entries()) {
      writes.push(write(producer, sequence, value));
      await sleep(0.3);
    }
    expect(await Promise.all(writes)).toEqual(Array(5).fill("stored"));
    await write(await end(producer, "commit"), 0, "f");
    expect(await contents()).toEqual([...values, "COMMIT", "f"]);
  }),
);

test.each([
  [1, "INVALID_TXN_STATE"],
  [2, "INVALID_PRODUCER_EPOCH"],
])("a protocol %i write after its transaction's end is rejected", (protocol, code) =>
  withProducer(async ({ add, write, end, contents }, producer) => {
    await add(producer);
    await write(producer, 0, "a", protocol);
    await end(producer, "abort", protocol);
    await contents();
    expect(await write(producer, 1, "late", protocol)).toBe(code);
    expect(await contents()).toEqual(["a", "ABORT"]);
  })(),
);

test(
  "a write needs acks=all and the transactional id that owns its producer id",
  withProducer(async ({ init, write, contents }, producer) => {
    await init("other");
    await write(producer, 0, "a");
    expect(await write(producer, 1, "b", 2, { transaction: { transactionalId: "other", protocol: 2 } })).toBe(
      "INVALID_PRODUCER_ID_MAPPING",
    );
    expect(await write(producer, 1, "b", 2, { transaction: undefined })).toBe("INVALID_REQUEST");
    expect(await write(producer, 1, "b", 2, { acks: "leader" })).toBe("INVALID_REQUEST");
    expect(await contents()).toEqual(["a"]);
  }),
);

test(
  "a batch cannot pass an earlier one that failed verification",
  withProducer(async ({ add, write }, producer) => {
    expect(await write(producer, 0, "a", 1)).toBe("INVALID_TXN_STATE");
    await add(producer);
    expect(await write(producer, 1, "b", 1)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
    expect(await write(producer, 0, "a", 1)).toBe("stored");
  }),
);

test(
  "a marker that overtakes a verification voids it",
  withProducer(async ({ write, mark, contents }, producer) => {
    const written = write(producer, 0, "a");
    await mark({ ...producer, outcome: "abort", transactionNumber: 1 });
    expect(await written).toBe("NOT_ENOUGH_REPLICAS");
    expect(await contents()).toEqual(["ABORT"]);
  }),
);

test(
  "a new leader rejects a verification from a coordinator older than its last marker",
  withProducer(async ({ add, write, mark, commit }, producer) => {
    await add(producer);
    await mark({ ...producer, outcome: "abort", coordinatorEpoch: 1, transactionNumber: 1 });
    await commit(election);
    expect(await write(producer, 0, "a", 1)).toBe("NOT_ENOUGH_REPLICAS");
  }),
);

test(
  "a delayed marker does not end the next transaction, however long that stays open",
  withProducer(async ({ add, write, end, mark, contents, commit, sleep }, producer) => {
    const delayed = { ...producer, outcome: "commit", transactionNumber: 1 };
    await add(producer);
    await write(producer, 0, "a", 1);
    await end(producer, "commit", 1);
    await add(producer);
    await write(producer, 1, "b", 1);
    await sleep(4 * backstopIntervalMs);
    expect(await mark(delayed)).toBe("ok");
    await commit(election);
    expect(await mark(delayed)).toBe("FENCED_LEADER_EPOCH");
    expect(await contents()).toEqual(["a", "COMMIT", "b"]);
  }),
);

test(
  "from its second transaction on, a producer's commit waits for two group commits",
  withProducer(async ({ write, end, sleep, metrics, commit }, first) => {
    await commit({ kind: "feature-level", level: 9 });
    const rounds = () => metrics.value("varve_journal_rounds_total");
    const counts = [];
    for (let producer = first; counts.length < 3; await sleep(50)) {
      const before = rounds();
      await write(producer, 0, "a");
      producer = await end(producer, "commit");
      counts.push(rounds() - before);
    }
    expect(counts).toEqual([3, 2, 2]);
  }),
);

test(
  "a new coordinator's repeat of a marker does not end the next transaction",
  withProducer(async ({ write, end, mark, contents }, producer) => {
    await write(producer, 0, "a");
    const next = await end(producer, "commit");
    await write(next, 0, "b");
    const repeated = { ...next, outcome: "commit", coordinatorEpoch: 1, transactionNumber: 1, bumpsEpoch: true };
    expect(await mark(repeated)).toBe("ok");
    expect(await contents()).toEqual(["a", "COMMIT", "b"]);
  }),
);

test.each([
  ["the backstop", ({ sleep }) => sleep(2 * backstopIntervalMs + 100), ["ABORT"]],
  [
    "the next write",
    ({ write, end }, next) => write(next, 0, "b").then(() => end(next, "commit")),
    ["ABORT", "b", "COMMIT"],
  ],
  ["the next commit", ({ add, end }, next) => add(next).then(() => end(next, "commit")), ["ABORT"]],
])("a transaction that has lost its marker is aborted by %s", (_, act, expected) =>
  withProducer(async (driver, producer) => {
    const next = await driver.end(producer, "abort");
    driver.logs.get(ordersPartition).appendAsLeader(batchOf(producer, 0, "orphan"), 0, 0);
    await act(driver, next);
    expect(await driver.contents()).toEqual(["orphan", ...expected]);
    expect(driver.metrics.value("varve_orphaned_transactions_total")).toBe(1);
  })(),
);

test(
  "deleting the transaction topic aborts open writes and pending offsets",
  withProducer(async ({ api, broker, named, write, commit, sleep, contents }, producer) => {
    await write(producer, 0, "a");
    const offsets = [{ id: ordersPartition, offset: 1, metadata: "" }];
    await api.commitOffsetsInTransaction(named(producer), { groupId: "g", offsets }, signal);
    const fetch = () => broker.groupApi(0).fetchNamedOffsets("g", signal);
    await sleep(2 * backstopIntervalMs + 100);
    expect(await fetch()).toMatchObject([{ isPending: true }]);
    await commit({ kind: "remove-topic", topicId: stateTopic });
    await sleep(backstopIntervalMs);
    expect(await contents()).toEqual(["a", "ABORT"]);
    expect(await fetch()).toEqual([]);
  }),
);

test(
  "a transaction completes although one of its topics was deleted",
  withProducer(async ({ api, write, end, commit, sleep }, producer) => {
    await write(producer, 0, "a");
    await commit({ kind: "remove-topic", topicId: orders });
    await end(producer, "commit");
    await sleep(100);
    expect(await api.describeTransaction("id", signal)).toMatchObject({ state: "CompleteCommit" });
  }),
);

test(
  "metrics show an open transaction until its timeout aborts it",
  withProducer(async ({ add, sleep, metrics }, producer) => {
    await add(producer);
    await sleep(30_000);
    expect(metrics.value("varve_open_transactions")).toBe(1);
    expect(metrics.value("varve_oldest_transaction_age_seconds")).toBeCloseTo(30, 0);
    await sleep(31_000);
    expect(metrics.value("varve_open_transactions")).toBe(0);
    expect(metrics.value("varve_transaction_timeouts_total")).toBe(1);
    expect(metrics.value("varve_transactions_total", { outcome: "abort" })).toBe(1);
  }),
);

test(
  "a transaction cannot add an internal topic or an unknown partition",
  withProducer(async ({ api, named }, producer) => {
    const add = (id) => api.addPartitions(named(producer), [id], signal);
    await expect(add({ topicId: stateTopic, partition: 0 })).rejects.toMatchObject({ code: "INVALID_TOPIC_EXCEPTION" });
    await expect(add({ topicId: orders, partition: 1 })).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
  }),
);

test("with durability=replicated, a protocol 1 abort is fsynced before the next transaction begins", async () => {
  const controller = new FakeController([
    ...topics,
    { kind: "topic-config", topicId: orders, key: "durability", value: "replicated" },
  ]);
  const ends = withBroker(machine(), controller, async (rig) => {
    const { init, add, write, end, sleep } = driverOf(rig);
    const producer = await init();
    await add(producer);
    await write(producer, 0, "a", 1);
    await sleep(6_000);
    await end(producer, "abort", 1);
    while ((await add(producer).catch(({ code }) => code)) === "CONCURRENT_TRANSACTIONS");
    const { durableEnd, logEnd } = rig.logs.get(ordersPartition);
    return { durableEnd, logEnd };
  });
  expect(await ends).toEqual({ durableEnd: 2, logEnd: 2 });
});

test("a repeated first init with a producer key keeps its epoch", () =>
  withBroker(machine(), new FakeController(topics), async ({ broker }) => {
    const init = () =>
      broker
        .transactionApi(0)
        .initTransactions({ transactionalId: "id", timeoutMs: 60_000, producerKey: "key" }, signal);
    expect({ ...(await init()), producerEpoch: 0 }).toEqual(await init());
  }));
