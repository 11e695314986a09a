// The calls of transactions and queues, from clients and between brokers: round trips and validation.

import { ClusterError } from "@varve/model";
import { openGatekeeper } from "@varve/security";
import { expect, test } from "vitest";
import { grpcCaller } from "../src/index.ts";
import { onStage, topicId } from "./rig.ts";
import { inPeersWorld } from "./simulated-peers.ts";

const { signal } = new AbortController();
const ok = (value?: unknown) => ({ kind: "ok", value });
const failed = { kind: "failed", failure: { code: "NOT_LEADER_OR_FOLLOWER", message: "moved" } };
const id = { topicId, partition: 3 };
const identity = { producerId: 0x15_a000_0000_0107, producerEpoch: 4 };
const producer = { transactionalId: "pay", ...identity };
const summary = {
  transactionalId: "pay",
  producerId: identity.producerId,
  state: "Ongoing",
  startTimeMs: 1_800_000_000_000,
};
const stamp = { coordinatorEpoch: 2, transactionNumber: 2 ** 40 };
const config = new Map([["share.order", "key"]]);
const problems = [{ kind: "failing-jobs", what: "3 jobs failed", next: "see the last error" }];
const counts = { depth: 5, locked: 1, delayed: 2, heldBack: 3, deadLettered: 4, dropped: 6, removed: 7 };
const endings = { accepted: 9, cancelled: 8, purged: 7, expired: 6, deduplicated: 5, filtered: 4, failedDeliveries: 3 };
const status = {
  startOffset: 2 ** 40,
  ...counts,
  ...endings,
  oldestAgeMs: 900,
  removedAtMs: 70,
  idleMs: 80,
  problems,
  lastError: "boom",
};
const member = { memberId: "m", clientId: "mailer", clientHost: "10.0.0.1", topicNames: ["mail"] };
const range = { firstOffset: 7, lastOffset: 9 };
const blocks = [
  { index: 2 ** 40, bytes: Uint8Array.of(1, 2) },
  { index: 0, bytes: new Uint8Array(0) },
];
const acquire = {
  groupId: "g",
  memberId: "m",
  partitions: [id],
  from: "latest",
  maxRecords: 5,
  maxBytes: 900,
  maxWaitMs: 50,
};
const acknowledge = (...actions: readonly object[]) => ({
  groupId: "g",
  memberId: "m",
  acknowledgements: actions.map((action, at) => ({ id, ...range, action, deliveryCount: at === 0 ? undefined : at })),
});
const commit = { groupId: "g", member: { memberId: "m", memberEpoch: 2 }, offsets: [{ id, offset: 5, metadata: "" }] };

/** Service, method, arguments and result. */
type Row = readonly ["transactions" | "queues" | "jobs", string, readonly unknown[], unknown];

const position = { id, offset: 2 ** 40, topicName: "mail" };
const lookup = { groupId: "g", jobId: "a", position, timestamp: 2 ** 41 };
const report = { progress: Uint8Array.of(0x31), result: { format: "bytes", bytes: Uint8Array.of(0, 255) } };
const queued = { deliveryCount: 2, dueTimeMs: 3, expiryTimeMs: 4, priority: -5 };
const description = {
  state: "accepted",
  position,
  ...queued,
  ...report,
  progressTimeMs: 6,
  endTimeMs: 7,
  cause: "boom",
  keepsResult: true,
  original: { ...position, offset: 1 },
};
const claim = { offset: 1, high: -2, middle: 3, low: 4, timestamp: -1 };
const change = { offset: 1, ending: "dropped", deliveryCount: 2, cause: "boom", ...report };

const forwardedRows: readonly Row[] = [
  ["queues", "describeQueueConfig", ["g"], config],
  [
    "queues",
    "alterQueueConfig",
    [{ groupId: "g", ifOwner: "q1", set: config, unset: ["a"], validateOnly: true }],
    undefined,
  ],
  [
    "queues",
    "describeQueue",
    ["g"],
    {
      groupId: "g",
      config,
      members: [member],
      partitions: [ok(status), failed].map((each) => ({ id, topicName: "mail", status: each })),
      deletedTopics: ["old-mail"],
      keepsDeletedTopics: true,
    },
  ],
  ["queues", "deleteQueue", ["g", undefined, undefined], undefined],
  ["queues", "deleteQueue", ["g", [], ""], undefined],
  ["queues", "deleteQueue", ["g", [topicId], "q1"], undefined],
  ["queues", "resetQueue", ["g", id, "latest", "q1"], 12],
  ["queues", "resetQueue", ["g", id, 0, undefined], 0],
];

