// A standby on real nodes: it follows a queue's deletions, loses its source, and is promoted by force.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { keyedState } from "@varve/client/state";
import { drained } from "@varve/testing";
import { expect, onTestFinished, test } from "vitest";
import { values } from "../../../packages/backup/test/scenarios/world.ts";
import { patiently, type Site, startSite, timeout } from "../../support/backup/site.ts";
import { expectHistory, keepsHistory, writeHistory } from "./kept-history.ts";

const queues = ["emptied", "deleted"];
const laterJobs = values(20, "later").map(({ value }) => value);

/** Runs a pipeline that numbers its inputs, until it has `total` outputs. */
async function countUpTo({ varve, read }: Site, total: number): Promise<void> {
  const pipeline = varve.pipeline({ id: "count", topics: "in", state: keyedState<number>() }, (_, tx) => {
    const count = tx.state.get("all") ?? 0;
    tx.state.set("all", count + 1);
    return tx.send("out", { value: `v${count}` });
  });
  const isDone = expect.poll(async () => (await read("out")).length, patiently).toBeGreaterThanOrEqual(total);
  await Promise.all([pipeline, isDone.then(() => pipeline.close())]);
}

test("pipelines, queues and compacted topics are right after a forced promotion", { timeout }, async () => {
  const [source, target] = await Promise.all([startSite(keepsHistory), startSite()]);
  const { varve, admin } = source;
  const untilCopied = async (topic: string) =>
    expect.poll(() => target.read(topic), patiently).toEqual(await source.read(topic));
  for (const name of ["in", "out"]) await admin.createTopic({ name, partitions: 1 });
  await writeHistory(source);
  for (const name of queues) await varve.queue(name).add("send", "copied");
  await target.command(`mirror create dr --from varve://${source.address}`);
  for (const name of queues) await untilCopied(name);

  await target.kill();
  await varve.queue("emptied").add("send", "missed");
  await varve.queue("emptied").empty();
  await target.restart();
  await varve.queue("deleted").delete();
  for (const name of queues) for (const job of laterJobs) await varve.queue(name).add("send", job);

  await varve.send("in", values(40));
  await countUpTo(source, 40);
  // A kill leaves the copied offsets behind the copied state only at times. This seek always does.
  const plan = await admin.groups.planSeek("no-pipeline", { offset: 30 }, { topics: ["in"] });
  await admin.groups.applySeek({ ...plan, groupId: "count" });
  await expect.poll(() => target.admin.groups.offsets("count"), patiently).toMatchObject([{ offset: 30 }]);
  for (const name of [...queues, "history", "count.changelog"]) await untilCopied(name);
  await source.kill();
  await target.command("mirror promote dr --force --yes");

  await target.varve.send("in", values(2));
  await countUpTo(target, 42);
  expect(await target.read("out")).toMatchObject(values(42));
  for (const name of queues) {
    const done = new Set<string>();
    target.varve.queue(name).work({ send: ({ data }) => void done.add(data) });
    await expect.poll(() => done.size, patiently).toBeGreaterThanOrEqual(laterJobs.length);
    await drained(target.varve, [name], { timeoutMs: patiently.timeout });
    expect(done, name).toEqual(new Set(laterJobs));
  }
  await expectHistory(target);
});

test("a disk store keeps no state that its cluster has discarded at a return", { timeout }, async () => {
  const [first, second] = await Promise.all([startSite(), startSite()]);
  const directory = mkdtempSync(join(tmpdir(), "varve-state-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  /** Counts one more record of each key. @returns the last count. */
  async function count({ varve }: Site, keys: readonly string[], options = {}): Promise<number> {
    let last = 0;
    await using producer = varve.producer();
    for (const key of keys) await producer.send("in", { key, value: "click" });
    await varve.pipeline({ id: "count", topics: "in", until: "end", state: keyedState(options) }, (record, tx) => {
      last = (tx.state.get(record.keyText()) ?? 0) + 1;
      tx.state.set(record.keyText(), last);
    });
    return last;
  }
  await first.admin.createTopic({ name: "in", partitions: 1 });
  await count(first, ["ada"], { directory });
  await second.command(`mirror create dr --from varve://${first.address}`);
  await second.command("mirror promote dr --yes");

  expect(await count(first, ["ada", "ada"], { directory })).toBe(3);
  // The other cluster's changelog grows past the store's offset.
  await count(second, ["bob", "cy", "dee"]);
  await first.command(`mirror create back --from varve://${second.address} --discard --yes`);
  await first.command("mirror promote back --yes");
  expect(await count(first, ["ada"], { directory })).toBe(2);
});
