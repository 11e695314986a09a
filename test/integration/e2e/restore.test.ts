// `admin.archive.restore` on a simulated cluster: the copy is an ordinary tiered topic.

import type { Varve } from "@varve/client";
import { toOffset } from "@varve/model";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

async function read(varve: Varve, topic: string): Promise<string[]> {
  const lines: string[] = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end", partitions: [0] }))
    lines.push(`${record.offset} ${record.text()}`);
  return lines;
}

test("a restored topic keeps offsets, aborts and settings, takes writes, and outlives its source", async () => {
  await using cluster = await startCluster({ clock: "virtual", tiered: true });
  const varve = await cluster.connect();
  const { admin } = varve;
  const config = { "remote.storage.enable": true, "segment.ms": 1_000, "local.retention.ms": 0, "retention.ms": -1 };
  await cluster.run(admin.createTopic({ name: "orders", partitions: 2, config }));
  for (let at = 0; at < 6; at++) {
    const sent = varve.transaction(async (tx) => {
      await tx.send("orders", { partition: 0, value: `${at}` });
      if (at === 3) throw new Error("abort");
    });
    await cluster.run(sent).catch((error: Error) => expect(error.message).toBe("abort"));
    await cluster.pass(1_500);
  }
  await cluster.run(admin.deleteRecords("orders", [{ partition: 0, before: toOffset(2) }]));
  await cluster.pass(10_000);
  const [sized] = await cluster.run(admin.describeSizes(["orders"]));
  expect(sized?.remoteBytes).toBeGreaterThan(0);
  const original = await cluster.run(read(varve, "orders"));
  expect(original).toEqual(["2 1", "4 2", "8 4", "10 5"]);

  const [source] = await cluster.run(admin.archive.list());
  await expect(cluster.run(admin.archive.restore(source!))).rejects.toMatchObject({ code: "TOPIC_ALREADY_EXISTS" });
  const interrupted = new AbortController();
  const options = { name: "copy", signal: interrupted.signal, onProgress: () => interrupted.abort(new Error("stop")) };
  await expect(cluster.run(admin.archive.restore(source!, options))).rejects.toThrow("stop");
  cluster.kill(1);
  const { partitions } = await cluster.run(admin.archive.restore(source!, { name: "copy" }));
  expect(partitions).toMatchObject([{ startOffset: 2, endOffset: 12 }, { endOffset: 0 }]);
  await cluster.run(cluster.restart(1));

  await cluster.run(admin.deleteTopic("orders"));
  await cluster.pass(30_000);
  expect(await cluster.run(admin.archive.list())).toMatchObject([{ name: "copy" }]);
  await cluster.run(varve.send("copy", { partition: 0, value: "new" }));
  expect(await cluster.run(read(varve, "copy"))).toEqual([...original, "12 new"]);
  const settings = (await cluster.run(admin.describeConfigs("copy"))).filter(({ isSet }) => isSet);
  expect(settings.map(({ key }) => key).sort()).toEqual([...Object.keys(config), "retention.bytes"].sort());
});
