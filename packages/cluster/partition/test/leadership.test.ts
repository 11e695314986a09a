// The leader's commit rules, ISR proposals and resignation.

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
  const leadership: Leadership = new Leadership(
    log,
    state,
    { ...config, ...overrides },
    toOffset(highWatermark),
    advanced,
  );
  const hear = (follower: number, durableEnd: number, logEnd = durableEnd, incarnation = "first") =>
    leadership.updateFollowerState(follower, incarnation, {
      logEnd: toOffset(logEnd),
      durableEnd: toOffset(durableEnd),
    });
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

  test("writes are acked in order, once durable", () => {
    const { log, leadership } = led();
    const responded: number[] = [];
    for (const end of [1, 2, 3]) {
      leadership.append(batch, 0);
      leadership.whenCommitted(toOffset(end), () => responded.push(end));
    }
    // A retry of an older batch waits for the older offset.
    leadership.whenCommitted(toOffset(1), () => responded.push(100));
    log.syncTo(2);
    expect(responded).toEqual([1, 100, 2]);
    log.syncTo(3);
    expect(responded).toEqual([1, 100, 2, 3]);
    expect(leadership.waiting).toBe(0);
  });

  test("cancelled waiters are not called", () => {
    const { log, leadership } = led();
    const responded: number[] = [];
    for (let end = 1; end <= 1_000; end++) {
      leadership.append(batch, 0);
      const wait = leadership.whenCommitted(toOffset(end), () => responded.push(end));
      if (end % 100 !== 0) wait?.cancel();
    }
    expect(leadership.waiting).toBe(10);
    log.syncTo(1_000);
    expect(responded).toEqual([100, 200, 300, 400, 500, 600, 700, 800, 900, 1_000]);
    expect(leadership.waiting).toBe(0);
  });

  test("an already committed write is acked at once", () => {
    const { log, leadership } = led();
    leadership.append(batch, 0);
    log.syncTo(1);
    let response: Failure | undefined | "none" = "none";
    leadership.whenCommitted(toOffset(1), (failure) => (response = failure));
    expect(response).toBeUndefined();
  });
});

test("with durability=replicated the append of the only replica commits", () => {
  const { leadership, advances } = led({ durability: "replicated" });
  leadership.append(batch, 0);
  expect(leadership.highWatermark).toBe(1);
  expect(advances).toEqual([1]);
});

test("after a change to durability=replicated, commits wait for the fsync until the log has switched too", () => {
  const { log, leadership } = led({ durability: "replicated" });
  log.isJournaled = true;
  leadership.append(batch, 0);
  expect(leadership.highWatermark).toBe(0);
  log.syncTo(1);
  expect(leadership.highWatermark).toBe(1);
  log.isJournaled = false;
  leadership.append(batch, 0);
  expect(leadership.highWatermark).toBe(2);
});

