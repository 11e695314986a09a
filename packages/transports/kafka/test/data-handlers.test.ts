// Where Produce and Fetch adapt Varve's behaviour to what Kafka clients expect.

import { errorName } from "@varve/model";
import { buildGapBatch, stampMaxTimestamp } from "@varve/record";
import { lease } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test, vi } from "vitest";
import { schemas } from "../src/index.ts";
import { batchOf, failed, fetchOf, produceOf, startRig, stored, tick } from "./rig.ts";

const { Fetch, OffsetForLeaderEpoch, Produce } = schemas;
const partitionsOf = (socket, api, version) =>
  socket
    .responses(api, version)
    .flatMap(({ response }) => response.responses[0].partitions ?? response.responses[0].partitionResponses);

test.each([
  ["Produce", 9, "THROTTLING_QUOTA_EXCEEDED", "NOT_LEADER_OR_FOLLOWER"],
  ["Produce", 9, "UNKNOWN_TOPIC_ID", "UNKNOWN_TOPIC_OR_PARTITION"],
  ["Produce", 3, "KAFKA_STORAGE_ERROR", "NOT_LEADER_OR_FOLLOWER"],
  ["Produce", 9, "REQUEST_TIMED_OUT", "REQUEST_TIMED_OUT"],
  ["Produce", 9, "MESSAGE_TOO_LARGE", "MESSAGE_TOO_LARGE"],
  ["Fetch", 11, "LEADER_NOT_AVAILABLE", "NOT_LEADER_OR_FOLLOWER"],
  ["Fetch", 13, "UNKNOWN_TOPIC_ID", "UNKNOWN_TOPIC_ID"],
  ["Fetch", 4, "OFFSET_OUT_OF_RANGE", "OFFSET_OUT_OF_RANGE"],
])("%s v%i reports %s as %s", async (name, version, code, expected) => {
  const { connect, calls } = await startRig();
  const socket = connect();
  socket.send(schemas[name], version, name === "Fetch" ? fetchOf() : produceOf());
  calls[0].resolve(failed(code));
  await tick();
  expect(errorName(partitionsOf(socket, schemas[name], version)[0].errorCode)).toBe(expected);
});

test.each([false, true])("a fetch releases its chunks (connection closed: %s)", async (isClosed) => {
  const { connect, calls } = await startRig();
  const socket = connect();
  const batch = batchOf({ bytes: 5_000 });
  const chunk = batch.slice();
  const free = vi.fn();
  lease(chunk.buffer, free);
  socket.send(Fetch, 12, fetchOf());
  if (isClosed) socket.destroy();
  await tick();
  expect(calls[0].request.memory).toBe("mapped");
  calls[0].resolve([{ kind: "batches", highWatermark: 1, logStart: 0, chunks: [chunk], byteLength: chunk.length }]);
  await tick();
  expect([socket.written.includes(chunk), free.mock.calls.length]).toEqual([!isClosed, 1]);
});

test("a write waits for a new topic and its log, but only once for a topic that never appears", async () => {
  const { connect, calls, api } = await startRig();
  const { findTopic } = api;
  const viewTopic = () => ({ partitions: new Map([[0, { leader: 1 }]]) });
  Object.assign(api, { findTopic() {}, replicaBytes() {}, viewTopic, settings: { "node.id": 1 } });
  const socket = connect();
  socket.send(Produce, 9, produceOf());
  for (const progress of [{ findTopic }, { replicaBytes: () => 0 }]) {
    expect(calls).toEqual([]);
    Object.assign(api, progress);
    await tick(100);
  }
  api.findTopic = () => undefined;
  socket.send(Produce, 9, produceOf());
  await tick(1100);
  socket.send(Produce, 9, produceOf());
  expect(calls.map(({ request }) => request.entries.length)).toEqual([1, 0, 0]);
});

test("a failed acks=0 write closes the connection", async () => {
  const { connect, calls } = await startRig();
  const socket = connect();
  socket.send(Produce, 9, produceOf(batchOf(), 0));
  calls[0].resolve(failed("NOT_LEADER_OR_FOLLOWER"));
  await tick();
  expect([socket.isClosed, socket.written]).toEqual([true, []]);
});

test("batches behind a rejected first batch await it until it has been retried", async () => {
  const { connect, calls } = await startRig();
  const socket = connect();
  for (const sequence of [0, 1, 2, 0, 1]) socket.send(Produce, 9, produceOf(batchOf({ sequence })));
  for (const call of calls) {
    call.resolve(call === calls[0] ? failed("LEADER_NOT_AVAILABLE") : stored(0));
    await tick();
  }
  expect(calls.map(({ request }) => request.entries[0].awaitsFirstBatch)).toEqual([false, true, true, false, false]);
});

