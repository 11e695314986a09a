// Retention of records whose timestamps have already expired when they are written.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { appendDurably, machine, open, partition, topicConfig } from "./harness.ts";
import { batchAt } from "./segments/harness.ts";

test("the active segment keeps old timestamps for retention.ms after its last write", async () => {
  const outcome = await machine(1).run(async (ports) => {
    const store = await open(ports, { retentionCheckMs: 1000 });
    const log = await store.create(partition(0), "t", { ...topicConfig, "retention.ms": 10_000 });
    await appendDurably(ports, log, batchAt(0, { timestampMs: 1000 }));
    log.noteHighWatermark(log.logEnd);
    await sleep(ports.clock, 9000);
    expect(log.logStart).toBe(0);
    await sleep(ports.clock, 4000);
    expect(log.logStart).toBe(1);
  });
  expect(outcome.kind).toBe("finished");
});
