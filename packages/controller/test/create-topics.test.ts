// Topic creation: records, errors and per-topic outcomes.

import { readFileSync } from "node:fs";
import type { NewTopic } from "@varve/api";
import { encodeRecords, replayAll, SortedMap, snapshotRecords } from "@varve/metadata";
import { expect, test } from "vitest";
import { createTopics, noTopicId } from "../src/decide/create-topics.ts";
import { removeBroker } from "../src/decide/remove-broker.ts";
import {
  partitionsMax,
  removedTopicsMax,
  replicasMax,
  requestPartitionsMax,
  requestReplicasMax,
  requestTopicsMax,
  topicPartitionsMax,
  topicsMax,
} from "../src/limits.ts";
import { fenceBroker } from "./broker-decisions.ts";
import {
  clusterOf,
  newTopic,
  onePartition,
  partitionStates,
  topicIdOf,
  topicIds,
  withBroker,
  withTopics,
} from "./images.ts";

const alone = clusterOf(0);

function create(image: typeof alone, topics: readonly NewTopic[], validateOnly = false) {
  return createTopics(image, { topics, validateOnly, topicIds: topicIds(100, topics.length), defaults: onePartition });
}

/** The only outcome, when it is a failure, as code and message. */
function rejection(image: typeof alone, topic: NewTopic) {
  const [outcome] = create(image, [topic]).response;
  return outcome?.kind === "failed" ? [outcome.failure.code, outcome.failure.message] : outcome?.kind;
}

test("a topic is written with its configuration and its partitions, led by their first replicas from epoch 0 on", () => {
  const topic = newTopic("orders", { partitionCount: 2, config: new Map([["retention.ms", "1d"]]) });
  expect(create(alone, [topic])).toEqual({
    records: [
      { kind: "topic", topicId: topicIdOf(100), name: "orders" },
      { kind: "topic-config", topicId: topicIdOf(100), key: "retention.ms", value: "86400000" },
      ...[0, 1].map((partition) => ({
        kind: "partition",
        topicId: topicIdOf(100),
        partition,
        replicas: [0],
        inSyncReplicas: [0],
        eligibleReplicas: [],
        targetReplicas: [],
        leader: 0,
        leaderEpoch: 0,
        partitionEpoch: 0,
      })),
    ],
    response: [
      { kind: "ok", value: { name: "orders", topicId: topicIdOf(100), partitionCount: 2, replicationFactor: 1 } },
    ],
  });
});

test("omitted values use the defaults, with the replication factor capped at the broker count", () => {
  const defaults = { partitionCount: 6, replicationFactor: 3 };
  const factor = (image: typeof alone) => {
    const { response } = createTopics(image, {
      topics: [newTopic("a")],
      validateOnly: false,
      topicIds: [topicIdOf(1)],
      defaults,
    });
    return response[0]?.kind === "ok"
      ? [response[0].value.partitionCount, response[0].value.replicationFactor]
      : response[0];
  };
  expect([factor(alone), factor(clusterOf(1, 2)), factor(clusterOf(1, 2, 3, 4))]).toEqual([
    [6, 1],
    [6, 2],
    [6, 3],
  ]);
});

test("each topic has its own outcome, in the order of the request", () => {
  const image = withTopics(alone, 1, newTopic("here"));
  const { records, response } = create(image, [newTopic("a"), newTopic("here"), newTopic(".."), newTopic("b")]);
  expect(response.map((outcome) => (outcome.kind === "ok" ? outcome.value.name : outcome.failure.code))).toEqual([
    "a",
    "TOPIC_ALREADY_EXISTS",
    "INVALID_TOPIC_EXCEPTION",
    "b",
  ]);
  expect(records.flatMap((record) => (record.kind === "topic" ? [record.name] : []))).toEqual(["a", "b"]);
});

test("every occurrence of a duplicate name is rejected", () => {
  const { records, response } = create(alone, [newTopic("a"), newTopic("b"), newTopic("a")]);
  expect(response.map((outcome) => (outcome.kind === "ok" ? "ok" : outcome.failure.code))).toEqual([
    "INVALID_REQUEST",
    "ok",
    "INVALID_REQUEST",
  ]);
  expect(records.filter(({ kind }) => kind === "topic")).toHaveLength(1);
});

