// What a leader promises: commits follow durable ends, waiters are answered in order, and nothing after the epoch has ended.

import { defaults, type Failure, InvariantError, type TopicConfig, toOffset, topicConfigTable } from "@varve/model";
import { type LeaderState, Leadership, lagChecks, leastSecuredEnd } from "@varve/partition";
import { describe, expect, test } from "vitest";
import { clientBatch, LogInMemory } from "./log-in-memory.ts";

const config: TopicConfig = defaults(topicConfigTable);
const batch = clientBatch();
const alone: LeaderState = { leader: 1, leaderEpoch: 5, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };
const three: LeaderState = { ...alone, replicas: [1, 2, 3], inSyncReplicas: [1, 2, 3] };

function led(overrides: Partial<TopicConfig> = {}, state = alone, log = new LogInMemory(), highWatermark = 0) {
  const advances: number[] = [];
  const advanced = () => advances.push(leadership.highWatermark);
  const leadership: Leadership = new Leadership(log, state, { ...config, ...overrides }, toOffset(highWatermark), advanced);
  const hear = (follower: number, durableEnd: number, logEnd = durableEnd, incarnation = "first") =>
    leadership.hear(follower, incarnation, { logEnd: toOffset(logEnd), durableEnd: toOffset(durableEnd) });
  return { log, leadership, advances, hear };
}

describe("with durability=fsync", () => {
  test("the high watermark follows the durable end, not the log end", () => {
    const { log, leadership } = led();
    leadership.append(batch, 0);
    leadership.append(batch, 0);
    expect(leadership.highWatermark).toBe(0);
    log.syncTo(1);
    expect(leadership.highWatermark).toBe(1);
  });

  test("a write is answered once everything up to it is durable, and writes are answered in order", () => {
    const { log, leadership } = led();
    const answered: number[] = [];
    for (const end of [1, 2, 3]) {
      leadership.append(batch, 0);
      leadership.whenCommitted(toOffset(end), () => answered.push(end));
    }
    // A retry of an older batch waits for the older offset.
    leadership.whenCommitted(toOffset(1), () => answered.push(100));
    log.syncTo(2);
    expect(answered).toEqual([1, 100, 2]);
    log.syncTo(3);
    expect(answered).toEqual([1, 100, 2, 3]);
    expect(leadership.waiting).toBe(0);
  });

  test("those who have given up are not told", () => {
    const { log, leadership } = led();
    const answered: number[] = [];
    for (let end = 1; end <= 1_000; end++) {
      leadership.append(batch, 0);
      const wait = leadership.whenCommitted(toOffset(end), () => answered.push(end));
      if (end % 100 !== 0) wait?.cancel();
    }
    expect(leadership.waiting).toBe(10);
    log.syncTo(1_000);
    expect(answered).toEqual([100, 200, 300, 400, 500, 600, 700, 800, 900, 1_000]);
    expect(leadership.waiting).toBe(0);
  });

  test("what is committed already is answered at once", () => {
    const { log, leadership } = led();
    leadership.append(batch, 0);
    log.syncTo(1);
    let answer: Failure | undefined | "none" = "none";
    leadership.whenCommitted(toOffset(1), (failure) => (answer = failure));
    expect(answer).toBeUndefined();
  });
});

test("with durability=replicated the append of the only replica commits", () => {
  const { leadership, advances } = led({ durability: "replicated" });
  leadership.append(batch, 0);
  expect(leadership.highWatermark).toBe(1);
  expect(advances).toEqual([1]);
});

describe("with fewer replicas in sync than min.insync.replicas", () => {
  const two = { ...alone, replicas: [1, 2] };

  test("the high watermark stands still and writes with acks=all are refused", () => {
    const { log, leadership } = led({ "min.insync.replicas": 2 }, two);
    leadership.append(batch, 0);
    log.syncTo(1);
    expect(leadership.highWatermark).toBe(0);
    expect(leadership.tooFewInSync?.code).toBe("NOT_ENOUGH_REPLICAS");
  });

  test("a partition that has no more replicas than are in sync is not held to more", () => {
    expect(led({ "min.insync.replicas": 2 }).leadership.tooFewInSync).toBeUndefined();
  });

  test("lowering the bound lets the high watermark move", () => {
    const { log, leadership } = led({ "min.insync.replicas": 2 }, two);
    leadership.append(batch, 0);
    log.syncTo(1);
    leadership.configure({ ...config, "min.insync.replicas": 1 });
    expect(leadership.highWatermark).toBe(1);
  });
});

