// Which registrations reveal an older copy of a data directory, and what happens to its replicas.

import type { BrokerRegistration } from "@varve/api";
import {
  decodeRecord,
  emptyImage,
  encodeRecord,
  type MetadataImage,
  replayAll,
  snapshotRecords,
} from "@varve/metadata";
import { expect, test } from "vitest";
import { registerBroker } from "./broker-decisions.ts";
import {
  clusterOf,
  incarnationOf,
  newTopic,
  partitionStates,
  registration,
  uuidOf,
  withBroker,
  withPartition,
  withTopics,
} from "./images.ts";

const at = (number: number, salt = 0) => ({ number, salt });
const inSync = { replicas: [1, 2, 3], inSyncReplicas: [1, 2, 3], leader: 1 };
const cluster = withPartition(withTopics(clusterOf(1, 2, 3), 1, newTopic("t")), 0, inSync);
const image = withBroker(cluster, 1, { generation: at(5) });

function register(before: MetadataImage, rest: Partial<BrokerRegistration>): MetadataImage {
  return replayAll(before, registerBroker(before, registration(1, uuidOf(7), rest), () => false).records);
}

test.each([
  ["a restart", [at(4), at(5), at(6)]],
  ["a history with a gap", [at(3), at(6)]],
  ["a crash loop that outlasted the history", [at(2_000), at(2_001)]],
  ["an older release", []],
])("%s keeps the broker in the ISR", (_, generations) => {
  expect(partitionStates(register(image, { generations }))).toEqual([
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 2, isr: [1, 2, 3] },
  ]);
});

test.each([
  ["a lower number", [at(2), at(3, 1)]],
  ["the same number", [at(4), at(5, 1)]],
  ["a higher number after idle starts", [at(4), at(5, 1), at(6, 1)]],
])("a copy with %s is rejected until it confirms, and then loses its replicas", (_, generations) => {
  expect(() => register(image, { generations })).toThrow(expect.objectContaining({ code: "STALE_BROKER_EPOCH" }));
  const after = register(image, { generations, confirmsStale: true });
  expect(partitionStates(after)).toEqual([{ replicas: [1, 2, 3], leader: 2, leaderEpoch: 2, isr: [2, 3] }]);
  expect(register(after, { generations })).toEqual(after);
  expect(partitionStates(register(after, { incarnation: uuidOf(8), generations: [...generations, at(9)] }))).toEqual([
    { replicas: [1, 2, 3], leader: 2, leaderEpoch: 2, isr: [2, 3] },
  ]);
});

test("a copy does not lead as the last ISR member, unless it is the only replica", () => {
  const stale = { generations: [at(3)], confirmsStale: true };
  expect(partitionStates(register(withPartition(image, 0, { inSyncReplicas: [1] }), stale))).toEqual([
    { replicas: [1, 2, 3], leader: undefined, leaderEpoch: 3, isr: [] },
  ]);
  expect(partitionStates(register(withPartition(image, 0, { replicas: [1], inSyncReplicas: [1] }), stale))).toEqual([
    { replicas: [1], leader: 1, leaderEpoch: 3, isr: [1] },
  ]);
});

test("a new directory starts again at generation 1", () => {
  expect(register(image, { directoryId: uuidOf(9), generations: [at(1)] }).brokers.get(1)?.generation).toEqual(at(1));
});

test("a registration's generation survives a snapshot", () => {
  const generation = at(5, 2 ** 32 - 1);
  const registered = register(clusterOf(), { incarnation: incarnationOf(1), generations: [generation] });
  const restored = replayAll(emptyImage, [...snapshotRecords(registered)].map(encodeRecord).map(decodeRecord));
  expect(restored.brokers.get(1)).toMatchObject({ epoch: 1, generation });
});
