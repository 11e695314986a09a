// Which deliveries wait for no state write, and what a new load makes of them.

import { queueTopicName } from "@varve/model";
import { expect, test } from "vitest";
import { orders, ordersPartition, signal } from "../broker-rig.ts";
import { controllerWith, newEpoch, withQueues } from "./queue-rig.ts";

const worker = { concurrency: 4 };

/** The queue is empty, and has just been used. */
function withReservation(script, settings = {}) {
  const controller = controllerWith();
  return withQueues(
    async (rig) => {
      await rig.configure(settings);
      await rig.send([{ key: "k" }]);
      await rig.acquire(worker);
      await rig.ack(0);
      await script(rig);
    },
    { controller },
  );
}

/** Sends a job to a waiting worker. @returns whether a state write came before its delivery. */
async function waitsForWrite(rig, record = {}, request: object = worker): Promise<boolean> {
  const { log } = [...rig.broker.partitions()].find(({ topicName }) => topicName === queueTopicName);
  const before = log.logEnd;
  const isWritten = rig.acquire({ ...request, maxWaitMs: 1_000 }).then((jobs) => {
    expect(jobs).toHaveLength(1);
    return log.logEnd > before;
  });
  await rig.send([record]);
  return isWritten;
}

test("a new job reaches an SDK worker before its lock is stored", () =>
  withReservation(async (rig) => {
    expect(await waitsForWrite(rig)).toBe(false);
    expect(await waitsForWrite(rig)).toBe(false);
  }));

test("short jobs cost one state write each, also when an earlier job's timer fires while they run", () =>
  withReservation(async (rig) => {
    const { log } = [...rig.broker.partitions()].find(({ topicName }) => topicName === queueTopicName);
    for (let offset = 1; offset <= 20; offset++) {
      await waitsForWrite(rig);
      const before = log.logEnd;
      await rig.sleep(5);
      expect(log.logEnd).toBe(before);
      await rig.ack(offset);
    }
  }));

test.each([
  ["a worker that relies on the order", {}, {}, {}],
  ["a lock of its own duration", {}, {}, { ...worker, lockMs: 5_000 }],
  ["a worker's filter", {}, { headers: { color: "red" } }, { ...worker, filter: '{"header":"color","equals":"red"}' }],
  ["a time of delivery", {}, { headers: { "varve.deliver.at": 1 } }, worker],
  ["an expiry", {}, { headers: { "varve.expires.at": 9e12 } }, worker],
  ["a queue that counts expired locks", { "share.lock.expiry": "count" }, {}, worker],
  ["a rate limit", { "share.rate.limit.jobs": 100 }, {}, worker],
])("the lock is stored first with %s", (_, settings, record, request) =>
  withReservation(async (rig) => expect(await waitsForWrite(rig, record, request)).toBe(true), settings),
);

test.each([{ "varve.job.result": 1 }, { "varve.job.attempts": 3 }])(
  "a job with %j is reserved from feature level 9",
  (headers) =>
    withReservation(async (rig) => {
      expect(await waitsForWrite(rig, { headers })).toBe(true);
      await rig.commit({ kind: "feature-level", level: 9 });
      expect(await waitsForWrite(rig, { headers })).toBe(false);
    }),
);

test("the lock is stored first once the lease has ended", () =>
  withReservation(async (rig) => {
    await rig.sleep(2_001);
    expect(await waitsForWrite(rig)).toBe(true);
  }));

test("a new leader epoch keeps an unstored lock, and takes its worker's accept", () =>
  withReservation(async (rig) => {
    await waitsForWrite(rig);
    await waitsForWrite(rig);
    await rig.commit(newEpoch(orders, 1));
    await rig.sleep(10);
    await rig.send(["later"]);
    expect(await rig.values({ memberId: "b" })).toEqual(["later"]);
    expect(await rig.ack(1)).toBeUndefined();
    await rig.ack(3, "accept", { memberId: "b" });
    await rig.sleep(35_000);
    expect(await rig.acquire({ memberId: "b" })).toMatchObject([{ offset: 2, count: 2 }]);
  }));

test("after a handover, a reserved job that nobody has does not wait", () =>
  withReservation(async (rig) => {
    await rig.send(["undelivered"]);
    await rig.commit(newEpoch(orders, 1));
    await rig.sleep(10);
    expect(await rig.acquire(worker)).toMatchObject([{ value: "undelivered", count: 1 }]);
  }));

test("a record that no consumer acquires ends the reservation", () =>
  withReservation(async (rig) => {
    await rig.send(["waiting"]);
    await rig.sleep(100);
    const { log } = [...rig.broker.partitions()].find(({ topicName }) => topicName === queueTopicName);
    const before = log.logEnd;
    expect(await rig.values(worker)).toEqual(["waiting"]);
    expect(log.logEnd).toBeGreaterThan(before);
  }));

test("a new setting applies to the next job", () =>
  withReservation(async (rig) => {
    await rig.configure({ "share.order": "key" });
    await rig.send([{ key: "k" }, { key: "k" }]);
    expect(await rig.acquire(worker)).toHaveLength(1);
  }));

test("a deleted queue starts again", () =>
  withReservation(async (rig) => {
    await rig.api.deleteQueue("g", undefined, undefined, signal);
    await rig.send(["next"]);
    expect((await rig.acquire(worker)).map(({ offset }) => offset)).toEqual([0, 1]);
  }));

test("a holder gets reserved jobs, and the next leader returns at once those that it never got", () =>
  withReservation(async (rig) => {
    const member = { groupId: "g", memberId: "node", from: "earliest", partitions: [ordersPartition] };
    const credit = { ...member, maxRecords: 1, maxBytes: 1e6, maxWaitMs: Number.POSITIVE_INFINITY };
    const { log } = [...rig.broker.partitions()].find(({ topicName }) => topicName === queueTopicName);
    const first = rig.api.subscribe(() => {});
    await first.hold({ ...member, generation: 1, received: [[]] });
    const receive = async () => {
      const before = log.logEnd;
      const isWritten = first.acquire(credit).then(() => log.logEnd > before);
      await rig.send(["job"]);
      return isWritten;
    };
    // The mark was the SDK workers'.
    expect([await receive(), await receive(), await receive()]).toEqual([true, false, false]);
    await rig.commit(newEpoch(orders, 1));
    expect(await rig.values({ memberId: "other" })).toEqual([]);
    await rig.api.subscribe(() => {}).hold({ ...member, generation: 2, received: [[1, 2, 1]] });
    expect(await rig.acquire({ memberId: "other" })).toMatchObject([{ offset: 3, count: 1 }]);
    expect(await rig.ack(1, "accept", { memberId: "node", lastOffset: 2 })).toBeUndefined();
  }));
