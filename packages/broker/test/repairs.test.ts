// Reporting and recreating corrupt replicas.

import type { CorruptReplica, Outcome } from "@varve/api";
import type { PartitionImage } from "@varve/metadata";
import { ClusterError, type PartitionId, partitionKey, toTopicId } from "@varve/model";
import { createWorld } from "@varve/sim";
import { expect, test } from "vitest";
import { corruptReplicasMax, Repairs, repairBackoffMsMax } from "../src/appliers/repairs.ts";

type Response = readonly Outcome<{ readonly leaderEpoch: number }>[];
type Reply = (replicas: readonly CorruptReplica[]) => Promise<Response>;

const idOf = (partition: number): PartitionId => ({ topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAQ"), partition });
const id = idOf(0);

/** Led by broker 2, with this broker, 1, and 3 in sync, in epoch 3. */
const image: PartitionImage = {
  replicas: [1, 2, 3],
  inSyncReplicas: [1, 2, 3],
  eligibleReplicas: [],
  targetReplicas: [],
  leader: 2,
  leaderEpoch: 3,
  partitionEpoch: 7,
};

const granted: Reply = async (replicas) =>
  replicas.map(({ leaderEpoch }) => ({ kind: "ok", value: { leaderEpoch: leaderEpoch + 1 } }));
const rejected: Reply = async (replicas) =>
  replicas.map(() => ({ kind: "failed", failure: { code: "ELIGIBLE_LEADERS_NOT_AVAILABLE", message: "nobody" } }));

/** A broker whose first `count` partitions are corrupt, with a scripted controller. */
function corrupt(reply: Reply, count = 1) {
  const turn = () => new Promise<void>((done) => setImmediate(done));
  const world = createWorld({ seed: 1, turn, compression: {} as never });
  const { clock, logger } = world.node("broker").ports;
  const asked: { readonly atMs: number; readonly replicas: readonly CorruptReplica[] }[] = [];
  const whole = new Set<string>();
  const changed: PartitionId[] = [];
  const lifetime = new AbortController();
  const stage = { world, asked, whole, changed, lifetime, reply, state: image as PartitionImage | undefined };
  const repairs = new Repairs({
    nodeId: 1,
    clock,
    logger,
    logs: {
      isCorrupt: (one) => !whole.has(partitionKey(one)),
      onCorruption: (listener) => {
        for (let partition = 0; partition < count; partition += 1) listener(idOf(partition));
      },
    },
    reportDamage: (replicas) => {
      asked.push({ atMs: world.nowMs, replicas });
      return stage.reply(replicas);
    },
    stateOf: () => stage.state,
    changed: (one) => changed.push(one),
    closeSignal: lifetime.signal,
  });
  repairs.start();
  return Object.assign(stage, { repairs });
}

test("a follower is suspended in later epochs, and recreates its log in the granted one", async () => {
  const response = Promise.withResolvers<Response>();
  const stage = corrupt(() => response.promise);
  const { repairs, world, asked } = stage;
  expect(asked[0]!.replicas).toEqual([{ id, leaderEpoch: 3 }]);
  const later = { ...image, inSyncReplicas: [2, 3], leaderEpoch: 4 };
  expect([repairs.actionFor(id, image), repairs.actionFor(id, later)]).toEqual(["serve", "suspend"]);
  response.resolve([{ kind: "ok", value: { leaderEpoch: 4 } }]);
  await world.runFor(10);
  expect([stage.changed, repairs.actionFor(id, image), repairs.actionFor(id, later)]).toEqual([
    [id],
    "serve",
    "recreate",
  ]);
  repairs.forget(id);
  expect([repairs.count, repairs.actionFor(id, later)]).toEqual([0, "serve"]);
});

test("a leader keeps leading until it is replaced", async () => {
  const { repairs } = corrupt(() => new Promise(() => {}));
  const leading = { ...image, leader: 1 };
  expect(repairs.actionFor(id, { ...leading, leaderEpoch: 4 })).toBe("serve");
  expect(repairs.actionFor(id, { ...leading, leader: 2, leaderEpoch: 5 })).toBe("suspend");
});

test("without another complete replica the log is kept, and the report retried with backoff", async () => {
  const { repairs, world, asked, changed } = corrupt(rejected);
  await world.runFor(10);
  expect([changed, repairs.actionFor(id, { ...image, leaderEpoch: 9 })]).toEqual([[id], "serve"]);
  await world.runFor(10 * repairBackoffMsMax);
  const pauses = asked.slice(1).map(({ atMs }, at) => Math.round((atMs - asked[at]!.atMs) / 1_000));
  expect(pauses.slice(0, 8)).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
});

test("a lost report changes nothing and is retried in the current epoch", async () => {
  const stage = corrupt(() => Promise.reject(new ClusterError("NOT_CONTROLLER", "nobody")));
  await stage.world.runFor(10);
  const later = { ...image, leaderEpoch: 4 };
  expect(stage.repairs.actionFor(id, later)).toBe("serve");
  stage.state = later;
  stage.reply = granted;
  await stage.world.runFor(2_000);
  expect(stage.asked.at(-1)!.replicas).toEqual([{ id, leaderEpoch: 4 }]);
  expect(stage.repairs.actionFor(id, { ...image, inSyncReplicas: [2], leaderEpoch: 5 })).toBe("recreate");
});

test("an uncleanly elected replica keeps its log and reports again", async () => {
  const { repairs, world, asked } = corrupt(granted);
  await world.runFor(10);
  const elected = { ...image, leader: 1, inSyncReplicas: [1], leaderEpoch: 6 };
  expect(repairs.actionFor(id, elected)).toBe("serve");
  expect(repairs.actionFor(id, { ...elected, leader: 2, inSyncReplicas: [2], leaderEpoch: 7 })).not.toBe("recreate");
  expect(asked).toHaveLength(2);
});

test("skips sole replicas, moved partitions and logs that are no longer corrupt", async () => {
  for (const state of [
    { ...image, replicas: [1], inSyncReplicas: [1] },
    { ...image, replicas: [2, 3], inSyncReplicas: [2, 3] },
  ]) {
    const stage = corrupt(granted);
    stage.state = state;
    const before = stage.asked.length;
    await stage.world.runFor(repairBackoffMsMax);
    expect(stage.asked.length).toBe(before);
  }
  const { repairs, whole, world } = corrupt(rejected);
  whole.add(partitionKey(id));
  await world.runFor(2_000);
  expect(repairs.count).toBe(0);
});

test("reports all corrupt logs in batches of 1,000", async () => {
  const { repairs, world, asked } = corrupt(granted, 2 * corruptReplicasMax + 1);
  await world.runFor(10_000);
  expect(Math.max(...asked.map(({ replicas }) => replicas.length))).toBeLessThanOrEqual(corruptReplicasMax);
  const begun = Array.from({ length: repairs.count }, (_, partition) =>
    repairs.actionFor(idOf(partition), { ...image, inSyncReplicas: [2], leaderEpoch: 4 }),
  );
  expect(new Set(begun)).toEqual(new Set(["recreate"]));
});
