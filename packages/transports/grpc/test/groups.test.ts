// The Groups service: values survive the wire, bad ones are rejected, and heartbeats share a stream.

import { once } from "node:events";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import type { GroupApi, GroupHeartbeatRequest, GroupHeartbeatResponse, MemberSettings } from "@varve/api";
import { ClusterError, type Offset } from "@varve/model";
import { groupMethods } from "@varve/proto";
import { sleep } from "@varve/runtime";
import { expect, test, vi } from "vitest";
import { decodeResults } from "../src/groups/heartbeat-codec.ts";
import {
  busyStreamsShare,
  type GrpcCaller,
  groupPartitionsMax,
  grpcCaller,
  heartbeatBytesInProcessMax,
  heartbeatsPerStreamMax,
} from "../src/index.ts";
import { protoDirectory } from "./contract.ts";
import { eventually, onRealStage } from "./real-stage.ts";
import { onStage, RecordedStream, type Stage, topicBytes, topicId } from "./rig.ts";

const { signal } = new AbortController();
const settings: MemberSettings = {
  topicNames: ["orders"],
  topicPattern: "",
  assignor: "range",
  instanceId: undefined,
  clientId: "worker",
  clientHost: "client",
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 90_000_000,
  disconnectTimeoutMs: 0,
};
const idle: GroupHeartbeatRequest = {
  groupId: "billing",
  memberId: "a",
  memberEpoch: 3,
  assignmentVersion: 2 ** 40,
  settings: undefined,
  owned: undefined,
  waitMs: 3_000,
  reason: undefined,
};
const unchanged: GroupHeartbeatResponse = { memberEpoch: 3, assignmentVersion: 2 ** 40, assignment: undefined };
const partitions = Array.from({ length: 10_000 }, (_, partition) => partition);
const assigned = [{ topicId, topicName: "orders", partitions, firstAddedPartition: 6 }];
const commit = { id: { topicId, partition: 0 }, offset: (2 ** 53 - 1) as Offset, leaderEpoch: 0, metadata: "é" };

type Held = PromiseWithResolvers<GroupHeartbeatResponse> & {
  readonly request: GroupHeartbeatRequest;
  readonly signal: AbortSignal;
};

/** A coordinator that holds every heartbeat until the test settles it. */
function holdingApi(held: Held[], methods: Partial<GroupApi>): GroupApi {
  const heartbeat: GroupApi["heartbeat"] = (request, lifetime) => {
    held.push({ request, signal: lifetime, ...Promise.withResolvers() });
    return held.at(-1)!.promise;
  };
  return { heartbeat, ...methods } as GroupApi;
}

interface GroupStage extends Stage {
  readonly caller: GrpcCaller;
  readonly held: readonly Held[];
  pass(ms?: number): Promise<void>;
}

function withGroups(play: (stage: GroupStage) => Promise<void>, methods: Partial<GroupApi> = {}): Promise<void> {
  const held: Held[] = [];
  const start = (stage: Stage) => {
    const { clock, network } = stage.client.ports;
    const caller = grpcCaller({ clock, network, address: stage.listener.address });
    return play({ ...stage, caller, held, pass: (ms = 1_000) => stage.world.run(sleep(clock, ms)) });
  };
  return onStage(start, { groups: holdingApi(held, methods) });
}

function heartbeatMessage(count: number): Uint8Array {
  return groupMethods.Heartbeat.request.encode({
    heartbeats: Array.from({ length: count }, (_, correlation) => ({ correlation })),
  });
}

const description = {
  groupId: "billing",
  state: "reconciling",
  groupEpoch: 4,
  assignor: "range",
  members: [{ memberId: "a", memberEpoch: -2, settings, assigned, revoking: [], target: assigned }],
  rebalances: [
    { groupEpoch: 4, timeMs: 1_777_636_800_000, cause: "member-left", detail: "b left", movedPartitions: 2 },
  ],
};

