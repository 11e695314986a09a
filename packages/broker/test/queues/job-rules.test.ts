// Priorities, expiry, pauses and rate limits.

import { expect, test } from "vitest";
import { orders, signal } from "../broker-rig.ts";
import { newEpoch, stateTopic, withJobs } from "./queue-rig.ts";

const job = (value, headers, key) => ({ value, headers, key });
const urgent = (value, priority, key) => job(value, { "varve.priority": priority }, key);
const filler = (count) => Array.from({ length: count }, () => "x".repeat(1_000));

test("higher priorities go first, and equal ones in order, also after a change of leader", () =>
  withJobs(async (rig) => {
    await rig.send([urgent("low", -1), "a", urgent("top", 255), urgent("b", 0), urgent("c", 7), urgent("d", 7)]);
    expect(await rig.values({ maxRecords: 1 })).toEqual(["top"]);
    await rig.commit(newEpoch(orders, 1));
    const order = [];
    for (let left = 5; left > 0; left -= 1) order.push(...(await rig.values({ maxRecords: 1 })));
    expect(order).toEqual(["c", "d", "a", "b", "low"]);
  }));

test.each(["none", "zstd"])("the first urgent job overtakes an unread backlog of %s batches", (codec) =>
  withJobs(async (rig) => {
    for (let batch = 0; batch < 6; batch += 1) await rig.send(filler(500), { codec });
    await rig.acquire({ maxRecords: 1 });
    await rig.send([urgent("now", 1)], { codec });
    expect(await rig.values({ maxRecords: 1 })).toEqual(["now"]);
  }),
);

test("a job of a low priority waits for ordinary ones that are still unread", () =>
  withJobs(async (rig) => {
    for (let batch = 0; batch < 3; batch += 1) await rig.send(filler(400).map((value) => urgent(value, -5)));
    await rig.send(["ordinary"]);
    expect(await rig.values({ maxRecords: 1 })).toEqual(["ordinary"]);
  }));

test("priorities hold across the partitions of one request", () =>
  withJobs(async (rig) => {
    await rig.send(["a", "b", urgent("third", 1)]);
    await rig.send([urgent("low", -1), urgent("first", 9), urgent("second", 8)], { partition: 1 });
    const take = async (maxRecords) => (await rig.values({ partitions: [0, 1], maxRecords })).sort();
    expect([await take(3), await take(2), await take(2)]).toEqual([["first", "second", "third"], ["a", "b"], ["low"]]);
  }, 2));

test("with order per key, a priority overtakes the key's waiting jobs but not its running one", () =>
  withJobs(async (rig) => {
    await rig.configure({ "share.order": "key" });
    await rig.send([job("1", {}, "k"), job("2", {}, "k")]);
    expect(await rig.values()).toEqual(["1"]);
    await rig.send([urgent("3", 1, "k")]);
    expect(await rig.values()).toEqual([]);
    await rig.ack(0);
    expect(await rig.values()).toEqual(["3"]);
  }));

test("a malformed priority or expiry is dead-lettered with the cause", () =>
  withJobs(async (rig) => {
    await rig.configure({ "errors.deadletterqueue.topic.name": "dlq" });
    await rig.send([urgent("1", 256), urgent("2", "high"), job("3", { "varve.expires.at": "-1" })]);
    expect(await rig.values({ maxWaitMs: 500 })).toEqual([]);
    expect((await rig.deadLetters()).map(({ headers }) => headers["varve.dlq.error"])).toEqual([
      'varve.priority is "256", not a whole number from -255 to 255',
      'varve.priority is "high", not a whole number from -255 to 255',
      'varve.expires.at is "-1", not a Unix time in ms',
    ]);
  }));

test("a job expires while it waits, is delayed or backs off, but not while it runs", () =>
  withJobs(async (rig) => {
    const expiry = { "varve.expires.at": Math.floor(rig.clock.wallMs()) + 1_000 };
    const delay = { "varve.deliver.at": Math.floor(rig.clock.wallMs()) + 2_000 };
    await rig.send([
      job("runs", expiry),
      job("fails", expiry),
      job("waits", expiry),
      job("late", { ...expiry, ...delay }),
    ]);
    expect(await rig.values({ maxRecords: 2 })).toEqual(["runs", "fails"]);
    await rig.commit(newEpoch(orders, 1));
    await rig.sleep(3_000);
    expect([await rig.ack(0), await rig.ack(1, "release"), await rig.values()]).toEqual([undefined, undefined, []]);
    expect(await rig.status()).toMatchObject({ depth: 0, accepted: 1, expired: 3, failedDeliveries: 1 });
  }));

