// Controller calls over the network: round trips, timeouts and validation.

import type { ControllerApi, Outcome } from "@varve/api";
import { ClusterError, type TopicId, uuidFromText, uuidToText } from "@varve/model";
import { callerMessage, clusterMethods } from "@varve/proto";
import { expect, test } from "vitest";
import {
  adminRequestBytesMax,
  controllerCallMsMax,
  controllerRequestBytesMax,
  entriesMax,
  forwardedCallMsMax,
  forwardedCallsMax,
} from "../src/index.ts";
import { helloTo } from "../src/peers/handshake.ts";
import { identityOf, incarnationOf } from "./peer-fixtures.ts";
import { RecordedStream } from "./rig.ts";
import { inPeersWorld } from "./simulated-peers.ts";

const topicId = uuidToText(new Uint8Array(16).fill(3)) as TopicId;
const otherTopicId = uuidToText(new Uint8Array(16).fill(4)) as TopicId;
const id = { topicId, partition: 7 };
const forever = new AbortController().signal;

function ok<Value>(value: Value): Outcome<Value> {
  return { kind: "ok", value };
}

function failed<Value>(message: string): Outcome<Value> {
  return { kind: "failed", failure: { code: "INVALID_UPDATE_VERSION", message } };
}

const registration = {
  clusterId: "sediment",
  brokerId: 1,
  incarnation: incarnationOf(1),
  addresses: ["a:1", "b:2"],
  clusterAddress: "c:3",
  rack: "r",
  host: "h",
  directoryId: incarnationOf(9),
  startedClean: true,
  lostPartitions: [id, { topicId: otherTopicId, partition: 3 }],
};
const generation = { number: 7, salt: 2 ** 32 - 1 };
const newTopic = {
  name: "orders",
  partitionCount: 3,
  replicationFactor: undefined,
  config: new Map([["retention.ms", "1"]]),
};
const inSyncReplicas = [1, 2].map((nodeId) => ({ nodeId, incarnation: incarnationOf(nodeId) }));
const change = { id, leaderEpoch: 4, partitionEpoch: 9, inSyncReplicas };
const resource = { resourceType: "topic", resourceName: "orders", patternType: "literal" };
const acl = { principal: "User:alice", host: "*", permission: "allow", operation: "read", ...resource };
const summary = { name: "orders", topicId, partitionCount: 3, replicationFactor: 2 };

/** Each operation's request and response. `deleteTopics` lists ids before names, which the message reverses. */
const calls: readonly (readonly [name: keyof ControllerApi, request: readonly unknown[], result: unknown])[] = [
  ["registerBroker", [registration], { epoch: 2 ** 40 }],
  [
    "registerBroker",
    [{ ...registration, generations: [generation, { number: 8, salt: 0 }], confirmsStale: true }],
    { epoch: 3 },
  ],
  [
    "heartbeat",
    [{ brokerId: 1, brokerEpoch: 3, isDraining: false, problem: undefined }],
    { isFenced: false, leaderCount: 0 },
  ],
  [
    "registerBroker",
    [{ ...registration, addresses: [], rack: "", host: "", startedClean: false, lostPartitions: [] }],
    { epoch: 0 },
  ],
  [
    "heartbeat",
    [{ brokerId: 1, brokerEpoch: 5, isDraining: true, problem: "slow" }],
    { isFenced: true, leaderCount: 6 },
  ],
  [
    "heartbeat",
    [{ brokerId: 1, brokerEpoch: 5, isDraining: false, problem: undefined }],
    { isFenced: false, leaderCount: 0 },
  ],
  ["setDemoted", [4, true], undefined],
  [
    "describeVerdict",
    [],
    {
      suspects: [{ brokerId: 2, cause: "disk", evidence: "slow", obstacle: "disabled" }],
      recovering: [{ brokerId: 3, remainingMs: 7 }],
    },
  ],
  ["removeBroker", [4], undefined],
  ["createTopics", [[newTopic], true], [ok(summary), failed("a")]],
  [
    "deleteTopics",
    [[{ topicId }, { name: "orders" }]],
    [ok({ name: "x", topicId }), ok({ name: "orders", topicId: otherTopicId })],
  ],
  ["createPartitions", ["orders", 5, true], undefined],
  ["alterConfigs", [{ topicName: "orders", set: new Map([["a", "b"]]), unset: ["c"], validateOnly: true }], undefined],
  [
    "alterSettings",
    [{ resource: { type: "broker", name: "2" }, set: new Map([["a", "b"]]), unset: ["c"], validateOnly: true }],
    undefined,
  ],
  ["recordMemory", [4, new Map([["budget", "1 2"]])], undefined],
  ["publishSettings", [1, 5, new Map([["a", ""]])], undefined],
  ["confirmRemoval", [1, [topicId, otherTopicId]], undefined],
  ["allocateProducerIds", [], { first: 1_000, count: 1_000 }],
  ["alterInSync", [1, 5, [change]], [ok({ partitionEpoch: 10 })]],
  ["alterInSync", [1, 5, []], []],
  ["reportDamage", [1, 5, [{ id, leaderEpoch: 4 }]], [ok({ leaderEpoch: 5 })]],
  ["electLeaders", [[id], "unclean"], [ok({ id, leader: 2 })]],
  ["electLeaders", [[], "preferred"], [failed("b")]],
  ["reassignPartitions", [[{ id, replicas: [3, 1] }]], [ok(undefined), failed("c")]],
  ["committedIndex", [], 2 ** 52],
  ["alterUsers", [[{ name: "alice", set: [], remove: "all", requires: "present" }]], [ok(undefined)]],
  ["createAcls", [[acl]], [failed("d")]],
  ["deleteAcls", [[{ principal: "User:alice" }]], [ok([acl])]],
  ["alterQuotas", [[{ user: "*", set: { connections: 1 }, unset: [] }], true], [ok(undefined)]],
];

