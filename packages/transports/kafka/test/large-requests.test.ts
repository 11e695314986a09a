// Requests with many elements. The tests count the work of each event loop turn.

import { openGatekeeper } from "@varve/security";
import { expect, onTestFinished, test } from "vitest";
import { kafkaLimits, schemas } from "../src/index.ts";
import { Reader } from "../src/wire/reader.ts";
import { Writer } from "../src/wire/writer.ts";
import { failed, startRig, tick, topicId } from "./rig.ts";

const { elementsPerStep, concurrentElementsMax } = kafkaLimits;
const count = 12 * elementsPerStep;
const indexes = Array.from({ length: count }, (_, at) => at);
const names = indexes.map((at) => `t${at}`);
const indexed = indexes.map((at) => ({ partitionIndex: at, partition: at, index: at }));
const orders = {
  name: "orders",
  topic: "orders",
  partitions: indexed,
  partitionData: indexed,
  partitionIndexes: indexes,
};

/** A listener that counts the int16 and int32 fields that it reads or writes, and the items that the broker sees. */
async function start() {
  const work = { done: 0 };
  for (const codec of [Reader.prototype, Writer.prototype]) {
    for (const method of ["int16", "int32"]) {
      const original = codec[method];
      codec[method] = function (value) {
        work.done += 1;
        return original.call(this, value);
      };
      onTestFinished(() => void Object.assign(codec, { [method]: original }));
    }
  }
  const failAll = async (items) => {
    work.done += items.length;
    return items.flatMap(() => failed("UNKNOWN_TOPIC_OR_PARTITION"));
  };
  const api = {
    findTopic({ name = "orders" }) {
      work.done += 1;
      return name === "orders" ? { name, topicId, partitionCount: 3 } : undefined;
    },
    replicaBytes: () => 0,
    describeCluster: async () => ({ clusterId: "c", brokers: [] }),
    describeTopics: failAll,
    listOffsets: failAll,
    fetch: ({ entries }) => failAll(entries),
    produce: ({ entries }) => failAll(entries),
  };
  const groups = { fetchNamedOffsets: async () => [] };
  const deferred: (() => void)[] = [];
  const clock = {
    monotonicMs: () => 0,
    setTimer: () => ({ cancel() {} }),
    defer: (callback) => deferred.push(callback),
  };
  const rig = await startRig({
    clock,
    endpoints: [{ address: "broker:9092", gatekeeper: openGatekeeper({ api, groups }) }],
  });

  /** Sends each request on its own connection. @returns the work of each turn until all have a response. */
  async function serve(api, version, ...requests) {
    const sockets = requests.map(() => rig.connect());
    const frames = sockets.map((socket, at) => socket.encode(api, version, requests[at]));
    const turns: number[] = [];
    work.done = 0;
    for (const [at, socket] of sockets.entries()) socket.events.data(frames[at]);
    for (let done = 0; sockets.some(({ written }) => written.length === 0); done = work.done) {
      for (const callback of deferred.splice(0)) callback();
      await tick();
      turns.push(work.done - done);
    }
    return { turns, responses: sockets.map((socket) => socket.responses(api, version)[0].response) };
  }
  return serve;
}

test.each([
  ["Metadata", 1, { topics: names.map((name) => ({ name })) }, ({ topics }) => topics],
  ["Produce", 3, { acks: 1, topicData: [orders] }, ({ responses }) => responses[0].partitionResponses],
  ["Fetch", 4, { topics: [orders] }, ({ responses }) => responses[0].partitions],
  ["ListOffsets", 1, { topics: [orders] }, ({ topics }) => topics[0].partitions],
  ["OffsetFetch", 2, { topics: names.map((name) => ({ name })) }, ({ topics }) => topics],
  [
    "AddPartitionsToTxn",
    0,
    { v3AndBelowTopics: [{ name: "orders", partitions: indexes }] },
    (response) => response.resultsByTopicV3AndBelow[0].resultsByPartition,
  ],
])("%s is decoded, handled and encoded in steps", async (name, version, request, itemsOf) => {
  const { turns, responses } = await (await start())(schemas[name], version, request);
  expect(itemsOf(responses[0])).toHaveLength(count);
  expect(turns.length).toBeGreaterThanOrEqual(30);
  // An element has at most 9 counted fields, and two phases can meet in one turn.
  expect(Math.max(...turns)).toBeLessThanOrEqual(18 * elementsPerStep);
});

test("very large requests are decoded one at a time", async () => {
  const request = { forgottenTopicsData: [{ partitions: Array(concurrentElementsMax + 1).fill(0) }] };
  const { turns } = await (await start())(schemas.Fetch, 7, request, request, request);
  expect(turns.length).toBeGreaterThan((2.5 * concurrentElementsMax) / elementsPerStep);
});