test.each<[keyof GroupApi, unknown[], unknown]>([
  ["findCoordinator", ["billing"], { nodeId: 0, address: "b:1" }],
  ["heartbeat", [idle], unchanged],
  ["heartbeat", [{ ...idle, settings, owned: [] }], { ...unchanged, assignment: [] }],
  [
    "heartbeat",
    [{ ...idle, memberEpoch: -2, owned: [{ topicId, partitions }], reason: "" }],
    { ...unchanged, assignment: assigned },
  ],
  [
    "commitOffsets",
    [{ groupId: "billing", offsets: partitions.map(() => commit) }],
    partitions.map(() => ({ kind: "ok" })),
  ],
  [
    "commitOffsets",
    [
      {
        groupId: "billing",
        member: { memberId: "", memberEpoch: 0 },
        offsets: [{ ...commit, leaderEpoch: undefined }],
      },
    ],
    [{ kind: "failed", failure: { code: "STALE_MEMBER_EPOCH", message: "moved" } }],
  ],
  ["fetchOffsets", ["billing", undefined], [{ ...commit, topicName: "orders", commitTimeMs: 1_777_636_800_000 }]],
  ["fetchOffsets", ["billing", []], []],
  [
    "exportGroup",
    ["billing"],
    {
      offsets: [],
      history: { topics: [{ topicId, topicName: "orders", firstAddedPartition: 2 }], topicPattern: "o.*" },
    },
  ],
  ["deleteOffsets", ["billing", [{ topicId, partitions }]], undefined],
  ["listGroups", [7, "a"], { groups: [{ groupId: "billing", state: "empty", memberCount: 0 }], more: true }],
  ["describeGroup", ["billing"], description],
  ["deleteGroup", ["billing"], undefined],
])("%s carries its request and response unchanged (%#)", async (method, args, result) => {
  const served = vi.fn(async () => result);
  const play = async ({ world, caller }: GroupStage) => {
    expect(await world.run(Reflect.apply(caller.groups[method], undefined, [...args, signal]))).toEqual(result);
  };
  await withGroups(play, { [method]: served });
  expect(served).toHaveBeenCalledExactlyOnceWith(...args, expect.any(AbortSignal));
});

test.each([
  ["offset is not", [{ ...commit, offset: -1 as Offset }]],
  ["partition must be", [{ ...commit, id: { topicId, partition: -1 } }]],
  ["the limit is 10000", [commit, ...partitions.map(() => commit)]],
])("a bad commit is rejected: %s", (message, offsets) =>
  withGroups(async ({ world, caller }) => {
    await expect(
      world.run(caller.groups.commitOffsets({ groupId: "billing", member: undefined, offsets }, signal)),
    ).rejects.toThrow(message);
  }),
);

test.each<[string, object]>([
  ["member_epoch", { memberEpoch: -3 }],
  ["wait_ms", { waitMs: -1 }],
  ["uniform or range", { settings: { ...settings, assignor: "sticky" } }],
  ["more than 100000 partitions", { owned: [{ topicId, partitions: new Array(groupPartitionsMax + 1).fill(0) }] }],
  ["the limit is 1048576", { reason: "x".repeat(1_048_576) }],
])("a bad heartbeat fails alone: %s", (message, fields) =>
  withGroups(async ({ world, caller, held, pass }) => {
    const good = caller.groups.heartbeat(idle, signal);
    await expect(world.run(caller.groups.heartbeat({ ...idle, ...fields }, signal))).rejects.toThrow(message);
    await pass();
    expect(held).toHaveLength(1);
    held[0]!.resolve(unchanged);
    expect(await world.run(good)).toEqual(unchanged);
  }),
);

test("10,000 heartbeats share one signal and get their own responses in any order", () =>
  withGroups(async ({ world, caller, held, pass }) => {
    const responses = partitions.map((memberEpoch) =>
      caller.groups.heartbeat({ ...idle, memberEpoch }, new AbortController().signal),
    );
    await pass();
    expect(new Set(held.map((call) => call.signal)).size).toBe(1);
    for (const { request, resolve } of held.toReversed()) resolve({ ...unchanged, memberEpoch: request.memberEpoch });
    expect((await world.run(Promise.all(responses))).map(({ memberEpoch }) => memberEpoch)).toEqual(partitions);
  }));

test("aborting a heartbeat keeps the stream; closing the connection aborts the server's signal", () =>
  withGroups(async ({ world, caller, held, pass }) => {
    const controller = new AbortController();
    const response = caller.groups.heartbeat(idle, controller.signal);
    await pass();
    controller.abort(new Error("superseded"));
    await expect(response).rejects.toThrow("superseded");
    held[0]!.resolve(unchanged);
    await pass();
    expect(held[0]!.signal.aborted).toBe(false);
    await world.run(caller.close());
    await pass();
    expect(held[0]!.signal.aborted).toBe(true);
  }));

test("an idle stream is closed, and the next heartbeat opens another", () =>
  withGroups(async ({ caller, held, pass }) => {
    for (const at of [0, 1]) {
      const response = caller.groups.heartbeat(idle, signal);
      await pass();
      expect(held[at]!.signal.aborted).toBe(false);
      held[at]!.resolve(unchanged);
      await pass(620_000);
      expect(await response).toEqual(unchanged);
      expect(held[at]!.signal.aborted).toBe(true);
    }
  }));

test("a failed heartbeat keeps its reason", () =>
  withGroups(async ({ caller, held, pass }) => {
    const response = caller.groups.heartbeat(idle, signal).catch((error: unknown) => error);
    await pass();
    const details = { reason: "holder-unconfirmed" } as const;
    held[0]!.reject(new ClusterError("UNRELEASED_INSTANCE_ID", "in use", { details }));
    await pass();
    expect(await response).toMatchObject({ code: "UNRELEASED_INSTANCE_ID", details });
  }));

