// A Subscribe stream: its requests and responses, its limits, and its end.

import { ClusterError } from "@varve/model";
import { queueMethods } from "@varve/proto";
import { openGatekeeper } from "@varve/security";
import { expect, test } from "vitest";
import { grpcCaller, subscriptionRequestsMax } from "../src/index.ts";
import { onStage, RecordedStream, topicId } from "./rig.ts";

const id = { topicId, partition: 0 };
const member = { groupId: "mailer", memberId: "m" };
const credit = { ...member, partitions: [id], from: "earliest", maxRecords: 9, maxBytes: 99, maxWaitMs: Infinity };
const range = { firstOffset: 4, lastOffset: 6, deliveryCount: 2 };
const acks = { ...member, acknowledgements: [{ id, ...range, action: { kind: "accept" } }] };
const done = [{ kind: "ok", value: undefined }];
const times = { lockMs: 900, waitedMs: 7, timeMs: 2 ** 41, hasSuspects: true, deliveryLimit: -1 };
const jobs = [{ kind: "ok", value: { ranges: [range], chunks: [new Uint8Array(3_000).fill(5)], ...times } }];

function onSubscription(play, { isReleased = false, locked = [] } = {}) {
  const calls = [];
  const record = (name) => (request) =>
    new Promise((resolve, reject) => calls.push({ name, request, resolve, reject }));
  const served = { acquire: record("unary acquire"), acknowledge: record("unary acknowledge") };
  served.listJobs = async () => ({
    jobs: locked.map((offset) => ({ offset, state: "locked", deliveryCount: 1, priority: 0 })),
  });
  served.subscribe = (end) => {
    served.end = end;
    return Object.fromEntries(
      ["acquire", "acknowledge", "hold", "interrupt", "close"].map((name) => [name, record(name)]),
    );
  };
  return onStage(
    (stage) => {
      const { ports } = stage.client;
      const asReleased = (connection) => ({
        address: connection.address,
        close: () => connection.close(),
        open: (method, events) => connection.open(method.replace("Subscribe", "Unknown"), events),
      });
      const network = {
        connect: (...args) => (isReleased ? asReleased : (same) => same)(ports.network.connect(...args)),
      };
      const endings = [];
      const caller = grpcCaller({ ...ports, network, address: stage.listener.address });
      const subscription = caller.subscribe(({ code }) => endings.push(code));
      return play({ ...stage, subscription, calls, served, endings });
    },
    { gatekeeper: (services) => openGatekeeper({ ...services, queues: served }) },
  );
}

test("requests arrive in order with their terms, and responses in any order", () =>
  onSubscription(async ({ world, subscription, calls }) => {
    const hold = {
      ...member,
      from: "earliest",
      ifOwner: "o",
      generation: 2 ** 40,
      partitions: [id],
      received: [[0, 2 ** 35, 1]],
    };
    const responses = [
      subscription.hold(hold),
      subscription.acquire({ ...credit, filter: "{}" }),
      subscription.acquire(credit),
      subscription.acquire({ ...credit, maxRecords: 1, maxWaitMs: 0 }),
      subscription.acknowledge(acks),
      subscription.acknowledge({ ...acks, memberId: "other" }),
    ];
    subscription.interrupt();
    await world.runFor(3_600_000);
    expect(calls).toMatchObject([
      { name: "hold", request: hold },
      { name: "acquire", request: { ...credit, filter: "{}", ifOwner: undefined } },
      { name: "acquire", request: { ...credit, filter: undefined } },
      { name: "acquire", request: { ...credit, maxRecords: 1, maxWaitMs: 0 } },
      { name: "acknowledge", request: acks },
      { name: "acknowledge", request: { memberId: "other" } },
      { name: "interrupt" },
    ]);
    for (const { name, resolve } of calls.toReversed()) resolve(name === "acquire" ? jobs : done);
    expect(await world.run(Promise.all(responses))).toEqual([done, jobs, jobs, jobs, done, done]);
  }));