const clientRows: readonly Row[] = [
  ["jobs", "describeJob", [lookup], description],
  [
    "jobs",
    "awaitJobs",
    [
      {
        groupId: "g",
        jobs: [0, undefined].map((seenProgressMs) => ({ position, jobId: "a", seenProgressMs })),
        maxWaitMs: 9,
      },
    ],
    { coordinatorId: 2, updates: [{ index: 1, job: description }], isUnstarted: true },
  ],
  ["queues", "acknowledge", [acknowledge({ kind: "accept", ...report })], [ok()]],
  ["transactions", "findTransactionCoordinator", ["pay"], { nodeId: 2, address: "b:1" }],
  ["transactions", "initTransactions", [{ transactionalId: "pay", timeoutMs: 900, current: undefined }], identity],
  ["transactions", "initTransactions", [{ transactionalId: "pay", timeoutMs: 900, current: identity }], identity],
  ["transactions", "commitOffsetsInTransaction", [producer, commit], [failed]],
  ["transactions", "endTransaction", [{ ...producer, outcome: "abort", protocol: 2 }], identity],
  [
    "transactions",
    "listTransactions",
    [3, "a"],
    { transactions: [summary, { ...summary, startTimeMs: undefined }], more: true },
  ],
  [
    "transactions",
    "describeTransaction",
    ["pay"],
    { ...summary, ...identity, timeoutMs: 900, partitions: [{ ...id, topicName: "t" }] },
  ],
  ["transactions", "abortTransaction", ["pay"], true],
  [
    "queues",
    "acknowledge",
    [
      acknowledge(
        { kind: "accept" },
        { kind: "release", delayMs: undefined, cause: "" },
        { kind: "release", delayMs: 0, cause: "später" },
        { kind: "reject", cause: "bad" },
        { kind: "renew" },
        { kind: "renew", lockMs: 0 },
        { kind: "return" },
        { kind: "return", isUnstarted: true },
      ),
    ],
    [ok(), failed, ok(), ok(), ok(), ok(), ok(), ok()],
  ],
  [
    "queues",
    "peekQueue",
    ["g", id, 4, 10],
    [{ offset: 4, state: "delayed", deliveryCount: 1, dueTimeMs: 1_800_000_000_000, priority: 0 }],
  ],
  [
    "queues",
    "listJobs",
    [{ groupId: "g", id, fromOffset: 4, limit: 10, states: ["ready", "dead"] }],
    { jobs: [{ offset: 4, state: "ready", deliveryCount: 0, priority: -3, expiryTimeMs: 2 ** 41 }], nextOffset: 9 },
  ],
  ["queues", "changeJobs", [{ groupId: "g", id, offsets: [0, 2 ** 40], action: "abort" }], ["changed", "unread"]],
  [
    "queues",
    "purgeJobs",
    [{ groupId: "g", id, states: ["ready"], beforeOffset: 7 }],
    { purged: 3, beforeOffset: 7, more: true },
  ],
  ["queues", "startQueue", ["g", id, "latest", "q1"], undefined],
  ["queues", "awaitRevocation", [{ groupId: "g", memberId: "m", maxWaitMs: 5_000 }], true],
  ["queues", "prepareJobTopic", ["mail", 2 ** 34], { featureLevel: 5, retentionMs: 0, delayMsMax: 9 }],
  ["queues", "listQueues", ["a"], { queues: [{ groupId: "g", memberCount: 2, deadLetterTopic: "" }], more: true }],
  ...forwardedRows,
];

