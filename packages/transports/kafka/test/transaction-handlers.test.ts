// How the transaction APIs choose a protocol and an error code by request version.

import { ClusterError, errorName } from "@varve/model";
import { buildGapBatch } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { openGatekeeper } from "@varve/security";
import { expect, test, vi } from "vitest";
import { schemas } from "../src/index.ts";
import { fetchOf, produceOf, startRig, tick, topicId } from "./rig.ts";

const api = { findTopic: ({ name }) => (name === "orders" ? { name, topicId, partitionCount: 2 } : undefined) };
const request = {
  transactionalId: "t",
  topics: [{ name: "orders", partitions: [{}], partitionIndexes: [0, 1] }],
  v3AndBelowTopics: [{ name: "orders", partitions: [0] }],
};

async function call(services, name, version, fields = {}) {
  const rig = await startRig({
    endpoints: [{ address: "broker:9092", gatekeeper: openGatekeeper({ api, ...services }) }],
  });
  const socket = rig.connect();
  socket.send(schemas[name], version, { ...request, ...fields });
  await tick();
  return socket.responses(schemas[name], version)[0].response;
}

const errorsOf = (response) =>
  [...JSON.stringify(response).matchAll(/rrorCode":([1-9]\d*)/g)].map(([, code]) => errorName(Number(code)));

test.each([
  ["InitProducerId", 3, "PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"],
  ["InitProducerId", 4, "PRODUCER_FENCED", "PRODUCER_FENCED"],
  ["InitProducerId", 4, "NOT_CONTROLLER", "COORDINATOR_LOAD_IN_PROGRESS"],
  ["AddPartitionsToTxn", 1, "PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"],
  ["AddPartitionsToTxn", 2, "PRODUCER_FENCED", "PRODUCER_FENCED"],
  ["AddOffsetsToTxn", 0, "REQUEST_TIMED_OUT", "COORDINATOR_NOT_AVAILABLE"],
  ["EndTxn", 3, "TRANSACTION_ABORTABLE", "INVALID_TXN_STATE"],
  ["EndTxn", 4, "TRANSACTION_ABORTABLE", "TRANSACTION_ABORTABLE"],
  ["EndTxn", 5, "NETWORK_EXCEPTION", "NOT_COORDINATOR"],
  ["TxnOffsetCommit", 5, "PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"],
  ["TxnOffsetCommit", 3, "STALE_MEMBER_EPOCH", "ILLEGAL_GENERATION"],
  ["TxnOffsetCommit", 1, "CONCURRENT_TRANSACTIONS", "COORDINATOR_NOT_AVAILABLE"],
  ["TxnOffsetCommit", 2, "CONCURRENT_TRANSACTIONS", "COORDINATOR_LOAD_IN_PROGRESS"],
])("%s v%i reports %s as %s", async (name, version, thrown, expected) => {
  const transactions = new Proxy({}, { get: () => () => Promise.reject(new ClusterError(thrown, "scripted")) });
  expect(errorsOf(await call({ transactions }, name, version))).toEqual([expected]);
});

test.each([
  [1, 11, 4],
  [2, 12, 5],
])(
  "protocol %i is chosen by Produce v%i, and by EndTxn and TxnOffsetCommit v%i",
  async (protocol, produceVersion, version) => {
    const transactions = {
      endTransaction: vi.fn(() => ({})),
      commitNamedOffsetsInTransaction: vi.fn(() => [{ kind: "ok" }]),
    };
    for (const name of ["EndTxn", "TxnOffsetCommit"]) await call({ transactions }, name, version);
    const { connect, calls } = await startRig();
    connect().send(schemas.Produce, produceVersion, { ...produceOf(), transactionalId: "t" });
    const chosen = [calls[0].request.transaction, ...Object.values(transactions).map(({ mock }) => mock.calls[0][0])];
    expect(chosen).toMatchObject(Array(3).fill({ transactionalId: "t", protocol }));
  },
);

test("AddPartitionsToTxn adds nothing if one partition is unknown", async () => {
  const v3AndBelowTopics = [{ name: "orders", partitions: [0, 2] }];
  const response = await call({}, "AddPartitionsToTxn", 3, { v3AndBelowTopics });
  expect(errorsOf(response)).toEqual(["OPERATION_NOT_ATTEMPTED", "UNKNOWN_TOPIC_OR_PARTITION"]);
});

test("OffsetFetch reports a pending offset only with requireStable", async () => {
  const offsets = [5, -1].map((offset, partition) => ({
    topicName: "orders",
    partition,
    offset,
    metadata: "",
    isPending: true,
  }));
  const groups = { fetchNamedOffsets: () => offsets };
  const unstable = await call({ groups }, "OffsetFetch", 7, { requireStable: true });
  expect(errorsOf(unstable)).toEqual(["UNSTABLE_OFFSET_COMMIT", "UNSTABLE_OFFSET_COMMIT"]);
  const { topics } = await call({ groups }, "OffsetFetch", 7, { topics: null });
  expect(topics[0].partitions).toMatchObject([{ partitionIndex: 0, committedOffset: 5, errorCode: 0 }]);
});

test.each([
  [{}, ["old", "new", "idle"]],
  [{ stateFilters: ["Ongoing", "Unheard"] }, ["old", "new"]],
  [{ producerIdFilters: [2] }, ["idle"]],
  [{ durationFilter: 60_000 }, ["old"]],
])("ListTransactions with %j lists %j", async (filters, expected) => {
  const listed = [
    { transactionalId: "old", producerId: 0, state: "Ongoing", startTimeMs: 0 },
    { transactionalId: "new", producerId: 1, state: "Ongoing", startTimeMs: Date.now() },
    { transactionalId: "idle", producerId: 2, state: "Empty" },
  ];
  const response = await call(
    { transactions: { listLocalTransactions: () => listed } },
    "ListTransactions",
    1,
    filters,
  );
  expect(response.transactionStates.map(({ transactionalId }) => transactionalId)).toEqual(expected);
  expect(response.unknownStateFilters).toEqual(filters.stateFilters?.slice(1) ?? []);
});

test("a read_committed Fetch waits at an empty batch that ends at the last stable offset, then returns it", async () => {
  const { connect, calls } = await startRig();
  const socket = connect();
  socket.send(schemas.Fetch, 11, { ...fetchOf(), isolationLevel: 1 });
  const gap = buildGapBatch({ baseOffset: 0, lastOffset: 9, leaderEpoch: 0, maxTimestamp: 1 }, nodeCompression);
  const aborted = [{ producerId: 7, firstOffset: 0 }];
  calls[0].resolve([{ kind: "batches", highWatermark: 20, lastStableOffset: 10, logStart: 0, chunks: [gap], aborted }]);
  await tick();
  expect(calls.map(({ request }) => request.isolation)).toEqual(["read-committed", "read-committed"]);
  expect([calls[1].request.entries[0].from, calls[1].request.maxWaitMs > 0]).toEqual([10, true]);
  calls[1].resolve([
    { kind: "batches", highWatermark: 20, lastStableOffset: 10, logStart: 0, chunks: [], aborted: [] },
  ]);
  await tick();
  const [{ response }] = socket.responses(schemas.Fetch, 11);
  expect(response.responses[0].partitions).toMatchObject([
    { lastStableOffset: 10, abortedTransactions: aborted, records: [gap] },
  ]);
});
