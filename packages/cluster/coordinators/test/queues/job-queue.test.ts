// The state of one queue partition: cases that random histories do not reach.

import { deadLetterHopsMax } from "@varve/model";
import { describe, expect, test } from "vitest";
import { deadLetterHeaders, hopsOf, hotKeysMax, queueLimits, toJob } from "../../src/queues/index.ts";
import { StoredQueue } from "./stored-queue.ts";

const accept = { kind: "accept" };
const many = (length, job = {}) => Array.from({ length }, () => job);
const record = (headers) => ({
  offset: 7,
  timestamp: 1_000,
  key: null,
  value: null,
  headers: Object.entries(headers).map(([key, value]) => ({ key, value: Buffer.from(value) })),
});

test("an acknowledgement changes nothing unless the member holds every lock of its range", () => {
  const queue = new StoredQueue();
  queue.append({}, {}, {});
  queue.acquire("a", 2);
  queue.acquire("b", 1);
  expect(queue.acknowledge("a", 0, accept, { lastOffset: 2 })).toBe("INVALID_RECORD_STATE");
  expect(queue.acknowledge("a", 0, accept, { lastOffset: 1, deliveryCount: 2 })).toBe("INVALID_RECORD_STATE");
  expect(queue.offsets()).toEqual([0, 1, 2]);
  expect(queue.acknowledge("a", 0, accept, { lastOffset: 1, deliveryCount: 1 })).toBeUndefined();
  expect(queue.offsets()).toEqual([2]);
});

test("a late accept fails once the job is dead, also at the next leader", () => {
  const queue = new StoredQueue({ "share.delivery.count.limit": 2, "share.retry.backoff.ms": 0 });
  queue.append({}, {});
  queue.acquire("a", 2);
  queue.acknowledge("a", 1, accept);
  queue.nowMs += 60_000;
  expect(queue.acquire("b", 1)).toEqual([0]);
  queue.acknowledge("b", 0, { kind: "reject", cause: "bad" });
  expect(queue.acknowledge("a", 0, accept, { deliveryCount: 1 })).toBe("INVALID_RECORD_STATE");
  queue.jobs.dead.finish(0, "deadLettered");
  queue.store();
  queue.reload();
  expect(queue.acknowledge("a", 0, accept, { deliveryCount: 1 })).toBe("INVALID_RECORD_STATE");
  expect(queue.acknowledge("a", 1, accept, { deliveryCount: 1 })).toBeUndefined();
});

test("a job that is returned after its lock expired stays ahead of its key's next job", () => {
  const queue = new StoredQueue({ "share.order": "key", "share.retry.backoff.ms": 5_000 });
  queue.append({ keyHash: 1 }, { keyHash: 1 });
  expect(queue.acquire("a", 2)).toEqual([0]);
  queue.nowMs += 60_000;
  expect(queue.acquire("b", 2)).toEqual([]);
  expect(queue.acknowledge("a", 0, { kind: "return" })).toBeUndefined();
  expect(queue.acquire("b", 2)).toEqual([0]);
  queue.acknowledge("b", 0, { kind: "release", delayMs: 8_000, cause: "later" });
  queue.nowMs += 5_000;
  expect(queue.acquire("b", 2)).toEqual([]);
  queue.nowMs += 3_000;
  expect(queue.acquire("b", 2)).toEqual([0]);
});

test("a backlog of one key, or of delayed jobs, does not hold back the job behind it", () => {
  const queue = new StoredQueue({ "share.order": "key" });
  queue.append(...many(10_000, { keyHash: 1 }), ...many(10_000, { keyHash: 2, delayMs: 60_000 }), { keyHash: 2 });
  expect(queue.acquire("a", 10)).toEqual([0, 20_000]);
  queue.acknowledge("a", 0, accept);
  expect(queue.acquire("a", 10)).toEqual([1]);
});

test.each([
  [hotKeysMax - 1, false],
  [hotKeysMax, true],
])("with a large backlog in %i keys, whether reading ahead stops is %s", (keyCount, isFull) => {
  const queue = new StoredQueue({ "share.order": "key" });
  for (let at = 0; at < queueLimits.blockedJobsMax + keyCount; at += 1) queue.append({ keyHash: 1 + (at % keyCount) });
  queue.acquire("a", 100);
  expect(queue.jobs.hasManyBlocked).toBe(isFull);
  queue.acknowledge("a", 0, accept);
  expect(queue.jobs.hasManyBlocked).toBe(false);
});

test("finished jobs leave only the head behind", () => {
  const queue = new StoredQueue();
  queue.append(...many(1_000));
  queue.acquire("a", 1_000);
  queue.store();
  queue.acknowledge("a", 0, accept, { lastOffset: 999 });
  queue.store();
  expect([...queue.blocks.keys()]).toEqual([0]);
});