const peerRows: readonly Row[] = [
  [
    "transactions",
    "verifyTransactions",
    [[1, 2].map((protocol) => ({ ...producer, protocol, partitions: [id] }))],
    [ok(stamp), failed],
  ],
  [
    "transactions",
    "writeMarkers",
    [[{ id, leaderEpoch: 6, outcome: "commit", bumpsEpoch: true, topicIds: [topicId], ...identity, ...stamp }]],
    [ok()],
  ],
  [
    "transactions",
    "checkTransactions",
    [Array(3).fill({ id, aborts: true, ...identity })],
    [ok(true), ok(false), failed],
  ],
  [
    "queues",
    "loadQueueState",
    [{ groupId: "g", id, leaderEpoch: 6, create: true, resume: { stateEpoch: 2 ** 40, afterIndex: 3 } }],
    { stateEpoch: 2 ** 40, config, isAddedPartition: true, blocks, more: true },
  ],
  ["queues", "writeQueueState", [[{ groupId: "g", id, stateEpoch: 2 ** 40, blocks }]], [ok({ config, fill: 0.5 })]],
  [
    "queues",
    "writeQueueState",
    [[{ groupId: "g", id, stateEpoch: 1, blocks, changes: [change] }]],
    [ok({ config, fill: 0 })],
  ],
  [
    "queues",
    "claimJobs",
    [
      {
        groupId: "g",
        id,
        stateEpoch: 5,
        claims: [{ ...claim, keepsResult: true, isRedriven: false, isUndeliverable: true }],
      },
    ],
    [1, 2 ** 40],
  ],
  ["queues", "describeJob", [lookup], description],
  [
    "queues",
    "inspectJobs",
    [{ groupId: "g", partitions: [0, undefined].map((offset) => ({ id, offset })), jobId: "a" }],
    [ok({ job: { offset: 1, state: "delayed", ...queued }, isRead: true }), failed],
  ],
  ["queues", "takeQueuePermits", ["g", 7, { jobs: 2, atMs: 2 ** 41 }], { granted: 3, waitMs: 900, atMs: 2 ** 42 }],
  ["queues", "listShardQueues", [3, "a"], { queues: [{ groupId: "g", memberCount: 0 }], more: false }],
  ["queues", "letterOwners", [3, id, true], [{ groupId: "g.redrive", startOffset: 2 ** 40 }]],
  ["queues", "queueStatus", ["g", [id, id]], [ok(status), failed]],
  [
    "queues",
    "heldKeys",
    [{ groupId: "g", id, endOffset: 2 ** 40, keyHashes: Array(20_000).fill(-5) }],
    { isFinished: false, allFreeMs: 7, freeMs: Array(20_000).fill(600_000) },
  ],
  ["queues", "releaseReservation", ["g", id, 3, 2 ** 40], undefined],
  [
    "queues",
    "storeDeadLetters",
    [{ id, batch: Uint8Array.of(1, 2), searchFrom: 7 }],
    { jobOffsets: [0, 2 ** 40], searchedTo: 9 },
  ],
  [
    "queues",
    "queueHeartbeat",
    [{ groupId: "g", ...member, isLeaving: true }],
    { heartbeatIntervalMs: 5_000, assignment: [{ topicId, partitions: [0, 1] }], problems, missingTopic: "mail.dead" },
  ],
  ...forwardedRows,
];

/** Records the arguments of each call, without the signal. */
function recording(method: string, respond: (...args: never[]) => unknown) {
  const calls: unknown[][] = [];
  const record = async (...args: never[]) => {
    calls.push(args.slice(0, -1));
    return respond(...args);
  };
  return { calls, api: { [method]: record } };
}

/** Calls through a listener. Resolves to the result or the error, and what reached the API. */
async function asClient(
  service: Row[0],
  method: string,
  args: readonly unknown[],
  respond: (...args: never[]) => unknown,
) {
  const { api, calls } = recording(method, respond);
  let result: unknown;
  await onStage(
    async ({ world, client, listener }) => {
      const caller = grpcCaller({ ...client.ports, address: listener.address });
      result = await world.run(caller[service][method](...args, signal).catch((error: unknown) => error));
    },
    { gatekeeper: (services) => openGatekeeper({ ...services, [service === "jobs" ? "queues" : service]: api }) },
  );
  return { result, calls };
}

async function asPeer(
  service: Row[0],
  method: string,
  args: readonly unknown[],
  respond: (...args: never[]) => unknown,
) {
  const { api, calls } = recording(method, respond);
  let result: unknown;
  await inPeersWorld(async ({ world, node, peer }) => {
    Object.assign(node[service], api);
    result = await world.run(peer.node[service][method](...args, signal).catch((error: unknown) => error));
  });
  return { result, calls };
}

