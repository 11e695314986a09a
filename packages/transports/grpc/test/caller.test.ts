// Unary calls end to end: every operation, failures, deadlines and health.

import type { ClusterApi } from "@varve/api";
import { ClusterError, type Offset } from "@varve/model";
import { expect, test } from "vitest";
import type { GrpcCaller } from "../src/index.ts";
import { callerOf } from "./callers.ts";
import { onStage, topicId } from "./rig.ts";

const never = new AbortController().signal;

const id = { topicId, partition: 7 };
const failed = { kind: "failed", failure: { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "no topic x" } } as const;
const offset = (value: number) => value as Offset;

/** Each operation: how it is called, what the api is to be asked, and what both say. */
const operations: readonly { name: keyof ClusterApi; args: readonly unknown[]; result: unknown }[] = [
  {
    name: "describeCluster",
    args: [],
    result: { clusterId: "c-1", controllerId: 2, brokers: [{ id: 2, address: "host:9092", epoch: 8_589_934_592 }] },
  },
  {
    name: "listTopics",
    args: ["orders", 10],
    result: { topics: [{ name: "parts", topicId, partitionCount: 3, replicationFactor: 1 }], more: true },
  },
  { name: "listTopics", args: ["", undefined], result: { topics: [], more: false } },
  {
    name: "describeTopics",
    args: [[{ name: "orders" }, { topicId }, { name: "x" }]],
    result: [
      {
        kind: "ok",
        value: {
          name: "orders",
          topicId,
          partitions: [
            { partition: 0, leader: 0, leaderEpoch: 5, replicas: [0, 1], inSyncReplicas: [1], targetReplicas: [1, 0] },
            { partition: 1, leader: undefined, leaderEpoch: 0, replicas: [], inSyncReplicas: [], targetReplicas: [] },
          ],
        },
      },
      { kind: "ok", value: { name: "by id", topicId, partitions: [] } },
      failed,
    ],
  },
  {
    name: "createTopics",
    args: [[{ name: "orders", partitionCount: undefined, replicationFactor: 3, config: new Map([["a", "1"]]) }], true],
    result: [{ kind: "ok", value: { name: "orders", topicId, partitionCount: 1, replicationFactor: 3 } }],
  },
  {
    name: "deleteTopics",
    args: [[{ topicId }, { name: "x" }]],
    result: [{ kind: "ok", value: { name: "orders", topicId } }, failed],
  },
  { name: "createPartitions", args: ["orders", 12, true], result: undefined },
  {
    name: "describeConfigs",
    args: ["orders"],
    result: [{ key: "retention.ms", value: "5", isSet: true, defaultValue: "604800000", about: "How long." }],
  },
  {
    name: "alterConfigs",
    args: [{ topicName: "orders", set: new Map([["a", ""]]), unset: ["b"], validateOnly: false }],
    result: undefined,
  },
  {
    name: "describeSettings",
    args: [{ type: "broker", name: "2" }],
    result: [
      {
        key: "log.level",
        value: "warn",
        source: "cluster",
        layers: [
          { source: "cluster", value: "warn" },
          { source: "default", value: "info" },
        ],
        differing: [{ brokerId: 3, source: "broker", value: "debug" }],
        isPerBroker: true,
        about: "How much.",
      },
    ],
  },
  {
    name: "alterSettings",
    args: [{ resource: { type: "cluster", name: "" }, set: new Map([["a", ""]]), unset: ["b"], validateOnly: true }],
    result: undefined,
  },
  {
    name: "deleteRecords",
    args: [
      [
        { id, before: undefined },
        { id, before: offset(0) },
        { id, before: offset(2 ** 53 - 1) },
      ],
    ],
    result: [{ kind: "ok", value: offset(0) }, failed, { kind: "ok", value: offset(2 ** 53 - 1) }],
  },
  {
    name: "listOffsets",
    args: [
      [
        { id, position: { kind: "earliest" }, leaderEpoch: undefined },
        { id, position: { kind: "latest" }, leaderEpoch: 0 },
        { id, position: { kind: "timestamp", timestampMs: 1_700_000_000_000 }, leaderEpoch: 3 },
      ],
    ],
    result: [
      { kind: "ok", value: { offset: offset(0), timestampMs: undefined, leaderEpoch: 1 } },
      { kind: "ok", value: { offset: undefined, timestampMs: undefined, leaderEpoch: 0 } },
      { kind: "ok", value: { offset: offset(9), timestampMs: 1_700_000_000_001, leaderEpoch: 2 } },
    ],
  },
  { name: "initProducerId", args: [], result: { producerId: 4_000, producerEpoch: 1 } },
  {
    name: "describeHealth",
    args: [],
    result: {
      clusterId: "c-1",
      controllerId: undefined,
      controllers: [
        { id: 1, isUp: true },
        { id: 102, isUp: false },
      ],
      brokers: [
        { id: 0, address: "host:9092", epoch: 8_589_934_592, rack: "a", host: "", isFenced: true, isDraining: false },
      ],
      partitionCount: 300,
      leaderless: { count: 0, first: [] },
      underReplicated: { count: 120, first: [{ topicName: "orders", id }] },
      belowMinInSync: { count: 1, first: [{ topicName: "orders", id }] },
      findings: [
        { kind: "disk-full", severity: "problem", what: "full", next: "delete", brokerId: 0, resources: [] },
        {
          kind: "other",
          severity: "warning",
          what: "late",
          next: "wait",
          brokerId: 2,
          resources: ["topic", "group", "transactional-id"].map((type) => ({ type, name: `a ${type}` })),
        },
      ],
    },
  },
  {
    name: "describeReplicas",
    args: [2, [id, id]],
    result: [{ kind: "ok", value: { bytes: 2 ** 40, records: 3 } }, failed],
  },
  { name: "electLeaders", args: [[], "preferred"], result: [{ kind: "ok", value: { id, leader: 0 } }, failed] },
  { name: "electLeaders", args: [[id], "unclean"], result: [{ kind: "ok", value: { id, leader: 3 } }] },
  {
    name: "reassignPartitions",
    args: [
      [
        { id, replicas: [0, 2] },
        { id, replicas: [] },
      ],
    ],
    result: [{ kind: "ok", value: undefined }, failed],
  },
  {
    name: "describeTraffic",
    args: [2],
    result: { timeMs: 1_798_000_000_000, producedRecords: 3, producedBytes: 2 ** 40, fetchedBytes: 0 },
  },
  { name: "setDraining", args: [0, true], result: undefined },
  {
    name: "balanceCluster",
    args: [{ decommission: [4, 0], validateOnly: true, throttleBytesPerSecond: 0, allowsSharedDomains: false }],
    result: {
      planId: 2,
      moves: 3,
      bytes: 2 ** 40,
      leaderChanges: 5,
      brokers: [
        { brokerId: 4, before: { replicas: 6, leaders: 7, bytes: 8 }, after: { replicas: 0, leaders: 0, bytes: 0 } },
      ],
      changes: [{ topic: "orders", partition: 9, before: [4, 1], after: [2, 1], bytes: 10 }],
    },
  },
  { name: "describeBalance", args: [], result: { status: undefined, autoBalanceObstacle: "too few racks" } },
  {
    name: "alterBalance",
    args: [{ cancel: true, throttleBytesPerSecond: undefined }],
    result: {
      ...{ planId: 1, goal: "decommission", state: "cancelled", isAutomatic: true, leaving: [4], startedMs: 2 ** 41 },
      ...{ throttleBytesPerSecond: 2, movesDone: 3, movesRunning: 4, movesTotal: 8, bytesDone: 5, bytesTotal: 6 },
      ...{ obstacles: ["broker 3 is down"], stalledMs: 7 },
    },
  },
  { name: "setDemoted", args: [4, true], result: undefined },
  { name: "removeBroker", args: [4], result: undefined },
  {
    name: "checksumRecords",
    args: [0, { id, from: offset(0), below: offset(2 ** 53 - 1) }],
    result: { checksum: 4_294_967_295, nextOffset: offset(9), byteLength: 8_589_934_592 },
  },
];

