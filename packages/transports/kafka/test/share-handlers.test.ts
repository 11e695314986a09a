// Share sessions, acknowledgements and heartbeats, in front of scripted queues.

import { errorName, errorTable } from "@varve/model";
import { openGatekeeper } from "@varve/security";
import { expect, test, vi } from "vitest";
import { kafkaLimits, schemas } from "../src/index.ts";
import { ShareSessions } from "../src/share-sessions.ts";
import { batchOf, failed, startRig, tick, topicId } from "./rig.ts";

const { ShareAcknowledge, ShareFetch, ShareGroupHeartbeat } = schemas;
const jobs = { ranges: [{ firstOffset: 0, lastOffset: 0, deliveryCount: 2 }], chunks: [batchOf()], lockMs: 30_000 };
const stoppedClock = { monotonicMs: () => 0 };
const codeOf = ({ errorCode }) => (errorCode === 0 ? "NONE" : errorName(errorCode));
const named = (...indexes) => [{ topicId, partitions: indexes.map((partitionIndex) => ({ partitionIndex })) }];
const acking = (...batches) => {
  const acknowledgementBatches = batches.map(([firstOffset, lastOffset, acknowledgeTypes]) => ({
    firstOffset,
    lastOffset,
    acknowledgeTypes,
  }));
  return [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
};

async function start() {
  const assignment = [{ topicId, partitions: [0] }];
  const queues = {
    acquire: vi.fn(({ partitions }) => partitions.map(() => ({ kind: "ok", value: jobs }))),
    acknowledge: vi.fn(({ acknowledgements }) => acknowledgements.map(() => ({ kind: "ok" }))),
    queueHeartbeat: vi.fn(() => ({ heartbeatIntervalMs: 5000, assignment })),
    releaseMember: vi.fn(),
  };
  const rig = await startRig({ endpoints: [{ address: "broker:9092", gatekeeper: openGatekeeper({ queues }) }] });
  function connect() {
    const socket = rig.connect();
    async function call(api, request) {
      socket.send(api, api.versions.max, {
        groupId: "mail",
        memberId: "m",
        maxRecords: 10,
        maxWaitMs: 500,
        ...request,
      });
      await tick(500);
      return socket.responses(api, api.versions.max)[0].response;
    }
    return { socket, call };
  }
  return { queues, assignment, connect, ...connect() };
}

test("a session remembers its partitions, and rejects requests that are out of order", async () => {
  const { call, queues } = await start();
  expect(codeOf(await call(ShareFetch, { shareSessionEpoch: 1 }))).toBe("SHARE_SESSION_NOT_FOUND");
  expect(codeOf(await call(ShareFetch, { topics: acking([0, 0, [1]]) }))).toBe("INVALID_REQUEST");
  expect(await call(ShareFetch, { topics: named(0) })).toMatchObject({
    acquisitionLockTimeoutMs: 30_000,
    responses: [{ topicId, partitions: [{ acquiredRecords: jobs.ranges, records: jobs.chunks }] }],
  });
  await call(ShareFetch, { shareSessionEpoch: 1, topics: named(1, 2) });
  await call(ShareFetch, { shareSessionEpoch: 2, forgottenTopicsData: [{ topicId, partitions: [1] }] });
  expect(queues.acquire.mock.calls.map(([{ partitions }]) => partitions.map(({ partition }) => partition))).toEqual([
    [0],
    [0, 1, 2],
    [0, 2],
  ]);
  for (const shareSessionEpoch of [0, 2, 4])
    expect(codeOf(await call(ShareAcknowledge, { shareSessionEpoch }))).toBe("INVALID_SHARE_SESSION_EPOCH");
  expect(codeOf(await call(ShareAcknowledge, { shareSessionEpoch: 3 }))).toBe("NONE");
});

test.each([ShareFetch, ShareAcknowledge])("$name closes the session after its acknowledgements", async (api) => {
  const { call, queues } = await start();
  await call(ShareFetch, { topics: named(0) });
  await call(api, { shareSessionEpoch: -1, topics: acking([0, 0, [1]]) });
  expect(queues.releaseMember).toHaveBeenCalledExactlyOnceWith("mail", "m");
  expect(queues.releaseMember).toHaveBeenCalledAfter(queues.acknowledge);
  expect(queues.acquire).toHaveBeenCalledOnce();
  expect(codeOf(await call(api, { shareSessionEpoch: 1 }))).toBe("SHARE_SESSION_NOT_FOUND");
});

test("a disconnect releases the member's jobs, unless it has a newer session", async () => {
  const { connect, queues } = await start();
  const connections = [connect(), connect()];
  for (const { call } of connections) await call(ShareFetch, { topics: named(0) });
  for (const [releases, { socket }] of connections.entries()) {
    socket.destroy();
    await tick();
    expect(queues.releaseMember).toHaveBeenCalledTimes(releases);
  }
});

test("acknowledgements become one range per run of a type, and a renewal acquires nothing", async () => {
  const { call, queues } = await start();
  await call(ShareFetch, { topics: named(0) });
  await call(ShareFetch, {
    shareSessionEpoch: 1,
    isRenewAck: true,
    topics: acking([0, 9, [1]], [10, 15, [2, 2, 0, 3, 4, 4]]),
  });
  const [{ acknowledgements }] = queues.acknowledge.mock.calls[0];
  expect(
    acknowledgements.map(({ action, firstOffset, lastOffset }) => `${action.kind} ${firstOffset}-${lastOffset}`),
  ).toEqual(["accept 0-9", "release 10-11", "reject 13-13", "renew 14-15"]);
  expect(queues.acquire).toHaveBeenCalledOnce();
});

test.each([
  ["overlapping batches", [0, 5, [1]], [5, 6, [1]]],
  ["a negative offset", [-1, 0, [1]]],
  ["a reversed range", [3, 2, [1]]],
  ["an offset above 2^53", [0, 2 ** 60, [1]]],
  ["too few types", [0, 2, [1, 1]]],
  ["an unknown type", [0, 0, [5]]],
  ["a renewal without isRenewAck", [0, 0, [4]]],
])("an acknowledgement with %s changes nothing", async (_, ...batches) => {
  const { call, queues } = await start();
  await call(ShareFetch, {});
  const { responses } = await call(ShareAcknowledge, { shareSessionEpoch: 1, topics: acking(...batches) });
  expect(codeOf(responses[0].partitions[0])).toBe("INVALID_REQUEST");
  expect(queues.acknowledge).not.toHaveBeenCalled();
});

test("no failed acknowledgement gets an error after which the Java client resends it", async () => {
  const { call, queues } = await start();
  await call(ShareFetch, {});
  const retriable = Object.keys(errorTable).filter((code) => errorTable[code].retriable);
  const codes = new Set();
  for (const [at, code] of retriable.entries()) {
    queues.acknowledge.mockReturnValue(failed(code));
    const { responses } = await call(ShareAcknowledge, { shareSessionEpoch: at + 1, topics: acking([0, 0, [1]]) });
    codes.add(codeOf(responses[0].partitions[0]));
  }
  expect([...codes]).toEqual(["NOT_LEADER_OR_FOLLOWER"]);
});

test("a fetch reports its own error apart from its acknowledgements', and names no leader", async () => {
  const { call, queues } = await start();
  await call(ShareFetch, {});
  queues.acquire.mockReturnValue(failed("COORDINATOR_NOT_AVAILABLE"));
  queues.acknowledge.mockReturnValue(failed("INVALID_RECORD_STATE"));
  const [partition] = (await call(ShareFetch, { shareSessionEpoch: 1, topics: acking([0, 0, [1]]) })).responses[0]
    .partitions;
  expect([codeOf(partition), errorName(partition.acknowledgeErrorCode)]).toEqual([
    "NOT_LEADER_OR_FOLLOWER",
    "INVALID_RECORD_STATE",
  ]);
  expect(partition.currentLeader).toEqual({ leaderId: -1, leaderEpoch: -1 });
});

test("the member epoch rises with each assignment, and continues on another connection", async () => {
  const { call, connect, assignment, queues } = await start();
  const subscribedTopicNames = ["orders"];
  const assigned = { topicPartitions: assignment };
  expect(await call(ShareGroupHeartbeat, { subscribedTopicNames })).toMatchObject({
    memberEpoch: 1,
    assignment: assigned,
  });
  expect(await call(ShareGroupHeartbeat, { memberEpoch: 1 })).toMatchObject({ memberEpoch: 1, assignment: null });
  assignment[0].partitions.push(1);
  expect(await call(ShareGroupHeartbeat, { memberEpoch: 1 })).toMatchObject({ memberEpoch: 2, assignment: assigned });
  expect(queues.queueHeartbeat.mock.lastCall[0].topicNames).toEqual(subscribedTopicNames);

  const other = connect();
  expect(codeOf(await other.call(ShareGroupHeartbeat, { memberEpoch: 2 }))).toBe("UNKNOWN_MEMBER_ID");
  expect(await other.call(ShareGroupHeartbeat, { memberEpoch: 2, subscribedTopicNames })).toMatchObject({
    memberEpoch: 3,
  });
  expect(await other.call(ShareGroupHeartbeat, { memberEpoch: -1 })).toMatchObject({ errorCode: 0, memberEpoch: -1 });
  expect(queues.queueHeartbeat.mock.lastCall[0].isLeaving).toBe(true);
});

test("a heartbeat with an oversized subscription is rejected", async () => {
  const { call } = await start();
  const subscribedTopicNames = Array(300).fill("t".repeat(249));
  expect(codeOf(await call(ShareGroupHeartbeat, { subscribedTopicNames }))).toBe("INVALID_REQUEST");
});

const memberOf = (memberId, user = "alice") => ({ groupId: "mail", memberId: String(memberId), user });
const newConnection = () => new AbortController().signal;

test("another user can neither use nor replace a session", () => {
  const sessions = new ShareSessions(stoppedClock);
  const session = sessions.open(memberOf("m"), newConnection(), () => {});
  expect(() => sessions.resume(memberOf("m", "bob"), -1)).toThrow("no share session");
  expect(() => sessions.open(memberOf("m", "bob"), newConnection(), () => {})).toThrow("another user");
  expect(sessions.resume(memberOf("m"), 1)).toBe(session);
});

test("sessions and their partitions are bounded, and a closed connection frees them", () => {
  const { shareSessionsMax, connectionShareSessionsMax, shareSessionPartitionsMax } = kafkaLimits;
  const sessions = new ShareSessions(stoppedClock);
  const open = (id, connection = newConnection()) => sessions.open(memberOf(id), connection, () => {});
  const partitions = (length) => Array.from({ length }, (_, partition) => ({ topicId, partition }));
  const first = new AbortController();
  for (let id = 0; id < connectionShareSessionsMax; id += 1) open(id, first.signal);
  expect(() => open("more", first.signal)).toThrow("on one connection");
  for (let id = connectionShareSessionsMax; id < shareSessionsMax; id += 1) open(id);
  expect(() => open("more")).toThrow("on one broker");

  sessions.changePartitions(open(0, first.signal), partitions(1), []);
  expect(() => sessions.changePartitions(open(100), partitions(shareSessionPartitionsMax), [])).toThrow("partitions");
  expect(() => sessions.resume(memberOf(100), 1)).toThrow("no share session");
  open(100);
  first.abort();
  const session = open("more");
  sessions.changePartitions(session, partitions(1), []);
  expect(session.partitions.size).toBe(1);
});

test("a full broker evicts a session of the user with the most, or an idle one, and releases no jobs", () => {
  let nowMs = 0;
  const sessions = new ShareSessions({ monotonicMs: () => nowMs });
  const releaseJobs = vi.fn();
  const open = (id, user?) => sessions.open(memberOf(id, user), newConnection(), releaseJobs);
  for (let id = 0; id < kafkaLimits.shareSessionsMax; id += 1) open(id).lockMs = id === 2 ? 600_000 : 0;
  nowMs += 1;
  sessions.resume(memberOf(0), 1);
  open("other", "bob");
  expect(() => sessions.resume(memberOf(1), 1)).toThrow("no share session");
  expect(() => open("more")).toThrow("on one broker");

  nowMs += kafkaLimits.shareSessionIdleMs;
  open("more");
  expect(() => sessions.resume(memberOf(3), 1)).toThrow("no share session");
  expect(sessions.resume(memberOf(2), 1).lockMs).toBe(600_000);
  expect(releaseJobs).not.toHaveBeenCalled();
});

test("a session that holds all partitions makes way for a smaller one", () => {
  const sessions = new ShareSessions(stoppedClock);
  const [large, small] = ["large", "small"].map((id) => sessions.open(memberOf(id), newConnection(), () => {}));
  const partitions = Array.from({ length: kafkaLimits.shareSessionPartitionsMax }, (_, partition) => ({
    topicId,
    partition,
  }));
  sessions.changePartitions(large, partitions, []);
  sessions.changePartitions(small, partitions.slice(0, 1), []);
  expect(sessions.resume(memberOf("small"), 1).partitions.size).toBe(1);
  expect(() => sessions.resume(memberOf("large"), 1)).toThrow("no share session");
});