test.each(clientRows)("a client's %s.%s arrives and returns unchanged", async (service, method, args, result) => {
  expect(await asClient(service, method, args, () => result)).toEqual({ result, calls: [args] });
});

test.each(peerRows)("a broker's %s.%s arrives and returns unchanged", async (service, method, args, result) => {
  expect(await asPeer(service, method, args, () => result)).toEqual({ result, calls: [args] });
});

test.each([
  ["transactions", "describeTransaction", [""], /1 to 255 characters/],
  ["transactions", "endTransaction", [{ ...producer, outcome: "", protocol: 2 }], /commit or abort/],
  ["transactions", "endTransaction", [{ ...producer, outcome: "commit", protocol: 0 }], /1 or 2/],
  [
    "transactions",
    "endTransaction",
    [{ ...producer, producerEpoch: 40_000, outcome: "commit", protocol: 2 }],
    /producer_epoch/,
  ],
  ["queues", "acquire", [{ ...acquire, partitions: [id, id] }], /named twice/],
  ["queues", "acquire", [{ ...acquire, partitions: [] }], /empty/],
  ["queues", "acquire", [{ ...acquire, partitions: Array(1_001).fill(id) }], /limit is 1000/],
  ["queues", "acquire", [{ ...acquire, maxRecords: 0 }], /max_records/],
  ["queues", "acknowledge", [acknowledge({ kind: "unknown" })], /not a job action/],
  ["queues", "acknowledge", [acknowledge({ kind: "release", delayMs: -1, cause: "" })], /delay_ms/],
  [
    "queues",
    "acknowledge",
    [{ ...acknowledge(), acknowledgements: [{ id, ...range, lastOffset: 6, action: { kind: "accept" } }] }],
    /below/,
  ],
  [
    "queues",
    "acknowledge",
    [acknowledge({ kind: "accept", result: { ...report.result, format: "xml" } })],
    /format of a result/,
  ],
  ["queues", "resetQueue", ["g", id, -1, undefined], /offset/],
] as const)("a bad %s.%s never reaches the broker (%#)", async (service, method, args, message) => {
  expect(await asClient(service, method, args, () => {})).toMatchObject({
    result: { code: "INVALID_REQUEST", message: expect.stringMatching(message) },
    calls: [],
  });
});

test("a member's host is that of its connection", async () => {
  const response = { heartbeatIntervalMs: 1, assignment: [] };
  const { calls } = await asClient(
    "queues",
    "queueHeartbeat",
    [{ groupId: "g", ...member, isLeaving: false }],
    () => response,
  );
  expect(calls).toMatchObject([[{ memberId: "m", clientHost: "client" }]]);
});

test("acknowledgements with long causes are shortened, and split into requests that fit", async () => {
  const request = acknowledge(...Array(1_000).fill({ kind: "reject", cause: `${"€".repeat(999)}😀` }));
  const { result, calls } = await asClient("queues", "acknowledge", [request], (sent: typeof request) =>
    sent.acknowledgements.map(() => ok()),
  );
  expect([(result as unknown[]).length, calls.length]).toEqual([1_000, 4]);
  expect(calls[0]![0].acknowledgements[0].action.cause).toBe(`${"€".repeat(999)}\uFFFD`);
});

test("a response with too few results is an error", async () => {
  expect((await asClient("queues", "acquire", [acquire], () => [])).result).toMatchObject({ code: "INVALID_REQUEST" });
  expect((await asPeer("queues", "queueStatus", ["g", [id]], () => [])).result).toMatchObject({
    code: "INVALID_REQUEST",
  });
});

test("brokers split long batches, and accept a dead letter of the largest size", async () => {
  const open = Array(2_500).fill({ id, ...identity });
  const checked = await asPeer("transactions", "checkTransactions", [open], (chunk: unknown[]) =>
    chunk.map(() => ok(true)),
  );
  expect([(checked.result as unknown[]).length, checked.calls.length]).toEqual([2_500, 3]);
  const tooLarge = () => Promise.reject(new ClusterError("MESSAGE_TOO_LARGE", "reached the API"));
  expect(
    (await asPeer("queues", "storeDeadLetters", [{ id, batch: new Uint8Array(12_582_912), searchFrom: 0 }], tooLarge))
      .result,
  ).toMatchObject({
    message: expect.stringContaining("reached the API"),
  });
});