test.for(operations)("$name round-trips its request and result", ({ name, args, result }) =>
  onStage(async (stage) => {
    let asked: readonly unknown[] = [];
    // The message, and so the API call, has names before ids. Results return in the caller's order.
    const isMixed = name === "describeTopics" || name === "deleteTopics";
    const inMessageOrder = <T>(items: readonly T[]) => {
      const references = args[0] as readonly object[];
      const names = items.filter((_, index) => "name" in references[index]!);
      return [...names, ...items.filter((_, index) => !("name" in references[index]!))];
    };
    const play = async (...given: unknown[]) => {
      asked = given.slice(0, -1);
      return isMixed ? inMessageOrder(result as readonly unknown[]) : result;
    };
    Object.assign(stage.api.admin, { [name]: play });
    const caller = callerOf(stage);
    const call = caller.admin[name as keyof GrpcCaller["admin"]] as (...args: unknown[]) => Promise<unknown>;
    expect(await stage.world.run(call(...args, never))).toEqual(result);
    expect(asked).toEqual(isMixed ? [inMessageOrder(args[0] as readonly unknown[])] : args);
  }),
);

test("a failed call rejects with the server's own code and the server's address", () =>
  onStage(async (stage) => {
    stage.api.admin.describeConfigs = () =>
      Promise.reject(new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", "no topic x"));
    const call = callerOf(stage).admin.describeConfigs("x", never);
    await expect(stage.world.run(call)).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
      message: `${stage.listener.address}: no topic x`,
    });
  }));

test("an unreachable server gives a retriable NETWORK_EXCEPTION, and works once it is up", () =>
  onStage(async (stage) => {
    const { world, server, client } = stage;
    const caller = callerOf(stage);
    stage.api.admin.initProducerId = async () => ({ producerId: 1, producerEpoch: 0 });
    await world.run(caller.admin.initProducerId(never));
    server.kill("process");
    await expect(world.run(caller.admin.initProducerId(never))).rejects.toMatchObject({
      code: "NETWORK_EXCEPTION",
      retriable: true,
    });
    const nobody = callerOf(stage, "client:1");
    await expect(world.run(nobody.admin.initProducerId(never))).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" });
    expect(client.alive).toBe(true);
  }));

test("a call rejects with REQUEST_TIMED_OUT on timeout, and with the signal's reason on abort", () =>
  onStage(async (stage) => {
    stage.api.admin.initProducerId = () => new Promise(() => {});
    const caller = callerOf(stage);
    const startMs = stage.world.nowMs;
    await expect(stage.world.run(caller.admin.initProducerId(never))).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
    });
    expect(stage.world.nowMs - startMs).toBeGreaterThanOrEqual(30_000);
    const controller = new AbortController();
    const call = caller.admin.initProducerId(controller.signal);
    stage.world.after(100, () => controller.abort(new Error("enough")));
    await expect(stage.world.run(call)).rejects.toThrow("enough");
    await expect(caller.admin.initProducerId(controller.signal)).rejects.toThrow("enough");
  }));

test("checkHealth reports the serving status", () =>
  onStage(async (stage) => {
    const caller = callerOf(stage);
    expect(await stage.world.run(caller.checkHealth("varve.v1.Data", never))).toBe(true);
    stage.health.set(false);
    expect(await stage.world.run(caller.checkHealth("", never))).toBe(false);
  }));