test("jobs behind a backlog expire without a worker, into the dead-letter topic if the group asks for that", () =>
  withJobs(async (rig) => {
    await rig.configure({ "errors.deadletterqueue.topic.name": "dlq", "share.expired.dead.letter": true });
    await rig.start();
    for (let batch = 0; batch < 3; batch += 1) await rig.send(filler(400));
    await rig.send([job("stale", { "varve.expires.at": Math.floor(rig.clock.wallMs()) + 1_000, "varve.priority": 0 })]);
    await rig.sleep(15_000);
    const [{ value, headers }] = await rig.deadLetters();
    expect([value, headers["varve.expires.at"], headers["varve.priority"]]).toEqual(["stale", undefined, "0"]);
    expect(headers["varve.dlq.error"]).toBe("the job expired");
    expect(await rig.status()).toMatchObject({ depth: 1_200, expired: 1, deadLettered: 1 });
  }));

test("a pause reaches a waiting worker, says so, and a resume wakes it at once", () =>
  withJobs(async (rig) => {
    const waiting = rig.values({ maxWaitMs: 30_000 });
    await rig.sleep(500);
    await rig.configure({ "share.paused": true });
    await rig.send(["job"]);
    expect(await Promise.race([waiting, rig.sleep(2_000)])).toBeUndefined();
    expect((await rig.status()).problems).toMatchObject([{ kind: "paused" }]);
    const resumedMs = rig.clock.monotonicMs();
    await rig.configure({ "share.paused": false });
    expect(await waiting).toEqual(["job"]);
    expect(rig.clock.monotonicMs() - resumedMs).toBeLessThan(200);
  }));

test("no window has more deliveries than the rate limit, with two workers and changes of leader", () =>
  withJobs(async (rig) => {
    await rig.configure({ "share.rate.limit.jobs": 7 });
    for (const partition of [0, 1]) await rig.send(filler(35), { partition });
    const times = [];
    const served = [0, 0];
    const work = async (partition) => {
      while (times.length < 70) {
        const request = { partitions: [partition], memberId: `m${partition}`, maxRecords: 5, maxWaitMs: 2_000 };
        for (const { count } of await rig.acquire(request).catch(() => rig.sleep(20).then(() => []))) {
          expect(count).toBe(1);
          times.push(rig.clock.monotonicMs());
          if (times.length <= 28) served[partition] += 1;
        }
      }
    };
    const workers = Promise.all([work(0), work(1)]);
    await rig.sleep(2_500);
    await rig.commit(newEpoch(stateTopic, 1));
    await rig.sleep(2_000);
    await rig.commit(newEpoch(orders, 1));
    await workers;
    // A response follows its permits by the time of two writes.
    expect(Math.min(...times.slice(7).map((time, at) => time - times[at]))).toBeGreaterThan(950);
    expect(times.at(-1) - times[0]).toBeLessThan(10_500);
    expect(Math.min(...served)).toBeGreaterThan(4);
  }, 2));

test("raising the rate limit releases waiting jobs at once", () =>
  withJobs(async (rig) => {
    await rig.configure({ "share.rate.limit.jobs": 1, "share.rate.limit.interval.ms": "1h" });
    await rig.send(["1", "2"]);
    expect([await rig.values(), await rig.values({ maxWaitMs: 1_000 })]).toEqual([["1"], []]);
    const waiting = rig.values({ maxWaitMs: 1_000 });
    await rig.configure({ "share.rate.limit.jobs": 2 });
    expect(await waiting).toEqual(["2"]);
  }));

test("a job that is returned at once hands its permit back, unlike one that failed or was held", () =>
  withJobs(async (rig) => {
    await rig.configure({ "share.rate.limit.jobs": 3, "share.rate.limit.interval.ms": "1h" });
    await rig.send(["prefetched", "fails", "held", "next"]);
    expect(await rig.values()).toHaveLength(3);
    const waiting = rig.values({ memberId: "b", maxWaitMs: 900 });
    await rig.sleep(250);
    await rig.ack(1, "release");
    await rig.ack(0, "return");
    expect(await waiting).toEqual(["prefetched"]);
    await rig.sleep(2_000);
    await rig.ack(2, "return");
    expect(await rig.values({ maxWaitMs: 1_000 })).toEqual([]);
  }));

test("a job that was chosen under outdated settings does not waste its permit", () =>
  withJobs(async (rig) => {
    await rig.configure({ "share.rate.limit.jobs": 1, "share.rate.limit.interval.ms": "1h" });
    await rig.start();
    await rig.send(["1", "2"]);
    await rig.configure({ "share.retry.backoff.ms": 5 });
    expect([await rig.values(), await rig.values({ maxWaitMs: 1_000 })]).toEqual([["1"], []]);
  }));

test("advice quotes the queue's name for the shell", () =>
  withJobs(async (rig) => {
    const [groupId, id] = ["a b; c", { topicId: orders, partition: 0 }];
    const set = new Map([["share.paused", "true"]]);
    await rig.api.alterQueueConfig({ groupId, set, unset: [], validateOnly: false }, signal);
    await rig.send(["job"]);
    await rig.api.startQueue(groupId, id, "earliest", undefined, signal);
    const { partitions } = await rig.api.describeQueue(groupId, signal);
    expect(partitions[0].status.value.problems).toMatchObject([{ next: "`varve queue resume 'a b; c'` resumes it" }]);
  }));
