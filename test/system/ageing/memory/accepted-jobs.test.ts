// A backlog that small nodes have accepted turns into far more waiting retries than their heaps hold.

import { expect, test } from "vitest";
import { patiently, restart, type SmallCluster, startSmallCluster } from "./small-cluster.ts";

/** In memory, these retries would take twice the budget, and more than the heap has left. */
const retryCount = Number(process.env.VARVE_TEST_JOBS ?? 300_000);
const heapMebibytes = 128;
const takeOptions = { limit: 2_000, waitMs: 1_000, from: "earliest" } as const;

/** Fails each job for a month, until it gets the one with this value. @returns the number that it has failed. */
async function failUntil({ varve, retry }: SmallCluster, wanted: string): Promise<number> {
  const { jobs } = varve.raw;
  const release = { kind: "release", error: "a planned failure", delayMs: 30 * 86_400_000 } as const;
  const failed = new Set<number>();
  for (let isFound = false; !isFound;) {
    const taken = await retry(() => jobs.take("mail", "mail", takeOptions));
    const others = taken.filter(({ record }) => record.text() !== wanted);
    const found = taken.filter((job) => !others.includes(job));
    const locationsOf = (some) => some.map(({ location }) => location);
    await jobs.acknowledge("mail", locationsOf(others), release);
    await jobs.acknowledge("mail", locationsOf(found), { kind: "accept" });
    for (const { record } of others) failed.add(record.offset);
    isFound = found.length > 0;
  }
  return failed.size;
}

test("a due job runs behind retries that exceed the heap, also after a kill", { timeout: 900_000 }, async () => {
  await using cluster = await startSmallCluster({ heapMebibytes });
  const { varve, nodeIds, retry } = cluster;
  const spilledBytes = async () =>
    (await Promise.all(nodeIds.map((id) => cluster.metric(id, "varve_queue_spilled_bytes")))).reduce((a, b) => a + b);
  await varve.admin.createTopic({ name: "mail", partitions: 1 });
  await varve.admin.queues.create("mail", { topics: ["mail"], orderBy: "key" });
  const producer = varve.producer();
  for (let at = 0; at < retryCount; at += 1) {
    const record = { key: `user-${at}`, value: "fails", headers: { "varve.dedup.id": `mail-${at}` } };
    if (!producer.post("mail", record)) await producer.ready();
  }
  await producer.close();
  await varve.send("mail", [
    { key: "user-0", value: "blocked" },
    { key: "other", value: "due" },
  ]);

  expect(await failUntil(cluster, "due")).toBe(retryCount);
  expect(await spilledBytes()).toBeGreaterThan(0);

  const status = async () => (await retry(() => varve.admin.queues.describe("mail"))).partitions[0]!.status;
  for (const nodeId of nodeIds) {
    await cluster.kill(nodeId);
    await expect.poll(status, patiently).toMatchObject({ depth: retryCount + 1, delayed: retryCount });
    await restart(cluster, nodeId);
  }
  expect(await retry(() => varve.raw.jobs.take("mail", "mail", takeOptions))).toEqual([]);

  await retry(() => varve.queue("mail").purge());
  // The queue keeps a bit for each purged job, in pages that are about half full.
  await expect.poll(spilledBytes, patiently).toBeLessThan(retryCount / 2);
  await retry(() => varve.send("mail", { key: "user-0", value: "new" }));
  expect(await failUntil(cluster, "new")).toBe(0);
  await retry(() => varve.admin.queues.delete("mail"));
  await expect.poll(spilledBytes, patiently).toBe(0);
  expect(cluster.crashes).toEqual([]);
});