test("validateOnly assigns no id and writes no record", () => {
  const { records, response } = create(alone, [newTopic("orders", { partitionCount: 3 }), newTopic("a/b")], true);
  expect(records).toEqual([]);
  expect(response[0]).toEqual({
    kind: "ok",
    value: { name: "orders", topicId: noTopicId, partitionCount: 3, replicationFactor: 1 },
  });
  expect(response[1]).toMatchObject({ kind: "failed", failure: { code: "INVALID_TOPIC_EXCEPTION" } });
});

test.each([
  ["an existing topic", newTopic("taken"), "TOPIC_ALREADY_EXISTS", "topic taken exists"],
  ["no partition", newTopic("a", { partitionCount: 0 }), "INVALID_PARTITIONS", "not 0"],
  ["fewer than no partitions", newTopic("a", { partitionCount: -1 }), "INVALID_PARTITIONS", "not -1"],
  ["half a partition", newTopic("a", { partitionCount: 1.5 }), "INVALID_PARTITIONS", "not 1.5"],
  [
    "too many partitions",
    newTopic("a", { partitionCount: topicPartitionsMax + 1 }),
    "INVALID_PARTITIONS",
    "1 to 10000",
  ],
  ["no replica", newTopic("a", { replicationFactor: 0 }), "INVALID_REPLICATION_FACTOR", "0 replicas"],
  ["more replicas than brokers", newTopic("a", { replicationFactor: 2 }), "INVALID_REPLICATION_FACTOR", "1 brokers"],
  [
    "an unknown key",
    newTopic("a", { config: new Map([["retention", "1"]]) }),
    "INVALID_CONFIG",
    '"retention" is not a topic configuration',
  ],
  ["a bad value", newTopic("a", { config: new Map([["segment.ms", "soon"]]) }), "INVALID_CONFIG", 'not "soon"'],
] as const)("rejects %s", (_, topic, code, words) => {
  const image = withTopics(alone, 1, newTopic("taken"));
  expect(rejection(image, topic)).toEqual([code, expect.stringContaining(words)]);
});

test("config problems are reported in one error of bounded size", () => {
  const two = new Map([
    ["retention", "1"],
    ["segment.ms", "soon"],
  ]);
  const [, message] = rejection(alone, newTopic("a", { config: two })) as [string, string];
  expect(message).toContain('"retention" is not a topic configuration');
  expect(message).toContain(
    'segment.ms must be a whole number of milliseconds or a duration such as 30s, 1h30m or 7d, not "soon"',
  );

  const hundred = new Map(Array.from({ length: 100 }, (_, at) => [`segment.ms.${at}`, "1"]));
  const [, long] = rejection(alone, newTopic("a", { config: hundred })) as [string, string];
  expect(long.endsWith("; and 80 more")).toBe(true);
});

test("a topic with the default factor starts on live brokers, and adds fenced ones only if those are too few", () => {
  const image = withBroker(clusterOf(1, 2, 3, 4), 2, { isFenced: true });
  expect(partitionStates(withTopics(image, 1, newTopic("a", { partitionCount: 3 })))).toEqual([
    { replicas: [1, 3, 4], leader: 1, leaderEpoch: 0, isr: [1, 3, 4] },
    { replicas: [3, 4, 1], leader: 3, leaderEpoch: 0, isr: [1, 3, 4] },
    { replicas: [4, 1, 3], leader: 4, leaderEpoch: 0, isr: [1, 3, 4] },
  ]);
  const two = withBroker(image, 4, { isFenced: true });
  expect(partitionStates(withTopics(two, 1, newTopic("a")))).toMatchObject([
    { replicas: [1, 3, 2], leader: 1, leaderEpoch: 0, isr: [1, 3] },
  ]);
});