describe("with fewer replicas in sync than min.insync.replicas", () => {
  const two = { ...alone, replicas: [1, 2] };

  test("the high watermark stalls and acks=all writes are rejected", () => {
    const { log, leadership } = led({ "min.insync.replicas": 2 }, two);
    leadership.append(batch, 0);
    log.syncTo(1);
    expect(leadership.highWatermark).toBe(0);
    expect(leadership.tooFewInSync?.code).toBe("NOT_ENOUGH_REPLICAS");
  });

  test("the minimum is capped at the replication factor", () => {
    expect(led({ "min.insync.replicas": 2 }).leadership.tooFewInSync).toBeUndefined();
  });

  test("lowering min.insync.replicas lets the high watermark advance", () => {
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

  test("a write is acked once it is durable on the whole ISR", () => {
    const { log, leadership, hear } = written(2);
    const responded: number[] = [];
    for (const end of [1, 2]) leadership.whenCommitted(toOffset(end), () => responded.push(end));
    log.syncTo(2);
    hear(2, 2);
    hear(3, 0, 2);
    expect(responded).toEqual([]);
    hear(3, 1, 2);
    expect(responded).toEqual([1]);
    hear(3, 2);
    expect(responded).toEqual([1, 2]);
  });

  test("nothing commits until each has reported in this epoch", () => {
    const log = new LogInMemory().fill(4, 4);
    const { leadership, hear } = led({}, three, log, 1);
    hear(2, 2);
    expect(leadership.highWatermark).toBe(1);
    hear(3, 2);
    expect(leadership.highWatermark).toBe(2);
  });

  test("a new leader withholds the end offset until it commits earlier epochs", () => {
    const { leadership, hear } = led({}, three, new LogInMemory().fill(4, 4, 4), 1);
    expect(leadership.endUnknown?.code).toBe("OFFSET_NOT_AVAILABLE");
    hear(2, 3);
    hear(3, 2);
    expect([leadership.highWatermark, leadership.endUnknown?.code]).toEqual([2, "OFFSET_NOT_AVAILABLE"]);
    hear(3, 3);
    expect([leadership.highWatermark, leadership.endUnknown]).toEqual([3, undefined]);
  });

  test("writes stop waiting for a replica once the metadata removes it from the ISR", () => {
    const { log, leadership, hear } = written(1);
    log.syncTo(1);
    hear(2, 1);
    expect(leadership.highWatermark).toBe(0);
    leadership.update({ ...three, partitionEpoch: 1, inSyncReplicas: [1, 2] });
    expect(leadership.highWatermark).toBe(1);
    expect(leadership.inSyncReplicas).toEqual([1, 2]);
  });

  test("stale metadata does not change the ISR", () => {
    const { leadership } = led({}, { ...three, partitionEpoch: 4 });
    leadership.update({ ...three, partitionEpoch: 4, inSyncReplicas: [1] });
    leadership.update({ ...three, partitionEpoch: 3, inSyncReplicas: [1] });
    expect(leadership.inSyncReplicas).toEqual([1, 2, 3]);
  });

  test("commits wait for a proposed member before it is accepted", () => {
    const { log, leadership, hear } = written(1, { ...three, inSyncReplicas: [1, 2] });
    log.syncTo(1);
    expect(hear(3, 0)).toBe(true);
    const request = leadership.proposeIsr();
    expect(request).toEqual({ partitionEpoch: 0, members: [1, 2, 3] });
    expect(leadership.proposeIsr()).toBeUndefined();
    hear(2, 1);
    expect(leadership.highWatermark).toBe(0);
    leadership.handleIsrResponse(request!, { kind: "refused" });
    expect(leadership.highWatermark).toBe(1);
  });

  test("a follower that appends but does not sync within the lag time is dropped", () => {
    const { log, leadership, hear } = written(2);
    log.syncTo(2);
    hear(2, 2);
    hear(3, 1, 2);
    for (let check = 0; check < lagChecks; check += 1) leadership.checkLag();
    expect(leadership.proposeIsr()).toBeUndefined();
    leadership.checkLag();
    expect(leadership.proposeIsr()?.members).toEqual([1, 2]);
  });

  test("a deletion completes once the ISR applies it, and fails if leadership ends", async () => {
    const { log, leadership } = led({}, three, new LogInMemory().fill(4, 4, 4));
    const responses: string[] = [];
    const done = (failure: Failure | undefined) => responses.push(failure?.code ?? "deleted");
    const hear = (follower: number, logStart: number) =>
      leadership.updateFollowerState(follower, "first", {
        logEnd: toOffset(3),
        durableEnd: toOffset(3),
        logStart: toOffset(logStart),
      });
    await log.raiseLogStart(toOffset(2));
    leadership.whenDeleted(toOffset(2), done);
    hear(2, 2);
    hear(3, 1);
    expect(responses).toEqual([]);
    hear(3, 2);
    expect(responses).toEqual(["deleted"]);
    leadership.whenDeleted(toOffset(3), done);
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    leadership.whenDeleted(toOffset(2), done);
    expect(responses).toEqual(["deleted", "NOT_LEADER_OR_FOLLOWER", "NOT_LEADER_OR_FOLLOWER"]);
  });

  test("a follower that still has deleted records is not proposed", async () => {
    const { log, leadership } = led({}, { ...three, inSyncReplicas: [1, 2] }, new LogInMemory().fill(4, 4));
    const ends = { logEnd: toOffset(2), durableEnd: toOffset(2) };
    await log.raiseLogStart(toOffset(1));
    leadership.updateFollowerState(2, "first", ends);
    expect(leadership.updateFollowerState(3, "first", { ...ends, logStart: toOffset(0) })).toBe(false);
    expect(leadership.proposeIsr()).toBeUndefined();
    expect(leadership.updateFollowerState(3, "first", { ...ends, logStart: toOffset(1) })).toBe(true);
  });

  test("after switching to durability=replicated, a new member must fsync only earlier acks", () => {
    const { log, leadership, hear } = led({}, { ...three, inSyncReplicas: [1, 2] });
    leadership.append(batch, 0);
    log.syncTo(1);
    hear(2, 1);
    leadership.configure({ ...config, durability: "replicated" });
    leadership.append(batch, 0);
    hear(2, 1, 2);
    expect(hear(3, 0, 2)).toBe(false);
    expect(leadership.proposeIsr()).toBeUndefined();
    expect(hear(3, 1, 2)).toBe(true);
  });

  test("a new member must fsync all earlier epochs, whose durability is unknown", () => {
    const { hear } = led({ durability: "replicated" }, { ...three, inSyncReplicas: [1] }, new LogInMemory().fill(4, 4));
    expect(hear(3, 1, 2)).toBe(false);
    expect(hear(3, 2, 2)).toBe(true);
  });

  test("a disconnected follower is not proposed", () => {
    const { leadership, hear } = led({}, { ...three, inSyncReplicas: [1, 2] });
    expect(hear(3, 0)).toBe(true);
    for (const follower of [2, 3]) leadership.followerDisconnected(follower);
    expect(leadership.proposeIsr()).toBeUndefined();
    hear(3, 0);
    expect(leadership.proposeIsr()?.members).toEqual([1, 2, 3]);
  });

  test("a new incarnation's report replaces the old one's", () => {
    const { leadership, hear } = led({}, { ...three, inSyncReplicas: [1] }, new LogInMemory().fill(4));
    expect(hear(2, 1, 1, "first")).toBe(true);
    hear(2, 0, 0, "second");
    expect(leadership.incarnationOf(2)).toBe("second");
    expect(leadership.proposeIsr()).toBeUndefined();
  });
});

describe("when the leadership ends", () => {
  test("waiters fail, and are not called again", () => {
    const { log, leadership } = led();
    const responses: string[] = [];
    leadership.append(batch, 0);
    leadership.whenCommitted(toOffset(1), (failure) => responses.push(failure?.code ?? "committed"));
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    log.syncTo(1);
    expect(responses).toEqual(["NOT_LEADER_OR_FOLLOWER"]);
    expect(leadership.highWatermark).toBe(0);
  });

  test("reports that come later change nothing", () => {
    const { log, leadership, hear } = led({}, three);
    leadership.append(clientBatch(), 0);
    log.syncTo(1);
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    for (const follower of [2, 3]) expect(hear(follower, 1)).toBe(false);
    expect(leadership.highWatermark).toBe(0);
    expect(leadership.proposeIsr()).toBeUndefined();
  });

  test("appending violates an invariant", () => {
    const { leadership } = led();
    leadership.resign({ code: "NOT_LEADER_OR_FOLLOWER", message: "moved" });
    expect(() => leadership.append(batch, 0)).toThrow(InvariantError);
  });
});

test("the high watermark is the lowest secured end, and unknown until all members report", () => {
  const ends = (durableEnd: number, logEnd: number) => ({ durableEnd: toOffset(durableEnd), logEnd: toOffset(logEnd) });
  expect(leastSecuredEnd(ends(7, 9), [ends(3, 8), ends(9, 9)], "fsync")).toBe(3);
  expect(leastSecuredEnd(ends(7, 9), [ends(3, 8), ends(9, 9)], "replicated")).toBe(8);
  expect(leastSecuredEnd(ends(7, 9), [ends(9, 9), undefined], "fsync")).toBeUndefined();
});

describe("a follower outside the ISR that stays behind", () => {
  /** Follower 3 reaches each log end after one of `lagsMs`, by when follower 2 has the next record too. */
  function behind(lagsMs: readonly number[], demoted: number[] = [], checksPerLag = 0) {
    const { log, leadership, hear } = led({}, { ...three, inSyncReplicas: [1, 2] });
    const timers: (() => void)[] = [];
    let nowMs = 0;
    const clock = { monotonicMs: () => nowMs, setTimer: (_, fire) => timers.push(fire) && { cancel() {} } };
    const write = () => {
      leadership.append(batch, 0);
      log.syncTo(log.logEnd);
      hear(2, log.logEnd);
    };
    for (const lagMs of [0, ...lagsMs]) {
      write();
      nowMs += lagMs;
      for (let check = 0; check < checksPerLag; check++) leadership.checkLag();
      if (hear(3, log.logEnd - 1)) leadership.awaitJoining(clock, [], demoted, []);
    }
    write();
    return { leadership, hear, timers, uncommitted: () => log.logEnd - leadership.highWatermark };
  }

  test("holds the high watermark until it has got there, and joins", () => {
    const { leadership, hear, uncommitted } = behind([100, 100]);
    expect(uncommitted()).toBe(1);
    expect(leadership.proposeIsr()).toBeUndefined();
    hear(3, leadership.highWatermark);
    expect(leadership.proposeIsr()?.members).toEqual([1, 2, 3]);
  });

  test.for(["hangs", "disconnects"])("releases the high watermark if it %s", (fault) => {
    const { leadership, timers, uncommitted } = behind([100, 100]);
    if (fault === "hangs") timers[0]!();
    else leadership.followerDisconnected(3);
    expect(uncommitted()).toBe(0);
  });

  test.for([
    { why: "gains", lagsMs: [300, 200, 100] },
    { why: "is far behind", lagsMs: [4_000, 4_000] },
    { why: "is demoted", lagsMs: [100, 100], demoted: [3] },
    { why: "lags by more than replica.lag.time.max.ms", lagsMs: [2_000, 2_000], checksPerLag: 8 },
  ])("holds nothing if it $why", ({ lagsMs, demoted, checksPerLag }) => {
    expect(behind(lagsMs, demoted, checksPerLag).uncommitted()).toBe(0);
  });
});