test("draining does not wait for held heartbeats", () =>
  withGroups(async ({ world, caller, listener, pass }) => {
    const response = caller.groups.heartbeat(idle, signal).catch((error: unknown) => error);
    await pass();
    await world.run(listener.drain(60_000));
    expect(await world.run(response)).toMatchObject({
      retriable: true,
      message: expect.stringContaining("shutting down"),
    });
  }));

test("heartbeats beyond the stream's limit are throttled", () =>
  withGroups(async ({ connect, held, pass }) => {
    const stream = new RecordedStream(connect(), groupMethods.Heartbeat.path);
    for (let sent = 0; sent < heartbeatsPerStreamMax; sent += 512) stream.write(heartbeatMessage(512));
    stream.write(heartbeatMessage(2));
    await pass();
    expect(held.length).toBe(heartbeatsPerStreamMax);
    const throttled = { outcome: { failure: { code: "THROTTLING_QUOTA_EXCEEDED" } } };
    expect(stream.messages.map(decodeResults)).toMatchObject([[throttled, throttled]]);
  }));

test("streams with large heartbeats leave capacity for a quiet stream", () =>
  withGroups(async ({ connect, held, pass }) => {
    const heartbeat = { correlation: 1, reason: "x".repeat(1_000_000) };
    const large = groupMethods.Heartbeat.request.encode({ heartbeats: [heartbeat] });
    const busy = new RecordedStream(connect(), groupMethods.Heartbeat.path);
    for (let sent = 0; sent < 70; sent += 1) busy.write(large);
    for (let waits = 0; waits < 100 && busy.messages.length === 0; waits += 1) await pass();
    expect(held.length).toBe(Math.floor((heartbeatBytesInProcessMax * busyStreamsShare) / large.length));
    const heldBefore = held.length;
    new RecordedStream(connect(), groupMethods.Heartbeat.path).write(heartbeatMessage(10));
    await pass();
    expect(held.length).toBe(heldBefore + 10);
  }));

test.each([
  ["1,001 heartbeats", heartbeatMessage(1_001)],
  ["truncated bytes", heartbeatMessage(3).subarray(0, -1)],
])("a message of %s ends the stream", (_, message) =>
  withGroups(async ({ connect, held, pass }) => {
    const stream = new RecordedStream(connect(), groupMethods.Heartbeat.path);
    stream.write(message);
    await pass();
    expect([stream.status?.error, held]).toEqual(["INVALID_REQUEST", []]);
  }),
);

test("a client that reads no responses is paused and then disconnected", () =>
  withGroups(async ({ connect, held, pass }) => {
    const client = new RecordedStream(connect(), groupMethods.Heartbeat.path);
    client.stream.pause();
    client.write(heartbeatMessage(1_000));
    await pass();
    for (const { resolve } of held) resolve({ ...unchanged, assignment: assigned });
    await pass();
    for (let count = 0; count < 10; count += 1) client.write(heartbeatMessage(1));
    await pass(80_000);
    expect(held.length).toBeLessThanOrEqual(1_001);
    expect(held[0]!.signal.aborted).toBe(true);
  }));

test("a stock grpc-js client needs only groups.proto", async () => {
  const held: Held[] = [];
  const api = holdingApi(held, {
    describeGroup: () => Promise.reject(new ClusterError("GROUP_ID_NOT_FOUND", "no such group")),
  });
  const definition = loadSync("varve/v1/groups.proto", { includeDirs: [protoDirectory], longs: Number });
  const Groups = grpc.makeClientConstructor(definition["varve.v1.Groups"] as grpc.ServiceDefinition, "Groups");
  await onRealStage(async ({ listener }) => {
    const client = new Groups(listener.address, grpc.credentials.createInsecure());
    await expect(promisify(client.DescribeGroup!).call(client, { groupId: "x" })).rejects.toMatchObject({
      code: grpc.status.NOT_FOUND,
    });
    const stream: grpc.ClientDuplexStream<object, object> = client.Heartbeat!();
    stream.on("error", () => {});
    stream.write({
      heartbeats: [1, 2, 3].map((correlation) => ({ correlation, groupId: "billing", memberId: "a", settings })),
    });
    await eventually(() => held.length === 3, "the heartbeats arrive");
    expect(held[0]!.request).toEqual({
      ...idle,
      memberEpoch: 0,
      assignmentVersion: 0,
      waitMs: 0,
      settings: { ...settings, clientHost: "127.0.0.1" },
    });
    held[1]!.resolve({ ...unchanged, assignment: assigned });
    held[0]!.reject(new ClusterError("FENCED_MEMBER_EPOCH", "fenced"));
    const [{ results }] = await once(stream, "data");
    expect(results).toMatchObject([
      { correlation: 2, memberEpoch: 3, assignment: { topics: [{ topicId: Buffer.from(topicBytes), partitions }] } },
      { correlation: 1, error: { code: 110 } },
    ]);
    stream.cancel();
    await eventually(() => held[2]!.signal.aborted, "the server notices the disconnect");
    client.close();
  }, api);
});