test("brokers that are draining or down get replicas only where there are too few others, and lead none of them", () => {
  const image = withBroker(withBroker(clusterOf(1, 2, 3), 1, { isDraining: true }), 2, { isFenced: true });
  const placed = (replicationFactor: number) =>
    partitionStates(withTopics(image, 1, newTopic("a", { partitionCount: 3, replicationFactor })));
  expect(placed(1)).toEqual([
    { replicas: [3], leader: 3, leaderEpoch: 0, isr: [3] },
    { replicas: [3], leader: 3, leaderEpoch: 0, isr: [3] },
    { replicas: [3], leader: 3, leaderEpoch: 0, isr: [3] },
  ]);
  expect(placed(2)).toEqual([
    { replicas: [1, 3], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    { replicas: [3, 1], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    { replicas: [1, 3], leader: 3, leaderEpoch: 0, isr: [1, 3] },
  ]);
  expect(placed(3)).toEqual([
    { replicas: [1, 2, 3], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    { replicas: [2, 3, 1], leader: 3, leaderEpoch: 0, isr: [1, 3] },
    { replicas: [3, 1, 2], leader: 3, leaderEpoch: 0, isr: [1, 3] },
  ]);
});

test("no topic is created while no broker is up", () => {
  const down = withBroker(alone, 0, { isFenced: true });
  expect(rejection(down, newTopic("a", { replicationFactor: 1 }))).toEqual([
    "INVALID_REPLICATION_FACTOR",
    "a: cannot place 1 replicas: 1 brokers are registered, 0 of them up",
  ]);
});

test("no topic is created while no broker is registered", () => {
  expect(rejection(clusterOf(), newTopic("a"))).toEqual([
    "INVALID_REPLICATION_FACTOR",
    "a: cannot place 0 replicas: 0 brokers are registered, 0 of them up",
  ]);
});

interface NameRow {
  readonly name: string;
  readonly valid: boolean;
  readonly hasCollisionChars: boolean;
}
const names: readonly NameRow[] = JSON.parse(
  readFileSync(new URL("fixtures/topic-name.json", import.meta.url), "utf8"),
);

test.each(names)("the name $name is accepted or rejected as in Kafka", ({ name, valid }) => {
  const [outcome] = create(alone, [newTopic(name)]).response;
  if (valid) expect(outcome?.kind).toBe("ok");
  else expect(outcome).toMatchObject({ kind: "failed", failure: { code: "INVALID_TOPIC_EXCEPTION" } });
});

test.each(names.filter(({ valid, hasCollisionChars }) => valid && hasCollisionChars))(
  "$name collides with its twin",
  ({ name }) => {
    const twin = /\./.test(name) ? name.replace(".", "_") : name.replace("_", ".");
    const image = withTopics(alone, 1, newTopic(name));
    expect(rejection(image, newTopic(twin))).toEqual([
      "INVALID_TOPIC_EXCEPTION",
      expect.stringContaining(`collides with topic ${name}`),
    ]);
  },
);

test("two names of one request collide as well, until the first of them is deleted", () => {
  const { response, records } = create(alone, [newTopic("a.b_c"), newTopic("a_b.c"), newTopic("a-b-c")]);
  expect(response.map(({ kind }) => kind)).toEqual(["ok", "failed", "ok"]);
  const image = replayAll(alone, [...records, { kind: "remove-topic", topicId: topicIdOf(100) }]);
  expect(
    createTopics(image, {
      topics: [newTopic("a_b.c")],
      validateOnly: false,
      topicIds: [topicIdOf(200)],
      defaults: onePartition,
    }).response,
  ).toMatchObject([{ kind: "ok" }]);
});

test("a request with more topics than allowed fails as a whole", () => {
  const topics = Array.from({ length: requestTopicsMax + 1 }, (_, at) => newTopic(`t${at}`));
  expect(() => create(alone, topics)).toThrow("1001 topics in one request, the limit is 1000");
  expect(create(alone, topics.slice(1)).response.every(({ kind }) => kind === "ok")).toBe(true);
});

test("a request creates partitions up to its limit, and the topic that would pass it fails alone", () => {
  const half = requestPartitionsMax / 2;
  const { response } = create(alone, [
    newTopic("a", { partitionCount: half }),
    newTopic("b", { partitionCount: half + 1 }),
    newTopic("c", { partitionCount: half }),
  ]);
  expect(response.map((outcome) => (outcome.kind === "ok" ? "ok" : outcome.failure))).toEqual([
    "ok",
    { code: "POLICY_VIOLATION", message: "b: 10001 new partitions in one request, the limit is 10000" },
    "ok",
  ]);
});

test("a request creates replicas up to its limit, and so does the cluster", () => {
  const wide = clusterOf(...Array(100).keys());
  const topic = (name: string, partitionCount: number) => newTopic(name, { partitionCount, replicationFactor: 100 });
  const all = requestReplicasMax / 100;
  const codes = create(wide, [topic("a", all), topic("b", 1)]).response.map(
    (outcome) => outcome.kind === "ok" || outcome.failure.message,
  );
  expect(codes).toEqual([true, "b: 100100 new replicas in one request, the limit is 100000"]);
  const full = { ...wide, replicaCount: replicasMax - 100 };
  expect([rejection(full, topic("a", 1)), rejection(full, topic("a", 2))]).toEqual([
    "ok",
    ["POLICY_VIOLATION", "a: the cluster would have 500100 replicas, the limit is 500000"],
  ]);
});

test("the largest possible metadata change fits in one inter-node message", () => {
  const ids = Array.from({ length: replicasMax / partitionsMax }, (_, at) => 2 ** 31 - 1 - at);
  const sets = {
    replicas: ids,
    inSyncReplicas: ids,
    eligibleReplicas: [],
    targetReplicas: ids,
    addingReplicas: ids,
    leader: ids[0],
  };
  const epochs = { leaderEpoch: 2 ** 31 - 1, partitionEpoch: 2 ** 31 - 1 };
  const change = {
    kind: "partition-change",
    topicId: topicIdOf(1),
    partition: topicPartitionsMax - 1,
    ...sets,
    ...epochs,
  } as const;
  // peerContentBytesMax of the transport.
  expect(encodeRecords([change]).length * partitionsMax).toBeLessThan(16_711_680);
});

test("the cluster's topic and partition limits are exact", () => {
  const ids = topicIds(10_000, topicsMax - 1);
  const [topic] = withTopics(alone, 9_000, newTopic("t")).topics.values();
  const topics = SortedMap.of(ids.toSorted().map((topicId) => [topicId, topic!] as const));
  const image = withTopics({ ...alone, topics, partitionCount: topicsMax - 1 }, 9_000, newTopic("last"));
  expect([image.topics.size, image.partitionCount]).toEqual([topicsMax, partitionsMax]);
  expect(rejection(image, newTopic("more"))).toEqual([
    "POLICY_VIOLATION",
    "more: the cluster has 100000 topics, which is the limit",
  ]);

  const fewer = { ...alone, partitionCount: partitionsMax - 10 };
  expect(rejection(fewer, newTopic("more", { partitionCount: 10 }))).toBe("ok");
  expect(rejection(fewer, newTopic("more", { partitionCount: 11 }))).toEqual([
    "POLICY_VIOLATION",
    "more: the cluster would have 100001 partitions, the limit is 100000",
  ]);
});

test("too many pending deletions block topic creation until the fenced broker is removed", () => {
  const waiting = (count: number) => SortedMap.of(topicIds(20_000, count).map((topicId) => [topicId, [3]] as const));
  const cluster = clusterOf(1, 2, 3);
  const down = replayAll(cluster, fenceBroker(cluster, 3, cluster.brokers.get(3)!.epoch).records);
  const full = { ...down, removedTopics: waiting(removedTopicsMax) };
  expect(rejection({ ...down, removedTopics: waiting(removedTopicsMax - 1) }, newTopic("more"))).toBe("ok");
  expect(rejection(full, newTopic("more"))).toEqual([
    "POLICY_VIOLATION",
    "more: 100000 deleted topics await cleanup on brokers that are down, the limit is 100000; start them, or remove them with `varve cluster remove`",
  ]);
  const { records } = removeBroker(full, 3);
  expect(records).toHaveLength(1);
  expect(rejection(replayAll(full, records), newTopic("more"))).toBe("ok");
});

test("placement rotates leaders across topics and varies their followers", () => {
  let image = clusterOf(3, 5, 9);
  image = withTopics(image, 1, newTopic("a"), newTopic("b"), newTopic("c", { partitionCount: 6 }));
  const replicas = (topic: number) =>
    [...image.topics.get(topicIdOf(topic))!.partitions.values()].map((partition) => partition.replicas.join());
  expect([replicas(1), replicas(2), replicas(3)]).toEqual([
    ["3,5,9"],
    ["5,9,3"],
    ["9,3,5", "3,5,9", "5,9,3", "9,5,3", "3,9,5", "5,3,9"],
  ]);
  expect([...snapshotRecords(image)].filter(({ kind }) => kind === "partition")).toHaveLength(8);
});