describe("with followers", () => {
  function written(count: number, state = three) {
    const all = led({}, state);
    for (let number = 0; number < count; number += 1) all.leadership.append(clientBatch(), 0);
    return all;
  }

  test("a write is answered when it is on the disks of all that are in sync", () => {
    const { log, leadership, hear } = written(2);
    const answered: number[] = [];
    for (const end of [1, 2]) leadership.whenCommitted(toOffset(end), () => answered.push(end));
    log.syncTo(2);
    hear(2, 2);
    hear(3, 0, 2);
    expect(answered).toEqual([]);
    hear(3, 1, 2);
    expect(answered).toEqual([1]);
    hear(3, 2);
    expect(answered).toEqual([1, 2]);
  });

  test("nothing is committed before each of them was heard in this epoch", () => {
    const log = new LogInMemory().fill(4, 4);
    const { leadership, hear } = led({}, three, log, 1);
    hear(2, 2);
    expect(leadership.highWatermark).toBe(1);
    hear(3, 2);
    expect(leadership.highWatermark).toBe(2);
  });

  test("a new leader does not say where the committed records end before it knows the last of those of earlier epochs", () => {
    const { leadership, hear } = led({}, three, new LogInMemory().fill(4, 4, 4), 1);
    expect(leadership.endUnknown?.code).toBe("OFFSET_NOT_AVAILABLE");
    hear(2, 3);
    hear(3, 2);
    expect([leadership.highWatermark, leadership.endUnknown?.code]).toEqual([2, "OFFSET_NOT_AVAILABLE"]);
    hear(3, 3);
    expect([leadership.highWatermark, leadership.endUnknown]).toEqual([3, undefined]);
  });

  test("a replica that was taken out of the set is not waited for, once the metadata says so", () => {
    const { log, leadership, hear } = written(1);
    log.syncTo(1);
    hear(2, 1);
    expect(leadership.highWatermark).toBe(0);
    leadership.update({ ...three, partitionEpoch: 1, inSyncReplicas: [1, 2] });
    expect(leadership.highWatermark).toBe(1);
    expect(leadership.inSyncReplicas).toEqual([1, 2]);
  });

  test("metadata that is not newer changes no set", () => {
    const { leadership } = led({}, { ...three, partitionEpoch: 4 });
    leadership.update({ ...three, partitionEpoch: 4, inSyncReplicas: [1] });
    leadership.update({ ...three, partitionEpoch: 3, inSyncReplicas: [1] });
    expect(leadership.inSyncReplicas).toEqual([1, 2, 3]);
  });

  test("one that is asked for as a new member is waited for from then on, before anybody has granted it", () => {
    const { log, leadership, hear } = written(1, { ...three, inSyncReplicas: [1, 2] });
    log.syncTo(1);
    expect(hear(3, 0)).toBe(true);
    const request = leadership.askForInSync();
    expect(request).toEqual({ partitionEpoch: 0, members: [1, 2, 3] });
    expect(leadership.askForInSync()).toBeUndefined();
    hear(2, 1);
    expect(leadership.highWatermark).toBe(0);
    leadership.inSyncAnswered(request!, { kind: "refused" });
    expect(leadership.highWatermark).toBe(1);
  });

  test("one that has not secured what the log held for the lag time falls out, also when it has copied all of it", () => {
    const { log, leadership, hear } = written(2);
    log.syncTo(2);
    hear(2, 2);
    hear(3, 1, 2);
    for (let check = 0; check < lagChecks; check += 1) leadership.checkLag();
    expect(leadership.askForInSync()).toBeUndefined();
    leadership.checkLag();
    expect(leadership.askForInSync()?.members).toEqual([1, 2]);
  });

  test("a deletion is everybody's when all who are in sync have made it, and never where the leadership is over by then", async () => {
    const { log, leadership } = led({}, three, new LogInMemory().fill(4, 4, 4));
    const answers: string[] = [];
    const done = (failure: Failure | undefined) => answers.push(failure?.code ?? "deleted");
    const hear = (follower: number, logStart: number) =>
      leadership.hear(follower, "first", { logEnd: toOffset(3), durableEnd: toOffset(3), logStart: toOffset(logStart) });
    await log.raiseLogStart(toOffset(2));
    leadership.whenDeleted(toOffset(2), done);
    hear(2, 2);
    hear(3, 1);
    expect(answers).toEqual([]);
    hear(3, 2);
    expect(answers).toEqual(["deleted"]);
    leadership.whenDeleted(toOffset(3), done);
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    leadership.whenDeleted(toOffset(2), done);
    expect(answers).toEqual(["deleted", "NOT_LEADER_OR_FOLLOWER", "NOT_LEADER_OR_FOLLOWER"]);
  });

  test("one that would show deleted records again is not asked for as a new member", async () => {
    const { log, leadership } = led({}, { ...three, inSyncReplicas: [1, 2] }, new LogInMemory().fill(4, 4));
    const ends = { logEnd: toOffset(2), durableEnd: toOffset(2) };
    await log.raiseLogStart(toOffset(1));
    leadership.hear(2, "first", ends);
    expect(leadership.hear(3, "first", { ...ends, logStart: toOffset(0) })).toBe(false);
    expect(leadership.askForInSync()).toBeUndefined();
    expect(leadership.hear(3, "first", { ...ends, logStart: toOffset(1) })).toBe(true);
  });

  test("after a change to durability=replicated a new member has on disk what was answered before it, and no more", () => {
    const { log, leadership, hear } = led({}, { ...three, inSyncReplicas: [1, 2] });
    leadership.append(batch, 0);
    log.syncTo(1);
    hear(2, 1);
    leadership.configure({ ...config, durability: "replicated" });
    leadership.append(batch, 0);
    hear(2, 1, 2);
    expect(hear(3, 0, 2)).toBe(false);
    expect(leadership.askForInSync()).toBeUndefined();
    expect(hear(3, 1, 2)).toBe(true);
  });

  test("it has on disk all of earlier epochs, of whose durability this leader knows nothing; cluster seed 899", () => {
    const { hear } = led({ durability: "replicated" }, { ...three, inSyncReplicas: [1] }, new LogInMemory().fill(4, 4));
    expect(hear(3, 1, 2)).toBe(false);
    expect(hear(3, 2, 2)).toBe(true);
  });

  test("one that copies no longer is not asked for as a new member", () => {
    const { leadership, hear } = led({}, { ...three, inSyncReplicas: [1, 2] });
    expect(hear(3, 0)).toBe(true);
    for (const follower of [2, 3]) leadership.lost(follower);
    expect(leadership.askForInSync()).toBeUndefined();
    hear(3, 0);
    expect(leadership.askForInSync()?.members).toEqual([1, 2, 3]);
  });

  test("what one life of a follower has said is replaced by what its next one says", () => {
    const { leadership, hear } = led({}, { ...three, inSyncReplicas: [1] }, new LogInMemory().fill(4));
    expect(hear(2, 1, 1, "first")).toBe(true);
    expect(hear(2, 0, 0, "second")).toBe(false);
    expect(leadership.incarnationOf(2)).toBe("second");
    expect(leadership.askForInSync()).toBeUndefined();
  });
});