test("its messages are those of the contract", () =>
  onSubscription(async ({ world, connect, calls }) => {
    const { path, request, response } = queueMethods.Subscribe;
    const stream = new RecordedStream(connect(), path);
    const terms = { ...member, partitions: [{ topicId: new Uint8Array(16).fill(1) }], maxRecords: 1 };
    stream.write(
      request.encode({ correlation: 7, terms, hold: { generation: 3, received: [{ ranges: [1, 300, 2] }] } }),
    );
    stream.write(request.encode({ correlation: 8, credit: { maxRecords: 5, maxBytes: 50, mayWait: true } }));
    await world.runFor(100);
    expect(calls.map(({ request }) => request)).toMatchObject([
      { generation: 3, received: [[1, 300, 2]] },
      { ...member, maxRecords: 5, maxBytes: 50, maxWaitMs: Infinity },
    ]);
    calls[1].resolve(jobs);
    await world.runFor(100);
    expect(response.decode(stream.messages[0])).toMatchObject({
      correlation: 8,
      acquired: { results: [{ ranges: [range], ...times }] },
    });
  }));

test("a hold is decoded only once it is read, so a denied one never is", () =>
  onSubscription(async ({ world, subscription, calls, endings }) => {
    const tooMany = Array.from({ length: 1_001 }, () => []);
    const held = subscription.hold({ ...credit, generation: 1, received: tooMany });
    await world.runFor(100);
    calls[0].reject(new ClusterError("CLUSTER_AUTHORIZATION_FAILED", "no"));
    expect(await world.run(held)).toMatchObject([{ failure: { code: "CLUSTER_AUTHORIZATION_FAILED" } }]);
    expect(endings).toEqual([]);
    expect(() => calls[0].request.received).toThrow("a hold has at most 1000 partitions");
  }));

test("a request that fails, is invalid or is one too many leaves the stream open", () =>
  onSubscription(async ({ world, subscription, calls, endings }) => {
    const two = { ...credit, partitions: [id, { topicId, partition: 1 }] };
    const rejected = subscription.acquire(two);
    await world.runFor(100);
    calls[0].reject(new ClusterError("GROUP_AUTHORIZATION_FAILED", "no"));
    const codesOf = async (outcomes) => (await world.run(outcomes)).map(({ failure }) => failure.code);
    expect(await codesOf(rejected)).toEqual(["GROUP_AUTHORIZATION_FAILED", "GROUP_AUTHORIZATION_FAILED"]);
    expect(await codesOf(subscription.acquire({ ...credit, maxRecords: 0 }))).toEqual(["INVALID_REQUEST"]);
    for (let count = 0; count < subscriptionRequestsMax; count += 1) {
      void subscription.acquire(credit).catch(() => {});
      void subscription.acknowledge(acks).catch(() => {});
    }
    expect(await codesOf(subscription.acknowledge(acks))).toEqual(["THROTTLING_QUOTA_EXCEEDED"]);
    expect(calls).toHaveLength(1 + 2 * subscriptionRequestsMax);
    expect(endings).toEqual([]);
  }));

test("one stream's credit leaves a quarter of the waiting requests to others", () =>
  onSubscription(async ({ world, subscription, calls }) => {
    const rejected = [];
    for (let count = 0; count < 7_600; count += 1)
      void subscription.acquire(credit).then(
        ([{ failure }]) => rejected.push(failure.code),
        () => {},
      );
    await world.runFor(1_000);
    expect(calls).toHaveLength(7_500);
    expect(rejected).toEqual(new Array(100).fill("THROTTLING_QUOTA_EXCEEDED"));
  }));

test("a drain ends the credit, but first responds to the acknowledgements in progress", () =>
  onSubscription(async ({ world, listener, subscription, calls, endings }) => {
    const waiting = subscription.acquire(credit).catch(({ retriable }) => retriable);
    const acknowledged = subscription.acknowledge(acks);
    await world.runFor(100);
    const drained = listener.drain(10_000);
    await world.runFor(100);
    expect(calls[2].name).toBe("close");
    calls[1].resolve(done);
    expect(await world.run(Promise.all([acknowledged, waiting, drained]))).toEqual([done, true, undefined]);
    expect(endings).toEqual(["NETWORK_EXCEPTION"]);
  }));

test("the broker's end of a subscription reaches the client with its cause", () =>
  onSubscription(async ({ world, served, endings }) => {
    await world.runFor(100);
    served.end(new ClusterError("NOT_LEADER_OR_FOLLOWER", "moved"));
    await world.runFor(100);
    expect(endings).toEqual(["NOT_LEADER_OR_FOLLOWER"]);
  }));
