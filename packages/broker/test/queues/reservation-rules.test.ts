// The rules of a reservation that depend on the exact order of deliveries and state writes.

import { JobQueue, unknownOwner } from "@varve/coordinators";
import { parseQueueConfig } from "@varve/model";
import { expect, test } from "vitest";
import { Reservation } from "../../src/queues/state/reservation.ts";

const observer = { count() {}, finished() {}, admitted() {}, succeededBy() {} };
const now = { wallMs: 0, monotonicMs: 0 };
const plainJob = (offset: number, keyHash = 0) => ({ offset, keyHash, dueMs: 0, isDelayed: false });

/** An empty queue whose offsets from 0 on are durably reserved for SDK workers, or for one holder. */
function reservedQueue(config = {}, reservedFor = unknownOwner) {
  const jobs = new JobQueue(parseQueueConfig(new Map(Object.entries(config))), observer);
  const place = { groupId: "g", leadership: { epochStart: 0 } };
  const reservation = new Reservation(jobs, place);
  const tryRecordDelivery = (offset: number, { keyHash = 0, owner = reservedFor } = {}) =>
    reservation.tryRecordDelivery(
      [{ firstOffset: offset, lastOffset: offset, deliveryCount: 1, recordRuns: [{ keyHash }] }],
      owner,
      0,
    );
  const write = () => reservation.stored(reservation.prepare(true, 0));
  jobs.reset(0, 0);
  tryRecordDelivery(0);
  write();
  return { jobs, place, reservation, tryRecordDelivery, write };
}

test("only offsets that both the durable state and the write in flight reserve are used", () => {
  const { jobs, reservation, tryRecordDelivery } = reservedQueue();
  jobs.append([], 10, 0);
  const inFlight = reservation.prepare(true, 0);
  expect([9, 10, 1_023, 1_024].filter((offset) => tryRecordDelivery(offset))).toEqual([10, 1_023]);
  reservation.stored(inFlight);
  expect(tryRecordDelivery(1_024)).toBe(true);
});

test("a write that finds a backlog removes the reservation", () => {
  const { jobs, reservation, tryRecordDelivery } = reservedQueue();
  reservation.prepare(false, 0);
  expect(jobs.bookkeeping.reservedEnd).toBe(0);
  expect(tryRecordDelivery(0)).toBe(false);
});

test("a job with a key waits until every finished job is stored", () => {
  const { jobs, tryRecordDelivery, write } = reservedQueue({ "share.order": "key" }, 5);
  jobs.append([plainJob(0, 7)], 1, 0);
  jobs.locker("a")(jobs.next(now), now);
  jobs.acknowledge("a", { firstOffset: 0, lastOffset: 0, action: { kind: "accept" } }, now);
  expect(tryRecordDelivery(1, { keyHash: 7 })).toBe(false);
  write();
  expect(tryRecordDelivery(1, { keyHash: 7 })).toBe(true);
});

test("a load locks only the first reserved job of each key", () => {
  const { jobs } = reservedQueue({ "share.order": "key" }, 5);
  jobs.lockWhenRead(3, unknownOwner, now);
  jobs.append([plainJob(0, 7), plainJob(1, 7), plainJob(2, 8)], 3, 0);
  expect(jobs.peek(0, 3).map(({ state }) => state)).toEqual(["locked", "ready", "locked"]);
});

test.each([
  { isTimed: true },
  { isDelayed: true },
  { expiresMs: 1 },
  { priority: 1 },
  { isTracked: true },
  ...[{ deduplication: {} }, { flow: {} }, { origin: 0 }].map((rules) => ({ isTracked: true, anonymous: {}, rules })),
])("a job that is not plain is never reserved: %j", (traits) => {
  const { reservation, tryRecordDelivery } = reservedQueue();
  reservation.exclude([{ ...plainJob(0), ...traits }, plainJob(1)], 9);
  expect([0, 1].filter((offset) => tryRecordDelivery(offset))).toEqual([1]);
});

test("a load inherits only the offsets that can have been delivered", () => {
  const { jobs, place, tryRecordDelivery } = reservedQueue();
  tryRecordDelivery(2);
  expect(new Reservation(jobs, place).inherit()).toBe(3);
  expect(new Reservation(jobs, { ...place, leadership: { epochStart: 5 } }).inherit()).toBe(5);
});

test("a gateway's filtered queue reserves nothing", () => {
  const { jobs, reservation, tryRecordDelivery, write } = reservedQueue({
    "share.filter": '{"header":"color","equals":"red"}',
  });
  reservation.withdraw();
  tryRecordDelivery(0, { owner: 7 });
  write();
  expect(jobs.bookkeeping.reservedEnd).toBe(0);
});
