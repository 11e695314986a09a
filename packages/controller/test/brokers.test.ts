// How registration, fencing, draining and removal of brokers change partitions. Notation:
// images.ts.

import type { BrokerRegistration } from "@varve/api";
import { type MetadataImage, replay, replayAll } from "@varve/metadata";
import { expect, test } from "vitest";
import { deleteTopics } from "../src/decide/delete-topics.ts";
import { removeBroker } from "../src/decide/remove-broker.ts";
import { brokersMax } from "../src/limits.ts";
import { fenceBroker, heartbeat, registerBroker } from "./broker-decisions.ts";
import {
  clusterOf,
  incarnationOf,
  newTopic,
  partitionStates,
  registration,
  topicIdOf,
  uuidOf,
  withBroker,
  withPartition,
  withTopics,
} from "./images.ts";
import { rejection } from "./refusal.ts";

const noBroker = () => false;
const everybody = () => true;

/** Three brokers, and a partition led by each. */
const cluster = withTopics(clusterOf(1, 2, 3), 1, newTopic("orders", { partitionCount: 3 }));

/** All other brokers that are not fenced run. */
const register = (image: MetadataImage, request: BrokerRegistration) =>
  replayAll(image, registerBroker(image, request, ({ id, isFenced }) => id !== request.brokerId && !isFenced).records);
const fence = (image: MetadataImage, brokerId: number) =>
  replayAll(image, fenceBroker(image, brokerId, image.brokers.get(brokerId)!.epoch).records);

