// A busy log beside many logs that each have one unsynced append in the journal's oldest file.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { appendDurably, batch, machine, open, partition, topicConfig } from "../harness.ts";

const logCount = 300;
const appendCount = 150;
const ring = { journalFiles: 8, journalFileBytes: 131_072, writeFilesMax: 8 };

/** Returns the most logs that were synced while one append waited for its ack. */
async function longestWait(host, unpacedLogsMax) {
  const tuning = { unpacedLogsMax, burstSyncs: 10, burstBytesMin: 16_384, unsyncedMsMax: 600_000 };
  const touched = new Set();
  host.disk.onEffect = (_, __, path) => {
    if (path.endsWith(".log")) touched.add(path);
  };
  const { value } = await host.run(async (ports) => {
    const store = await open(ports, { ...ring, tuning });
    await store.raiseFormat();
    await sleep(ports.clock, 5_000);
    const ids = Array.from({ length: logCount }, (_, number) => partition(number));
    const logs = await Promise.all(ids.map((id) => store.create(id, "orders", topicConfig)));
    await Promise.all(logs.map((log) => appendDurably(ports, log, batch(1, 1))));
    const busy = await store.create(partition(logCount), "orders", { ...topicConfig, "segment.bytes": 1e8 });
    let most = 0;
    for (let count = 0; count < appendCount; count++) {
      touched.clear();
      await appendDurably(ports, busy, batch(1, 10_000));
      most = Math.max(most, touched.size);
    }
    return most;
  });
  return value;
}

test("an unpaced append that finds the ring full waits for most logs", async () => {
  expect(await longestWait(machine(), Number.POSITIVE_INFINITY)).toBeGreaterThan(logCount / 2);
});

test("a paced append waits for a few logs, and survives a power loss", async () => {
  const host = machine();
  expect(await longestWait(host, 10)).toBeLessThan(logCount / 10);
  host.kill("power", "drop");
  const { value } = await host.run(async (ports) =>
    [...(await open(ports, ring)).logs()].reduce((sum, { logEnd }) => sum + logEnd, 0),
  );
  expect(value).toBe(logCount + appendCount);
});