test("every operation round-trips its request and result", () =>
  inPeersWorld(async ({ world, node, peer }) => {
    for (const [name, request, result] of calls) {
      const asked: unknown[] = [];
      const responding = (...given: unknown[]) => {
        asked.push(...given.slice(0, -1));
        // Both request and response list names first.
        return Promise.resolve(name === "deleteTopics" ? [...(result as unknown[])].reverse() : result);
      };
      node.controller = { [name]: responding };
      const call = peer.controller[name] as (...given: unknown[]) => Promise<unknown>;
      expect(await world.run(call(...request, forever)), name).toEqual(result);
      expect(asked, name).toEqual(name === "deleteTopics" ? [[{ name: "orders" }, { topicId }]] : request);
    }
  }));

test("changes beyond the entry limit are split into sequential requests", () =>
  inPeersWorld(async ({ world, node, peer }) => {
    const sizes: number[] = [];
    node.controller = {
      alterInSync: async (_, __, changes) => {
        sizes.push(changes.length);
        return changes.map((asked) => ok({ partitionEpoch: asked.partitionEpoch + 1 }));
      },
      confirmRemoval: async (_, topicIds) => {
        sizes.push(topicIds.length);
      },
    };
    const changes = Array.from({ length: 2 * entriesMax + 1 }, (_, partitionEpoch) => ({ ...change, partitionEpoch }));
    const outcomes = await world.run(peer.controller.alterInSync(1, 5, changes, forever));
    expect(outcomes).toEqual(changes.map(({ partitionEpoch }) => ok({ partitionEpoch: partitionEpoch + 1 })));
    await world.run(peer.controller.confirmRemoval(1, new Array<TopicId>(entriesMax + 1).fill(topicId), forever));
    expect(sizes).toEqual([1_000, 1_000, 1, 1_000, 1]);
  }));

test("a controller call times out after 5 s, or 30 s if forwarded for a client", () =>
  inPeersWorld(async ({ world, node, peer }) => {
    const signals: AbortSignal[] = [];
    const wait = (signal: AbortSignal) => {
      signals.push(signal);
      return new Promise<never>(() => {});
    };
    node.controller = { committedIndex: wait, removeBroker: (_, signal) => wait(signal) };
    const beginMs = world.nowMs;
    const own = peer.controller.committedIndex(forever);
    const passedOn = peer.controller.removeBroker(3, forever);
    const outcome = expect(own).rejects.toMatchObject({
      code: "NETWORK_EXCEPTION",
      message: expect.stringContaining("within 5000 ms"),
    });
    await world.run(own.catch(() => {}));
    await outcome;
    expect(Math.round(world.nowMs - beginMs)).toBe(controllerCallMsMax);
    const later = expect(passedOn).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
    await world.run(passedOn.catch(() => {}));
    await later;
    expect(Math.round(world.nowMs - beginMs)).toBe(forwardedCallMsMax);
    await world.runUntil(() => signals.length === 2 && signals.every((signal) => signal.aborted), 100);
  }));

