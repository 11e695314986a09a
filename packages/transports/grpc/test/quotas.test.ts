// Byte-rate quotas on produce and fetch streams.

import { fetchMethod, produceMethod } from "@varve/proto";
import { expect, test } from "vitest";
import { decodeFetchResponse } from "../src/fetch/fetch-codec.ts";
import { throttledFetchMsMax } from "../src/limits.ts";
import { decodeProduceResponse } from "../src/produce/response-codec.ts";
import { batches, RecordedStream, stored } from "./rig.ts";
import { basic, fetchRequest, onSecureStage, produceRequest } from "./secure-rig.ts";

const rate = 100_000;
const oneSecond = new Uint8Array(rate);

test("credit is withheld until the debt is paid, and then covers one second", () =>
  onSecureStage(
    async ({ world, api, connect, setQuota }) => {
      api.onProduce = (call) => call.resolve([stored(0)]);
      setQuota("alice", { producer_byte_rate: 10_000 });
      const producer = new RecordedStream(connect(), produceMethod, basic("alice"));
      const request = produceRequest(1, 400_000);
      producer.write(request);
      await world.runFor(38_000);
      expect(producer.messages.map(decodeProduceResponse)).toMatchObject([
        { answers: [{ correlation: 1 }], creditBytes: 0 },
      ]);
      await world.runFor(1_900);
      expect(65_536 - request.length + decodeProduceResponse(producer.messages[1]!).creditBytes).toBe(10_000);
      expect(producer.status).toBeUndefined();
    },
    { streamIdleMsMax: 5_000, streamStallMsMax: 5_000 },
  ));

test("new connections do not evade the produce rate, and waiting requests hold no pool memory", () =>
  onSecureStage(async ({ world, api, connect, server, setQuota }) => {
    api.onProduce = (call) => call.resolve([stored(0)]);
    setQuota("alice", { producer_byte_rate: rate });
    const producers = Array.from({ length: 20 }, () => new RecordedStream(connect(), produceMethod, basic("alice")));
    for (const producer of producers) {
      producer.write(produceRequest(1, rate));
      producer.stream.end();
    }
    await world.runFor(10_500);
    // Two requests of the initial burst, then one per second.
    expect([api.produceCalls.length, server.ports.metrics.value("varve_grpc_produce_held_bytes")]).toEqual([12, 0]);
    await world.runFor(10_000);
    expect(producers.map(({ status }) => status?.status)).toEqual(producers.map(() => "OK"));
  }));

test("a client that awaits each response without counting credit is slowed, not rejected", () =>
  onSecureStage(async ({ world, api, connect, setQuota }) => {
    api.onProduce = (call) => call.resolve([stored(0)]);
    setQuota("alice", { producer_byte_rate: rate });
    const producer = new RecordedStream(connect(), produceMethod, basic("alice"));
    producer.onMessage = (message) => {
      if (decodeProduceResponse(message).answers.length > 0) producer.write(produceRequest(1, 2 * rate));
    };
    producer.write(produceRequest(1, 2 * rate));
    await world.runFor(20_000);
    expect([api.produceCalls.length, producer.status]).toEqual([11, undefined]);
  }));

test("raising a quota releases a waiting stream within a second", () =>
  onSecureStage(async ({ world, api, connect, setQuota }) => {
    api.onProduce = (call) => call.resolve([stored(0)]);
    setQuota("alice", { producer_byte_rate: 10 });
    const producer = new RecordedStream(connect(), produceMethod, basic("alice"));
    producer.write(produceRequest(1, rate));
    await world.runFor(5_000);
    setQuota("alice", {});
    await world.runFor(1_100);
    expect(producer.messages.map((message) => decodeProduceResponse(message).creditBytes > 0)).toEqual([false, true]);
  }));

test("long polls that complete together share the fetch rate in turn", () =>
  onSecureStage(async ({ world, api, connect, setQuota }) => {
    setQuota("alice", { consumer_byte_rate: rate });
    const consumers = Array.from({ length: 6 }, () => new RecordedStream(connect(), fetchMethod, basic("alice")));
    const served = () =>
      consumers.filter(({ messages }) => messages[0] !== undefined && messages[0].length > rate).length;
    for (const consumer of consumers) consumer.write(fetchRequest(1));
    await world.runUntil(() => api.fetchCalls.length === 6);
    expect(api.fetchCalls[0]!.request.bytesMaxNow!()).toBe(rate);
    api.onFetch = (call) => call.resolve([batches(9, oneSecond)]);
    for (const call of api.fetchCalls) api.onFetch(call);
    await world.runFor(1_500);
    expect(served()).toBe(3);
    await world.runFor(3_000);
    expect([served(), api.fetchCalls.length]).toEqual([6, 9]);
  }));

test("a fetch that the quota delays for long gets an empty response, and another user's is not delayed", () =>
  onSecureStage(async ({ world, api, connect, setQuota }) => {
    api.onFetch = (call) => call.resolve([call.request.isOffsetsOnly ? batches(9) : batches(9, oneSecond)]);
    setQuota("alice", { consumer_byte_rate: 1_000 });
    const connection = connect();
    const [alice, bob] = ["alice", "bob"].map((user) => new RecordedStream(connection, fetchMethod, basic(user)));
    for (const correlation of [1, 2]) {
      for (const consumer of [alice!, bob!]) consumer.write(fetchRequest(correlation));
      await world.runFor(500);
    }
    expect([alice!.messages.length, bob!.messages.length]).toEqual([1, 2]);
    await world.runFor(throttledFetchMsMax + 1_500);
    expect(decodeFetchResponse(alice!.messages[1]!).results).toMatchObject([
      { kind: "batches", byteLength: 0, highWatermark: 9 },
    ]);
  }));