test.each([
  ["reading ahead", (queue) => queue.append(...many(600))],
  ["a reset to an earlier offset", (queue) => queue.jobs.reset(100, 0)],
  [
    "a reset, then reading again",
    (queue) => {
      queue.jobs.reset(100, 0);
      queue.append(...many(700));
    },
  ],
])("no job is lost if only a prefix of the changes of %s is stored", (_, change) => {
  for (let length = 0; length <= 6; length += 1) {
    const queue = new StoredQueue();
    queue.append(...many(600));
    queue.store();
    change(queue);
    queue.store(queue.jobs.takeChanges().slice(0, length));
    queue.reload();
    queue.append(...many(1_200 - queue.jobs.head.readOffset));
    expect(queue.offsets().filter((offset) => offset >= 100)).toEqual(
      Array.from({ length: 1_100 }, (_, at) => 100 + at),
    );
  }
});

test("state of format version 0, as 0.2.0 wrote it, is read", () => {
  const queue = new StoredQueue();
  const head = ["00", "0000000000000000", "4010000000000000", "00000000", "0000000000000000".repeat(6)];
  const jobs = [
    "00",
    "000d0001412e848000000000e40c292c",
    "01170001fffffffe00026e6f",
    "020a412e84b000000000",
    "0308412e848000000000",
  ];
  for (const [index, parts] of [head, jobs].entries()) queue.blocks.set(index, Buffer.from(parts.join(""), "hex"));
  queue.reload();
  expect(queue.jobs.head).toMatchObject({ floor: 0, readOffset: 4 });
  expect(queue.jobs.dead.first(5)).toEqual([{ offset: 1, deliveryCount: 1, cause: "no" }]);
  expect(queue.acquire("b", 4)).toEqual([3]);
  expect(queue.acknowledge("a", 0, { kind: "accept" })).toBeUndefined();
  queue.nowMs += 24;
  expect(queue.acquire("b", 4)).toEqual([2]);
});

test("a head of release 0.2 has no bookkeeping", () => {
  const { jobs, now } = new StoredQueue();
  jobs.restore(
    { index: 0, bytes: Buffer.from(["00", "0000000000000000", "4010000000000000", "00000007"].join(""), "hex") },
    now,
  );
  expect([jobs.head, jobs.bookkeeping.removed]).toEqual([{ floor: 0, readOffset: 4, readEpoch: 7 }, 0]);
});

test.each([false, true])(
  "when the wall clock steps back, a backoff keeps its length and a delay its time (reload: %s)",
  (isReloaded) => {
    const queue = new StoredQueue({ "share.retry.backoff.ms": 3_000 });
    queue.append({}, { delayMs: 3_000 });
    queue.acquire("a", 1);
    queue.acknowledge("a", 0, { kind: "release", cause: "" });
    queue.store();
    queue.wallErrorMs = -600_000;
    if (isReloaded) queue.reload();
    expect(queue.acquire("a", 2)).toEqual([]);
    queue.nowMs += 2_999;
    expect(queue.acquire("a", 2)).toEqual([]);
    queue.nowMs += 1;
    expect(queue.acquire("a", 2)).toEqual([0]);
  },
);

test.each([[[5]], [[4, 200, 0, 0, 56]], [[2, 5, 0]], [[1, 5, 0]], [[0, 5]], [[0, 5, 0, 5, 0]], [[0, 5, 3, 0, 9, 1]]])(
  "the malformed block %j is rejected",
  (bytes) => {
    const { jobs, now } = new StoredQueue();
    expect(() => jobs.restore({ index: 1, bytes: Uint8Array.from(bytes) }, now)).toThrow(
      /block 1 of the queue's state is malformed/,
    );
  },
);

describe("a record's headers", () => {
  test.each([
    [{}, { dueMs: 1_000, isDelayed: false, cause: undefined }],
    [{ "varve.deliver.at": "1500" }, { dueMs: 1_500, isDelayed: false }],
    [{ "varve.deliver.at": "6000" }, { dueMs: 6_000, isDelayed: true }],
    [{ "varve.deliver.at": "6001" }, { cause: expect.stringContaining("exceeds the 5000 ms") }],
    [{ "varve.deliver.at": "1e3" }, { cause: expect.stringContaining('"1e3"') }],
  ])("%j make a job", (headers, job) => {
    const { offset, timestamp, headers: rules } = record(headers);
    expect(toJob({ offset, count: 1, timestamp, keyHash: 0, rules }, 5_000, 2_000)).toMatchObject(job);
  });

  test("count the dead-letter topics that a job has been through", () => {
    const origin = { topic: "t", partition: 0, group: "g", attempts: 1, error: "bad" };
    let letter = record({ own: "kept", "varve.deliver.at": "1", "varve.queue.group": "g" });
    for (let hop = 0; hop < deadLetterHopsMax; hop += 1) {
      letter = record(Object.fromEntries(deadLetterHeaders(letter, origin).map(({ key, value }) => [key, value])));
    }
    expect(letter.headers.map(({ key }) => key).filter((key) => !key.startsWith("varve.dlq."))).toEqual(["own"]);
    expect(hopsOf(letter.headers)).toBe(deadLetterHopsMax);
  });
});