test("a restarted broker loses its leaderships and leaves the ISR", () => {
  const { records, response } = registerBroker(cluster, registration(2, uuidOf(7)), ({ id }) => id === 3);
  expect(response).toEqual({ epoch: 4 });
  const after = replayAll(cluster, records);
  expect(after.brokers.get(2)).toMatchObject({ epoch: 4, incarnation: uuidOf(7), isFenced: false, isDraining: false });
  expect([partitionStates(cluster), partitionStates(after)]).toEqual([
    [
      { replicas: [1, 2, 3], leader: 1, leaderEpoch: 0, isr: [1, 2, 3] },
      { replicas: [2, 3, 1], leader: 2, leaderEpoch: 0, isr: [1, 2, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 2, 3] },
    ],
    [
      { replicas: [1, 2, 3], leader: 1, leaderEpoch: 0, isr: [1, 3] },
      { replicas: [2, 3, 1], leader: 3, leaderEpoch: 1, isr: [1, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    ],
  ]);
});

test("a sole broker keeps leading, in a new epoch per registration", () => {
  const alone = withTopics(clusterOf(0), 1, newTopic("orders", { partitionCount: 2 }));
  const once = register(alone, registration(0, uuidOf(7), { startedClean: false }));
  const twice = register(once, registration(0, uuidOf(8)));
  expect([partitionStates(alone), partitionStates(once), partitionStates(twice)]).toEqual([
    [
      { replicas: [0], leader: 0, leaderEpoch: 0, isr: [0] },
      { replicas: [0], leader: 0, leaderEpoch: 0, isr: [0] },
    ],
    [
      { replicas: [0], leader: 0, leaderEpoch: 1, isr: [0] },
      { replicas: [0], leader: 0, leaderEpoch: 1, isr: [0] },
    ],
    [
      { replicas: [0], leader: 0, leaderEpoch: 2, isr: [0] },
      { replicas: [0], leader: 0, leaderEpoch: 2, isr: [0] },
    ],
  ]);
});

test("after a full outage, the first eligible replica to return leads", () => {
  const down = [1, 2, 3].reduce(fence, cluster);
  const back = (...ids: readonly number[]) =>
    partitionStates(
      ids.reduce((image, id) => register(image, registration(id, uuidOf(10 + id), { startedClean: false })), down),
    );
  expect([partitionStates(down), back(1), back(1, 3)]).toEqual([
    [
      { replicas: [1, 2, 3], leader: undefined, leaderEpoch: 3, isr: [], elr: [2, 3] },
      { replicas: [2, 3, 1], leader: undefined, leaderEpoch: 2, isr: [], elr: [2, 3] },
      { replicas: [3, 1, 2], leader: undefined, leaderEpoch: 1, isr: [], elr: [2, 3] },
    ],
    [
      { replicas: [1, 2, 3], leader: undefined, leaderEpoch: 3, isr: [], elr: [2, 3] },
      { replicas: [2, 3, 1], leader: undefined, leaderEpoch: 2, isr: [], elr: [2, 3] },
      { replicas: [3, 1, 2], leader: undefined, leaderEpoch: 1, isr: [], elr: [2, 3] },
    ],
    [
      { replicas: [1, 2, 3], leader: 3, leaderEpoch: 4, isr: [3], elr: [2] },
      { replicas: [2, 3, 1], leader: 3, leaderEpoch: 3, isr: [3], elr: [2] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 2, isr: [3], elr: [2] },
    ],
  ]);
});

test.each(["1", "2"])(
  "after a cluster-wide power loss the restarted brokers lead even if one never returns, with min.insync.replicas=%s",
  (min) => {
    const orders = newTopic("orders", { partitionCount: 3, config: new Map([["min.insync.replicas", min]]) });
    const before = withTopics(clusterOf(1, 2, 3), 1, orders);
    const back = (image: MetadataImage, id: number, running: readonly number[]) => {
      const again = registration(id, uuidOf(10 + id), { startedClean: false });
      return replayAll(image, registerBroker(image, again, (broker) => running.includes(broker.id)).records);
    };
    const first = back(before, 1, []);
    expect(partitionStates(first)).toEqual([
      { replicas: [1, 2, 3], leader: 1, leaderEpoch: 1, isr: [1, 2, 3] },
      { replicas: [2, 3, 1], leader: 2, leaderEpoch: 0, isr: [1, 2, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 2, 3] },
    ]);
    const second = back(first, 2, [1]);
    expect(partitionStates(second)).toEqual([
      { replicas: [1, 2, 3], leader: 1, leaderEpoch: 1, isr: [1, 3] },
      { replicas: [2, 3, 1], leader: 3, leaderEpoch: 1, isr: [1, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    ]);
    const elr = min === "1" ? undefined : [3];
    expect(partitionStates(fence(second, 3))).toEqual([
      { replicas: [1, 2, 3], leader: 1, leaderEpoch: 1, isr: [1], elr },
      { replicas: [2, 3, 1], leader: 1, leaderEpoch: 2, isr: [1], elr },
      { replicas: [3, 1, 2], leader: 1, leaderEpoch: 1, isr: [1], elr },
    ]);
  },
);

const replicated = withTopics(
  clusterOf(1, 2),
  1,
  newTopic("orders", { config: new Map([["durability", "replicated"]]) }),
);

test.each([
  ["after a clean stop", { startedClean: true }, { replicas: [1, 2], leader: 2, leaderEpoch: 1, isr: [2], elr: [1] }],
  [
    "after an unclean stop with durability=replicated",
    { startedClean: false },
    { replicas: [1, 2], leader: 2, leaderEpoch: 1, isr: [2] },
  ],
  ["on another data directory", { directoryId: uuidOf(77) }, { replicas: [1, 2], leader: 2, leaderEpoch: 1, isr: [2] }],
] as const)("registration %s decides whether the broker stays in the ELR", (_, rest, expected) => {
  expect(partitionStates(register(replicated, registration(1, uuidOf(7), rest)))).toEqual([expected]);
});

test("a replica with a lost log leaves the ISR and ELR and cannot lead, even if it is the last", () => {
  const lostPartitions = [0, 1].map((partition) => ({ topicId: topicIdOf(1), partition }));
  const again = registration(2, uuidOf(7), { lostPartitions });
  expect(partitionStates(register(cluster, again))).toEqual([
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 0, isr: [1, 3] },
    { replicas: [2, 3, 1], leader: 3, leaderEpoch: 1, isr: [1, 3] },
    { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 3] },
  ]);
  const last = [1, 3].reduce(fence, cluster);
  expect([partitionStates(last), partitionStates(register(last, again))]).toEqual([
    [
      { replicas: [1, 2, 3], leader: 2, leaderEpoch: 1, isr: [2], elr: [3] },
      { replicas: [2, 3, 1], leader: 2, leaderEpoch: 0, isr: [2], elr: [3] },
      { replicas: [3, 1, 2], leader: 2, leaderEpoch: 1, isr: [2], elr: [3] },
    ],
    [
      { replicas: [1, 2, 3], leader: undefined, leaderEpoch: 2, isr: [], elr: [3] },
      { replicas: [2, 3, 1], leader: undefined, leaderEpoch: 1, isr: [], elr: [3] },
      { replicas: [3, 1, 2], leader: 2, leaderEpoch: 2, isr: [2], elr: [3] },
    ],
  ]);
  const tooMany = {
    lostPartitions: Array.from({ length: 1001 }, (_, partition) => ({ topicId: topicIdOf(1), partition })),
  };
  expect(rejection(() => registerBroker(cluster, registration(2, uuidOf(7), tooMany), noBroker))).toEqual([
    "INVALID_REQUEST",
    expect.stringContaining("1001"),
  ]);
});

test("an unclean restart is judged by the durability during the previous incarnation", () => {
  const tightened = replay(replicated, {
    kind: "topic-config",
    topicId: topicIdOf(1),
    key: "durability",
    value: "fsync",
  });
  const unclean = (incarnation: number) => registration(1, uuidOf(incarnation), { startedClean: false });
  const once = register(tightened, unclean(7));
  expect(partitionStates(once)).toEqual([{ replicas: [1, 2], leader: 2, leaderEpoch: 1, isr: [2] }]);
  const inSync = withPartition(once, 0, { inSyncReplicas: [1, 2] });
  expect(partitionStates(register(inSync, unclean(8)))).toEqual([
    { replicas: [1, 2], leader: 2, leaderEpoch: 2, isr: [2], elr: [1] },
  ]);
});

test("with fsync durability an unclean shutdown loses nothing", () => {
  const two = withTopics(clusterOf(1, 2), 1, newTopic("orders"));
  expect(partitionStates(register(two, registration(1, uuidOf(7), { startedClean: false })))).toEqual([
    { replicas: [1, 2], leader: 2, leaderEpoch: 1, isr: [2], elr: [1] },
  ]);
});

test("if all complete replicas shut down uncleanly, the last one leads", () => {
  const down = [1, 2].reduce(fence, replicated);
  const unclean = (id: number) => registration(id, uuidOf(10 + id), { startedClean: false });
  const first = register(down, unclean(1));
  expect([partitionStates(down), partitionStates(first), partitionStates(register(first, unclean(2)))]).toEqual([
    [{ replicas: [1, 2], leader: undefined, leaderEpoch: 2, isr: [], elr: [1, 2] }],
    [{ replicas: [1, 2], leader: undefined, leaderEpoch: 2, isr: [], elr: [2] }],
    [{ replicas: [1, 2], leader: 2, leaderEpoch: 3, isr: [2] }],
  ]);
});

test("a partition whose only log is lost waits for an unclean election", () => {
  const alone = withTopics(clusterOf(1, 2), 1, newTopic("orders", { replicationFactor: 1 }));
  expect(partitionStates(register(alone, registration(1, uuidOf(7), { directoryId: uuidOf(77) })))).toEqual([
    { replicas: [1], leader: undefined, leaderEpoch: 1, isr: [] },
  ]);
});

test("an identical registration is idempotent, and a different one gets a new epoch", () => {
  const once = register(cluster, registration(1, uuidOf(7)));
  expect(registerBroker(once, registration(1, uuidOf(7)), everybody)).toEqual({ records: [], response: { epoch: 4 } });
  for (const rest of [
    { addresses: ["a:1"] },
    { clusterAddress: "a:2" },
    { rack: "b" },
    { host: "m" },
    { directoryId: uuidOf(5) },
  ]) {
    expect(registerBroker(once, registration(1, uuidOf(7), rest), everybody).response).toEqual({ epoch: 5 });
  }
});

test("a broker id can be taken over only after its process exits", () => {
  expect(rejection(() => registerBroker(cluster, registration(1, uuidOf(7)), everybody))).toEqual([
    "DUPLICATE_BROKER_REGISTRATION",
    `broker 1 is already running at 127.0.0.1:9001, incarnation ${incarnationOf(1)}; is a second process using node.id=1?`,
  ]);
  expect(registerBroker(cluster, registration(1, uuidOf(7)), noBroker).response).toEqual({ epoch: 4 });
  expect(registerBroker(cluster, registration(4, uuidOf(7)), everybody).response).toEqual({ epoch: 4 });
});

const good = registration(0, uuidOf(7));
test.each([
  ["a negative id", { ...good, brokerId: -1 }, "its id"],
  ["half an id", { ...good, brokerId: 0.5 }, "its id"],
  ["an id of 2^31", { ...good, brokerId: 2 ** 31 }, "its id"],
  ["no address", { ...good, addresses: [] }, "it has 0 addresses, not 1 to 8"],
  ["nine addresses", { ...good, addresses: Array(9).fill("a:1") }, "it has 9 addresses"],
  ["an empty address", { ...good, addresses: [""] }, "its address has 0 characters"],
  ["an address of 262 characters", { ...good, addresses: ["a".repeat(262)] }, "its address has 262 characters"],
  ["a cluster address of 262 characters", { ...good, clusterAddress: "a".repeat(262) }, "its cluster address has 262"],
  ["an address with a line break", { ...good, addresses: ["a:1\n"] }, 'its address must be host:port, not "a:1\\n"'],
  ["a cluster address without a port", { ...good, clusterAddress: "a" }, "its cluster address must be host:port"],
  ["a rack of 256 characters", { ...good, rack: "r".repeat(256) }, "its rack has 256"],
  ["a host of 256 characters", { ...good, host: "h".repeat(256) }, "its host has 256"],
  ["an incarnation that is no UUID", { ...good, incarnation: "seven" }, "its incarnation: a UUID has 22 characters"],
  ["a directory that is no UUID", { ...good, directoryId: "" }, "its directory: a UUID has 22 characters"],
] as const)("rejects a registration with %s", (_, request, words) => {
  expect(rejection(() => registerBroker(cluster, request, noBroker))).toEqual([
    "INVALID_REQUEST",
    expect.stringContaining(words),
  ]);
});

test("rejects a broker of another cluster, and one more than a cluster may have", () => {
  const [code, message] = rejection(() =>
    registerBroker(cluster, registration(1, uuidOf(7), { clusterId: uuidOf(9) }), noBroker),
  );
  expect([code, message]).toEqual(["INCONSISTENT_CLUSTER_ID", expect.stringContaining(uuidOf(9))]);
  const full = clusterOf(...Array(brokersMax).keys());
  expect(rejection(() => registerBroker(full, registration(brokersMax, uuidOf(7)), noBroker))[0]).toBe(
    "POLICY_VIOLATION",
  );
  expect(registerBroker(full, registration(1, uuidOf(7)), noBroker).response).toEqual({ epoch: brokersMax + 1 });
});

test("fencing removes a broker from all ISRs and does not affect a later registration", () => {
  const { records, response } = fenceBroker(cluster, 1, 1);
  expect(response).toBe(3);
  const after = replayAll(cluster, records);
  expect([partitionStates(after), after.brokers.get(1)?.isFenced]).toEqual([
    [
      { replicas: [1, 2, 3], leader: 2, leaderEpoch: 1, isr: [2, 3] },
      { replicas: [2, 3, 1], leader: 2, leaderEpoch: 0, isr: [2, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [2, 3] },
    ],
    true,
  ]);
  const none = { records: [], response: undefined };
  expect([fenceBroker(after, 1, 1), fenceBroker(cluster, 1, 9), fenceBroker(cluster, 4, 1)]).toEqual([
    none,
    none,
    none,
  ]);
});

const beat = { brokerId: 1, brokerEpoch: 1, isDraining: false, problem: undefined };

test("a heartbeat that changes nothing writes nothing, and says how many partitions the broker leads", () => {
  expect(heartbeat(cluster, beat, true)).toEqual({ records: [], response: { isFenced: false, leaderCount: 1 } });
});

test("a heartbeat unfences a broker, which then leads its leaderless partitions", () => {
  const two = withTopics(clusterOf(1, 2), 1, newTopic("orders", { partitionCount: 2, replicationFactor: 1 }));
  const fenced = fence(two, 1);
  expect(partitionStates(fenced)).toEqual([
    { replicas: [1], leader: undefined, leaderEpoch: 1, isr: [], elr: [1] },
    { replicas: [2], leader: 2, leaderEpoch: 0, isr: [2] },
  ]);
  const { records, response } = heartbeat(fenced, beat, true);
  expect([response, partitionStates(replayAll(fenced, records))]).toEqual([
    { isFenced: false, leaderCount: 1 },
    [
      { replicas: [1], leader: 1, leaderEpoch: 2, isr: [1] },
      { replicas: [2], leader: 2, leaderEpoch: 0, isr: [2] },
    ],
  ]);
  expect(heartbeat(fenced, beat, false)).toEqual({ records: [], response: { isFenced: true, leaderCount: 0 } });
});

test.each([
  ["wants to stop", { isDraining: true }],
  ["is unwell", { problem: "a sync takes 4 s" }],
])("a broker that %s hands over its leaderships where possible and stays in the ISR", (_, said) => {
  const { records, response } = heartbeat(cluster, { ...beat, ...said }, true);
  const drained = replayAll(cluster, records);
  expect([response, partitionStates(drained)]).toEqual([
    { isFenced: false, leaderCount: 0 },
    [
      { replicas: [1, 2, 3], leader: 2, leaderEpoch: 1, isr: [1, 2, 3] },
      { replicas: [2, 3, 1], leader: 2, leaderEpoch: 0, isr: [1, 2, 3] },
      { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 2, 3] },
    ],
  ]);
  expect(heartbeat(drained, { ...beat, ...said }, true).records).toEqual([]);
  expect(replayAll(drained, heartbeat(drained, beat, true).records).brokers.get(1)?.isDraining).toBe(false);
});

test("a heartbeat of an earlier registration, or of none, is rejected", () => {
  const next = register(cluster, registration(1, uuidOf(7)));
  expect(rejection(() => heartbeat(next, beat, true))).toEqual([
    "STALE_BROKER_EPOCH",
    "broker 1 is registered with epoch 4, not 1",
  ]);
  expect(rejection(() => heartbeat(cluster, { ...beat, brokerId: 9 }, true))[0]).toBe("BROKER_ID_NOT_REGISTERED");
});

test("a fenced broker without replicas is removed, along with its pending deletions", () => {
  expect(rejection(() => removeBroker(cluster, 1))).toEqual(["INVALID_REQUEST", "broker 1 is up; stop it first"]);
  const down = fence(cluster, 1);
  expect(rejection(() => removeBroker(down, 1))).toEqual([
    "INVALID_REQUEST",
    "broker 1 has replicas of 3 partitions, orders-0 among them; move them first",
  ]);
  const empty = replayAll(down, deleteTopics(down, [{ name: "orders" }]).records);
  const after = replayAll(empty, removeBroker(empty, 1).records);
  expect([[...after.brokers.keys()], after.removedTopics.get(topicIdOf(1))]).toEqual([
    [2, 3],
    [2, 3],
  ]);
  expect(rejection(() => removeBroker(after, 1))[0]).toBe("BROKER_ID_NOT_REGISTERED");
  expect(registerBroker(after, registration(1, uuidOf(7)), noBroker).response).toEqual({ epoch: 4 });
});

test("an adding replica also blocks its broker's removal", () => {
  const single = withTopics(clusterOf(1, 2), 1, newTopic("orders", { replicationFactor: 1 }));
  const moving = withPartition(single, 0, { replicas: [1, 2], targetReplicas: [2], addingReplicas: [2] });
  expect(rejection(() => removeBroker(withBroker(moving, 2, { isFenced: true }), 2))[1]).toContain("orders-0");
});
