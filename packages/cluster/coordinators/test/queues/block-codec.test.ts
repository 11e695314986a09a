// The bytes of version 1 of a partition's stored state. Version 0 is in job-queue.test.ts.

import { expect, test } from "vitest";
import { decodeJobs } from "../../src/queues/partition/block-codec.ts";
import { decodeHead, emptyBookkeeping, encodeHead } from "../../src/queues/partition/head-codec.ts";
import { StoredQueue } from "./stored-queue.ts";

const hex = (bytes) => Buffer.from(bytes).toString("hex");

test("a head of version 1 has a stable form", () => {
  const head = { floor: 1, readOffset: 4, readEpoch: 7 };
  const counters = { accepted: 2, cancelled: 3, purged: 4, expired: 5, deduplicated: 6, filtered: 7 };
  const bookkeeping = { ...emptyBookkeeping, ...counters, failedDeliveries: 8, deadLettered: 1, lapsed: [3] };
  const floats = (...starts) => starts.map((start) => start.padEnd(16, "0")).join("");
  const bytes = [
    `01${floats("3ff0", "4010")}00000007`,
    floats("3ff0", "0", "0", "0", "0", "0"),
    floats("4000", "4008", "4010", "4014", "4018", "401c", "4020"),
    floats("4008"),
  ].join("");
  expect(hex(encodeHead(head, bookkeeping).bytes)).toBe(bytes);
  expect(decodeHead({ index: 0, bytes: Buffer.from(bytes, "hex") })).toEqual({ head, bookkeeping });
});

test("a block of version 1 has a stable form", () => {
  const queue = new StoredQueue({ "share.order": "key" });
  queue.append({ priority: 7, keyHash: -2 }, { priority: -2, expiresMs: 2_000_000, isTracked: true }, {});
  const selection = { keyBatching: { jobsPerKey: 2 } };
  queue.jobs.locker("a", selection, 5_000)(queue.jobs.next(queue.now, selection), queue.now);
  queue.store();
  const bytes = [
    "01",
    "00 1d 19 0007 00001388 412eab9000000000 0001 412e848000000000 fffffffe e40c292c",
    "01 00 07 fffe 413e848000000000",
    "02 00 00",
  ]
    .join("")
    .replaceAll(" ", "");
  expect(hex(queue.blocks.get(1))).toBe(bytes);
  expect(decodeJobs({ index: 1, bytes: Buffer.from(bytes, "hex") })).toMatchObject([
    {
      job: { state: "locked", priority: 7, keepsKeyPlace: true, isTracked: false, keyHash: -2, deliveryCount: 1 },
      chosenLock: { durationMs: 5_000, wallDeadlineMs: 1_005_000 },
    },
    { job: { state: "ready", priority: -2, expiresMs: 2_000_000, keepsKeyPlace: false, isTracked: true } },
    { job: { offset: 2, priority: 0, expiresMs: 0, dueMs: 1_000_000 }, chosenLock: undefined },
  ]);
});
