// A worker's locks, with acks that the test confirms.

import { expect, test } from "vitest";
import { JobLeases } from "../src/jobs/worker/job-leases.ts";
import { JobReports } from "../src/jobs/worker/job-reports.ts";
import { Lease } from "../src/jobs/worker/lease.ts";

test.each(["on its way", "confirmed"])(
  "a delivery that may have crossed the job's accept, which is %s, is returned, and the next one runs",
  (state) => {
    let nowMs = 0;
    let fire = () => {};
    const setTimer = (_ms, callback) => {
      fire = callback;
      return { cancel() {} };
    };
    const acks = [];
    const leases = new JobLeases({
      reports: new JobReports(undefined, "g", () => {}),
      clock: { monotonicMs: () => nowMs, setTimer },
      acks: { add: (lease, action) => acks.push({ lease, action }) },
      processingTimeoutMs: 60_000,
    });
    const deliver = (deliveryCount) => {
      const grant = { partition: { id: { topicId: "t", partition: 0 } }, lockMs: 1_000, lockedAtMs: nowMs };
      const headers = [{ key: "varve.job.result", value: new TextEncoder().encode("1") }];
      const lease = new Lease(leases, grant, { topic: "jobs", partition: 0, offset: 7, headers }, deliveryCount);
      leases.add(lease);
      return lease;
    };
    const first = deliver(1);
    leases.start(first, nowMs);
    void first.handOver().accept(42);
    nowMs = 1_500;
    if (state === "confirmed") leases.ackEnded(acks[0], undefined, undefined);
    else fire();
    expect(leases.start(deliver(2), nowMs)).toBe(false);
    const accept = { kind: "accept", result: { format: "json", bytes: new TextEncoder().encode("42") } };
    expect(acks.map(({ action }) => action)).toMatchObject([accept, { kind: "return" }]);
    expect(leases.start(deliver(2), nowMs)).toBe(true);
  },
);