describe("when the leadership ends", () => {
  test("whoever waits learns it, and nothing answers later", () => {
    const { log, leadership } = led();
    const answers: string[] = [];
    leadership.append(batch, 0);
    leadership.whenCommitted(toOffset(1), (failure) => answers.push(failure?.code ?? "committed"));
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    log.syncTo(1);
    expect(answers).toEqual(["NOT_LEADER_OR_FOLLOWER"]);
    expect(leadership.highWatermark).toBe(0);
  });

  test("reports that come later change nothing", () => {
    const { log, leadership, hear } = led({}, three);
    leadership.append(clientBatch(), 0);
    log.syncTo(1);
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    for (const follower of [2, 3]) expect(hear(follower, 1)).toBe(false);
    expect(leadership.highWatermark).toBe(0);
    expect(leadership.askForInSync()).toBeUndefined();
  });

  test("an append of the old epoch is a fault of the program", () => {
    const { leadership } = led();
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    expect(() => leadership.append(batch, 0)).toThrow(InvariantError);
  });
});

test("the least secured end of the set is the high watermark, and nobody knows it while one has not reported", () => {
  const ends = (durableEnd: number, logEnd: number) => ({ durableEnd: toOffset(durableEnd), logEnd: toOffset(logEnd) });
  expect(leastSecuredEnd(ends(7, 9), [ends(3, 8), ends(9, 9)], "fsync")).toBe(3);
  expect(leastSecuredEnd(ends(7, 9), [ends(3, 8), ends(9, 9)], "replicated")).toBe(8);
  expect(leastSecuredEnd(ends(7, 9), [ends(9, 9), undefined], "fsync")).toBeUndefined();
});
