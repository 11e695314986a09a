import type { HoldRequest } from "@varve/api";
import { expect, test } from "vitest";
import { LostJobs } from "../src/jobs/worker/lost-jobs.ts";

const partition = { id: { topicId: "orders", partition: 0 } };
const timedOut = { code: "REQUEST_TIMED_OUT", message: "no response" } as const;

function delivery(deliveryCount: number, receivedAtMs: number) {
  return { offset: 7, deliveryCount, grant: { partition, receivedAtMs } };
}

/** The jobs that a worker with these leases lists after a failed acquire. */
async function listedJobs({ running = [], acking = [], unconfirmed = [] }) {
  const requests: HoldRequest[] = [];
  const subscription = { hold: async (request: HoldRequest) => void requests.push(request) };
  const partitions = { subscriptionAt: () => ({ call: ({ send }) => send(subscription) }) };
  const lost = new LostJobs({ partitions, leases: { all: running }, acks: { leases: acking } });
  for (const lease of unconfirmed) lost.ackFailed({ lease, action: { kind: "accept" } }, timedOut);
  lost.acquireFailed(partition);
  await lost.returnAt(1, [partition]);
  return requests[0].received[0];
}

test.each([
  ["an earlier ack has failed", { running: [delivery(2, 900)], unconfirmed: [delivery(1, 100)] }],
  ["an earlier ack is in flight", { running: [delivery(2, 900)], acking: [delivery(1, 100)] }],
  ["an earlier handler still runs", { running: [delivery(2, 900), delivery(1, 100)] }],
])("a worker keeps the latest delivery of a job when %s", async (_, leases) => {
  expect(await listedJobs(leases)).toEqual([7, 7, 2]);
});

test("a worker does not return a job whose ack has failed, since it may have run", async () => {
  expect(await listedJobs({ unconfirmed: [delivery(1, 100)] })).toEqual([7, 7, 1]);
});
