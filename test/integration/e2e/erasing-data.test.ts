// Follows docs/erasing-data.md, and searches every file of the nodes' disks for the erased values.

import type { Varve } from "@varve/client";
import { SimDisk } from "@varve/sim";
import { startCluster } from "@varve/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { readPage } from "../../support/examples.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

function* filePaths(disk: SimDisk, directory = disk.root, prefix = ""): Iterable<string> {
  for (const name of directory.names()) {
    const entry = directory.get(name)!;
    if ("names" in entry) yield* filePaths(disk, entry, `${prefix}${name}/`);
    else yield prefix + name;
  }
}

/** Runs the guide's `varve topic alter` commands. */
async function limitTimes(varve: Varve): Promise<void> {
  const commands = [...readPage("docs/erasing-data.md").matchAll(/^varve topic alter (\S+) (.+)$/gm)];
  expect(commands).toHaveLength(5);
  for (const [, topic, flags] of commands) {
    const set = Object.fromEntries([...flags!.matchAll(/--set (\S+)=(\S+)/g)].map(([, key, value]) => [key, value]));
    await varve.admin.alterConfigs(topic!, { set });
  }
}

/** Starts a cluster whose disks can be searched. */
async function start(brokers: number) {
  const locks = vi.spyOn(SimDisk.prototype, "lock");
  const cluster = await startCluster({ brokers, clock: "virtual" });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const disks = [...new Set(locks.mock.contexts as SimDisk[])];
  locks.mockRestore();
  expect(disks).toHaveLength(brokers);
  /** One entry per file that holds the text: "journal" or "segment", or the path of any other file. */
  const placesOf = (text: string) =>
    disks.flatMap((disk) =>
      [...filePaths(disk)]
        .filter((path) => Buffer.from(disk.contents(path)).includes(text))
        .map((path) => (path.endsWith(".journal") ? "journal" : path.endsWith(".log") ? "segment" : path)),
    );
  return { cluster, varve: await cluster.connect(), placesOf };
}

test("a compacted value leaves the journals of all three replicas within an hour", async () => {
  const { cluster, varve, placesOf } = await start(3);
  const config = { "cleanup.policy": "compact", "max.compaction.lag.ms": "10s" };
  await cluster.run(varve.admin.createTopic({ name: "users", partitions: 1, config }));
  await cluster.run(varve.send("users", { key: "ada-key", value: "ada-address" }));
  await cluster.run(varve.send("users", { key: "ada-key", value: null }));
  await cluster.pass(60_000);
  expect(placesOf("ada-address")).toEqual(["journal", "journal", "journal"]);
  await cluster.pass(hourMs - 60_000);
  expect(placesOf("ada-address")).toEqual([]);
});

test("a person's data leaves every file within the times that the guide gives", async () => {
  const { cluster, varve, placesOf } = await start(1);
  const values = ["ada-address", "ada-click", "ada-job", "ada-result", "ada-letter", "ada-error", "ada-delayed"];
  const remaining = () => values.filter((value) => placesOf(value).length > 0);

  async function writeAndErase(): Promise<void> {
    await varve.admin.createTopic({ name: "users", partitions: 1, config: { "cleanup.policy": "compact" } });
    await varve.admin.createTopic({ name: "clicks", partitions: 1 });
    await varve.send("users", [
      { key: "ada-key", value: "ada-address" },
      { key: "alan-key", value: "alan-address" },
    ]);
    await varve.send("clicks", { value: "ada-click" });
    const mail = varve.queue("mail", { jobs: { send: { data: z.string(), result: z.string() }, fail: z.string() } });
    const worker = mail.work({ send: () => "ada-result", fail: (job) => job.reject("ada-error") });
    await worker.ready();
    await mail.add("send", "ada-job");
    await mail.add("fail", "ada-letter");
    await cluster.drained(["mail"]);
    const delayed = await mail.add("send", "ada-delayed", { delayMs: 30 * dayMs });
    await worker.close();
    await limitTimes(varve);
    await varve.send("users", { key: "ada-key", value: null });
    await delayed.cancel();
  }
  await cluster.run(writeAndErase());
  await cluster.pass(10_000);
  expect(remaining()).toEqual(values);
  expect(placesOf("ada-address")).toEqual(expect.arrayContaining(["journal", "segment"]));

  await cluster.pass(hourMs);
  expect(placesOf("ada-address")).toEqual(["segment"]);

  await cluster.pass(dayMs + hourMs);
  expect(remaining()).not.toContain("ada-address");
  await cluster.pass(dayMs + hourMs);
  expect(remaining()).not.toContain("ada-result");
  expect(placesOf("ada-key")).toEqual([]);

  await cluster.pass(6 * dayMs);
  expect(remaining()).toEqual([]);
  expect(placesOf("alan-address")).toEqual(["segment"]);
});