test("a batch behind a sequence gap is retried once, before the gap is reported", async () => {
  const { connect, calls } = await startRig();
  const socket = connect();
  const [retriable, gap] = ["NOT_LEADER_OR_FOLLOWER", "OUT_OF_ORDER_SEQUENCE_NUMBER"];
  for (const sequence of [6, 7, 6, 7, 5]) socket.send(Produce, 9, produceOf(batchOf({ sequence })));
  for (const call of calls) {
    call.resolve(failed(gap));
    await tick();
  }
  const codes = partitionsOf(socket, Produce, 9).map(({ errorCode }) => errorName(errorCode));
  expect(codes).toEqual([retriable, retriable, gap, gap, retriable]);
});

test("an unset max timestamp is computed, but corruption is not covered up", async () => {
  const { connect, calls } = await startRig();
  const [expected, batch] = [1, 2].map(() => batchOf({ timestamps: [1000, 3000, 2000] }));
  stampMaxTimestamp(batch, 0, -1, nodeCompression);
  connect().send(Produce, 7, produceOf(batch));
  expect([...calls[0].request.entries[0].batch]).toEqual([...expected]);
  batch[batch.length - 3] ^= 1;
  connect().send(Produce, 7, produceOf(batch));
  expect(calls[1].request.entries).toEqual([]);
});

test("a fetch reads past compacted ranges that hold no record", async () => {
  const { connect, calls } = await startRig();
  const socket = connect();
  const gap = buildGapBatch({ baseOffset: 0, lastOffset: 49, leaderEpoch: 0, maxTimestamp: 1 }, nodeCompression);
  socket.send(Fetch, 11, fetchOf(10));
  for (const batch of [gap, batchOf()]) {
    calls.at(-1).resolve([{ kind: "batches", highWatermark: 51, logStart: 0, chunks: [batch] }]);
    await tick();
  }
  expect(calls.map(({ request }) => request.entries[0].from)).toEqual([10, 50]);
  expect([...partitionsOf(socket, Fetch, 11)[0].records[0]]).toEqual([...batchOf()]);
});

test("computing max timestamps yields, keeps the order of requests and skips unknown partitions", async () => {
  const crc32c = (...args) => {
    vi.setSystemTime(Date.now() + 100);
    return nodeCompression.crc32c(...args);
  };
  const { connect, calls } = await startRig({ compression: { ...nodeCompression, crc32c } });
  const socket = connect();
  const batch = batchOf({ bytes: 10_000 });
  stampMaxTimestamp(batch, 0, -1, nodeCompression);
  const partitionData = [1, 2, 3, -1].map((index) => ({ index, records: [batch] }));
  socket.send(Produce, 7, { acks: 1, topicData: [{ name: "orders", partitionData }] });
  socket.send(Produce, 7, produceOf());
  expect(calls).toEqual([]);
  await tick(10);
  calls[0].resolve([...stored(0), ...stored(0)]);
  await tick();
  expect(calls.map(({ request }) => request.entries.map(({ id }) => id.partition))).toEqual([[1, 2], [0]]);
});

test.each([
  ["is deposed", "NOT_LEADER_OR_FOLLOWER", failed("NOT_LEADER_OR_FOLLOWER")],
  ["reaches no controller", "NOT_LEADER_OR_FOLLOWER", failed("OFFSET_NOT_AVAILABLE")],
  ["has caught up since", "NOT_LEADER_OR_FOLLOWER", [{ kind: "ok", value: { offset: 20 } }]],
  ["is confirmed", "OFFSET_OUT_OF_RANGE", [{ kind: "ok", value: { offset: 10 } }]],
])("a fetch beyond the end of a leader that %s gets %s", async (_, expected, confirmation) => {
  const { connect, calls } = await startRig();
  const socket = connect();
  socket.send(Fetch, 11, fetchOf(20));
  for (const results of [[{ ...failed("OFFSET_OUT_OF_RANGE")[0], highWatermark: 10, logStart: 0 }], confirmation]) {
    calls.at(-1).resolve(results);
    await tick();
  }
  expect(errorName(partitionsOf(socket, Fetch, 11)[0].errorCode)).toBe(expected);
});

test("a deposed leader does not report its successor's epoch as unknown", async () => {
  const { api, connect } = await startRig();
  api.endOfEpoch = () => ({ kind: "ok", value: undefined });
  api.listOffsets = async () => failed("OFFSET_NOT_AVAILABLE");
  const socket = connect();
  socket.send(OffsetForLeaderEpoch, 4, { topics: [{ topic: "orders", partitions: [{ leaderEpoch: 1 }] }] });
  await tick();
  const [{ response }] = socket.responses(OffsetForLeaderEpoch, 4);
  expect(errorName(response.topics[0].partitions[0].errorCode)).toBe("NOT_LEADER_OR_FOLLOWER");
});