test("forwarded calls are capped at 200, and the node's own calls still pass", () =>
  inPeersWorld(async ({ world, node, peer }) => {
    const responses: (() => void)[] = [];
    node.controller = {
      removeBroker: () => new Promise<void>((resolve) => responses.push(resolve)),
      committedIndex: async () => 3,
    };
    const waiting = Array.from({ length: forwardedCallsMax }, () => peer.controller.removeBroker(3, forever));
    await expect(peer.controller.removeBroker(3, forever)).rejects.toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED" });
    expect(await world.run(peer.controller.committedIndex(forever))).toBe(3);
    await world.runUntil(() => responses.length === forwardedCallsMax, 1_000);
    for (const response of responses) response();
    await world.run(Promise.all(waiting));
    const next = peer.controller.removeBroker(3, forever);
    await world.runUntil(() => responses.length > forwardedCallsMax, 1_000);
    responses.at(-1)!();
    await world.run(next);
  }));

test("the largest client request is forwarded; one over 2 MiB is rejected", () =>
  inPeersWorld(async ({ world, node, peer }) => {
    const lengths: number[] = [];
    node.controller = { createPartitions: async (name) => void lengths.push(name.length) };
    await world.run(peer.controller.createPartitions("t".repeat(adminRequestBytesMax), 1, false, forever));
    const tooLong = peer.controller.createPartitions("t".repeat(controllerRequestBytesMax), 1, false, forever);
    const outcome = expect(tooLong).rejects.toMatchObject({
      code: "INVALID_REQUEST",
      message: expect.stringContaining("the limit is 2097152"),
    });
    await world.run(tooLong.catch(() => {}));
    await outcome;
    expect(lengths).toEqual([adminRequestBytesMax]);
  }));

const hello = helloTo(2, identityOf(1));
const tooMany = new Array(entriesMax + 1);
const idBytes = uuidFromText(topicId);

const malformed: readonly (readonly [
  what: string,
  method: keyof typeof clusterMethods,
  request: Uint8Array,
  message: RegExp,
])[] = [
  ["no hello", "CommittedIndex", callerMessage.encode({}), /must start with a Hello/],
  ["bytes that are no message", "CommittedIndex", Uint8Array.of(10, 200), /not a CallerMessage/],
  [
    "an incarnation of 3 bytes",
    "CommittedIndex",
    callerMessage.encode({ hello: { ...hello, incarnation: new Uint8Array(3) } }),
    /incarnation has 3/,
  ],
  [
    "a negative node id",
    "CommittedIndex",
    callerMessage.encode({ hello: { ...hello, nodeId: -1 } }),
    /invalid node id -1/,
  ],
  [
    "content that is no such request",
    "Heartbeat",
    callerMessage.encode({ hello, content: Uint8Array.of(8) }),
    /not a HeartbeatRequest/,
  ],
  [
    "a directory id of 15 bytes",
    "RegisterBroker",
    callerMessage.encode({
      hello,
      content: clusterMethods.RegisterBroker.request.encode({ incarnation: idBytes, directoryId: new Uint8Array(15) }),
    }),
    /directory_id has 15 bytes/,
  ],
  [
    "a broker epoch beyond 2^53",
    "Heartbeat",
    callerMessage.encode({ hello, content: clusterMethods.Heartbeat.request.encode({ brokerEpoch: 2 ** 60 }) }),
    /broker_epoch is not within/,
  ],
  [
    "1,001 changes of in-sync sets",
    "AlterInSync",
    callerMessage.encode({
      hello,
      content: clusterMethods.AlterInSync.request.encode({ changes: tooMany.fill({ topicId: idBytes }) }),
    }),
    /changes has 1001 elements/,
  ],
];

test.each(malformed)("%s: %s is rejected, and the controller is not asked", (_, method, request, message) =>
  inPeersWorld(async ({ world, node, connectBare }) => {
    node.controller = new Proxy(
      {},
      { get: () => () => Promise.reject(new ClusterError("UNKNOWN_SERVER_ERROR", "it was asked")) },
    );
    const call = new RecordedStream(connectBare(), clusterMethods[method].path);
    call.write(request);
    call.stream.end();
    await world.runUntil(() => call.status !== undefined, 1_000);
    expect(call.status).toMatchObject({
      status: "INVALID_ARGUMENT",
      error: "INVALID_REQUEST",
      message: expect.stringMatching(message),
    });
  }),
);
