// Which deliveries count as attempts, and acknowledgements that come late or twice.

import { expect, test } from "vitest";
import { orders, signal } from "../broker-rig.ts";
import { withJobs } from "./queue-rig.ts";

const settings = { "errors.deadletterqueue.topic.name": "dlq", "share.record.lock.duration.ms": 1_000 };
const numbers = (count) => Array.from({ length: count }, (_, at) => `${at}`);

test.each([
  [5, [100, 100, 64, 8, 1]],
  [3, [100, 100, 1]],
  [1, [100, 1]],
  [7, [100, 100, 64, 8, 1, 1, 1]],
])(
  "with %i attempts, a job that kills its workers has fewer and fewer neighbours, and alone is dead-lettered",
  (limit, expected) =>
    withJobs(async (rig) => {
      await rig.configure({ ...settings, "share.delivery.count.limit": limit });
      await rig.send(numbers(100));
      const crashes = [];
      const done = [];
      for (let jobs = await rig.acquire(); jobs.length > 0; jobs = await rig.acquire()) {
        if (jobs.some(({ offset }) => offset === 20)) {
          crashes.push(jobs.length);
          await rig.sleep(1_100);
        } else {
          for (const { offset } of jobs) done.push(await rig.ack(offset));
        }
      }
      expect(crashes).toEqual(expected);
      expect(done).toEqual(new Array(99).fill(undefined));
      expect((await rig.deadLetters()).map(({ value }) => value)).toEqual(["20"]);
    }),
);

test("a suspect is withheld from a worker that would run it beside others", () =>
  withJobs(async (rig) => {
    await rig.configure({ ...settings, "share.delivery.count.limit": 1 });
    await rig.send(numbers(2));
    const request = { groupId: "g", memberId: "a", partitions: [{ topicId: orders, partition: 0 }], from: "earliest" };
    const acquire = async (concurrency) =>
      (await rig.api.acquire({ ...request, maxRecords: 9, maxBytes: 1e6, maxWaitMs: 60_000, concurrency }, signal))[0]
        .value;
    // However few its attempts, a job takes all steps, so that one crash does not make a worker serial.
    for (const concurrency of [100, 100, 64, 8]) {
      expect(await acquire(concurrency)).toMatchObject({
        ranges: [{ firstOffset: 0, lastOffset: 1 }],
        hasSuspects: false,
      });
      await rig.sleep(1_100);
    }
    expect(await acquire(2)).toMatchObject({ ranges: [], hasSuspects: true });
    expect((await rig.api.describeQueue("g", signal)).partitions[0].status.value.problems).toMatchObject([
      { kind: "suspects" },
    ]);
    expect(await acquire(1)).toMatchObject({ ranges: [{ firstOffset: 0, lastOffset: 0 }], hasSuspects: true });
  }));

test("a neighbour's crash leaves a job all its attempts", () =>
  withJobs(async (rig) => {
    await rig.configure({ ...settings, "share.delivery.count.limit": 3 });
    await rig.send(["a"]);
    await rig.acquire();
    rig.api.releaseMember("g", "a");
    let failures = 0;
    for (; (await rig.acquire()).length > 0; failures += 1) await rig.ack(0, "release");
    expect(failures).toBe(3);
  }));

test("a late accept counts unless another worker has the job, and an accept can be repeated", () =>
  withJobs(async (rig) => {
    await rig.configure(settings);
    await rig.send(["taken", "own again", "free"]);
    await rig.acquire();
    await rig.sleep(1_100);
    await rig.acquire({ memberId: "b", maxRecords: 1 });
    await rig.acquire({ maxRecords: 1 });
    expect([await rig.ack(0), await rig.ack(1), await rig.ack(2), await rig.ack(2)]).toEqual([
      "INVALID_RECORD_STATE",
      undefined,
      undefined,
      undefined,
    ]);
    expect(await rig.states()).toEqual(["0 locked"]);
    expect(rig.metrics.value("varve_queue_jobs_total", { event: "accepted" })).toBe(2);
  }));

test("an accept is rejected for a job that was never delivered, is dead-lettered, or does not exist", () =>
  withJobs(async (rig) => {
    await rig.configure(settings);
    await rig.send(["dead", "waiting"]);
    await rig.acquire({ maxRecords: 1 });
    await rig.ack(0, "reject");
    await rig.sleep(500);
    expect([await rig.ack(0), await rig.ack(1), await rig.ack(2)]).toEqual(new Array(3).fill("INVALID_RECORD_STATE"));
  }));
