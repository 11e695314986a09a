// What one job's lookup, retry and discard read does not grow with the number of other dead letters.

import { type NodeId, queueHeaders } from "@varve/model";
import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

const letterCount = 10_000;
/** The letters take over 40 MB. */
const fetchedBytesMax = 15_000_000;

test("one job's calls read a small part of the dead-letter topic", async () => {
  await using world = await queueWorld();
  const { varve, cluster, run } = world;
  const queue = varve.queue("q");
  const worker = queue.work({ a: (job) => job.reject(new Error("no")) });
  await run(worker.ready());
  const letters = Array.from({ length: letterCount }, (_, at) => ({
    value: "x".repeat(4_000),
    headers: {
      [queueHeaders.jobId]: `job-${at}`,
      "varve.dlq.group": "q",
      "varve.dlq.topic": "q",
      "varve.dlq.partition": "0",
      "varve.dlq.offset": `${100 + at}`,
    },
  }));
  await run(varve.send("dlq.q", letters));
  await run(
    queue.addFlow({ name: "a", data: 1, id: "parent", onChildFailure: "fail", children: [{ name: "a", data: 2 }] }),
  );
  await cluster.pass(3_000);
  worker.close();
  await cluster.restart(1);
  await cluster.pass(10_000);

  const fetched = async () => (await run(varve.admin.describeTraffic(1 as NodeId))).fetchedBytes;
  async function bounded<T>(call: () => Promise<T>): Promise<T> {
    const before = await fetched();
    const result = await run(call());
    expect((await fetched()) - before).toBeLessThan(fetchedBytesMax);
    return result;
  }
  expect(await bounded(() => queue.job("absent").status())).toMatchObject({ state: "unknown" });
  expect(await bounded(() => queue.job("absent").cancel())).toMatchObject({ outcome: "unknown" });
  for (const at of [0, 4_999, letterCount - 1])
    expect(await bounded(() => queue.job(`job-${at}`).status())).toMatchObject({ state: "deadLettered" });
  expect(await bounded(() => queue.job("job-9000").retry())).toMatchObject({ outcome: "redriven" });
  expect(await bounded(() => queue.job("job-9001").discard())).toMatchObject({ outcome: "discarded" });
  expect(await bounded(() => queue.job("job-9001").discard())).toMatchObject({ changed: false });
  expect(await bounded(() => queue.job("parent").retry())).toMatchObject({ outcome: "redriven" });
  await cluster.pass(1_000);
  expect((await run(varve.admin.queues.describe("q"))).counts).toMatchObject({ depth: 3 });
});

test("the committed offset passes other groups' records, in whichever order the letters are settled", async () => {
  await using world = await queueWorld();
  const { varve, run } = world;
  await run(varve.admin.createTopic({ name: "shared", partitions: 1 }));
  await run(varve.queue("q", { deadLetter: "shared" }).add("a", 1));
  const letterOf = (group: string) => ({ value: "x".repeat(1_000), headers: { "varve.dlq.group": group } });
  await run(varve.send("shared", [letterOf("q"), ...Array(5_000).fill(letterOf("other")), letterOf("q")]));
  for (const offset of [5_001, 0])
    expect(await run(varve.admin.queues.discard("q", [{ partition: 0, offset }]))).toMatchObject({ discarded: 1 });
  expect(await run(varve.admin.groups.offsets("q.redrive"))).toMatchObject([{ offset: 5_002 }]);
});
