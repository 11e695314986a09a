// The search for a job id among unread records, on a broker that reads slowly.

import { queueHeaders } from "@varve/model";
import { expect, test, vi } from "vitest";
import { inspectJobs } from "../../src/queues/api/inspect-jobs.ts";

const time = vi.hoisted(() => ({ nowMs: 0 }));

vi.mock("../../src/metadata/read-barrier.ts", () => ({ awaitCurrentMetadata: async () => undefined }));

// Each read takes a second and returns one record, whose id is its offset.
vi.mock("../../src/queues/records/committed-records.ts", () => ({
  async readCommittedRecords(_partition: unknown, _leadership: unknown, offset: number) {
    time.nowMs += 1_000;
    const rules = [{ key: queueHeaders.jobId, value: new TextEncoder().encode(String(offset)) }];
    return { runs: [{ offset, count: 1, timestamp: 0, keyHash: 0, rules }], nextOffset: offset + 1 };
  },
}));

test("a search that runs out of time fails as retriable, and the retry continues it", async () => {
  const clock = { monotonicMs: () => time.nowMs, wallMs: () => time.nowMs, defer: queueMicrotask };
  const led = {
    kind: "leader",
    partition: { topicName: "t", id: { partition: 0 }, history: { logStart: 0 } },
    leadership: { lastStableOffset: 20, highWatermark: 20, epochStart: 0 },
  };
  const context = { broker: { clock, partitions: { led: () => led } }, signal: new AbortController().signal };
  const stalledQueue = { use: async () => 0 };
  const inspection = { groupId: "g", jobId: "8", partitions: [{ id: { partition: 0 }, offset: undefined }] };
  const inspect = () => inspectJobs(context as never, stalledQueue as never, inspection as never);
  expect(await inspect()).toMatchObject([{ kind: "failed", failure: { code: "REQUEST_TIMED_OUT" } }]);
  expect(await inspect()).toMatchObject([{ kind: "ok", value: { job: { offset: 8, state: "ready" } } }]);
});
