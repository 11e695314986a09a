// Groups that have read what a returning cluster discards: they skip none of the records that take those offsets.

import { expect, test } from "vitest";
import { twoSiteWorld, values } from "./world.ts";

/** Both clusters have two records of `in`, and the group `g` is at their end. The standby is promoted. */
async function afterFailover(nodes = 1) {
  const sites = twoSiteWorld();
  const { run } = sites;
  const [old, promoted] = [await sites.site("a", { nodes }), await sites.site("b")];
  for (const name of ["in", "out"]) await run(old.admin.createTopic({ name, partitions: 1 }));
  await run(old.varve.send("in", values(2, "both")));
  await run(old.admin.groups.seek("g", "latest", { topics: ["in"] }));
  await run(promoted.mirrors.create({ name: "dr", from: old.url }));
  await run(promoted.mirrors.promote("dr"));
  await run(old.varve.send("in", values(2, "lost")));
  await run(promoted.varve.send("in", values(3, "new")));
  async function switchBack() {
    await run(old.mirrors.create({ name: "back", from: promoted.url, discard: true }));
    await run(old.mirrors.promote("back"));
  }
  return { ...sites, old, promoted, switchBack };
}

test.each([1, 3])("a group that only the old cluster of %i has goes back to where the logs differ", async (nodes) => {
  using m = await afterFailover(nodes);
  await m.run(m.old.admin.groups.seek("ahead", "latest", { topics: ["in"] }));
  await m.run(m.old.admin.groups.seek("behind", { offset: 1 }, { topics: ["in"] }));
  await m.switchBack();
  expect(await m.old.offsetsOf("ahead")).toMatchObject([{ offset: 2 }]);
  expect(await m.old.offsetsOf("behind")).toMatchObject([{ offset: 1 }]);
});

test("a group whose member stays through the return gets the source's offset", async () => {
  using m = await afterFailover();
  await m.run(m.old.admin.groups.seek("g", "latest", { topics: ["in"] }));
  await m.run(m.promoted.admin.groups.seek("g", { offset: 3 }, { topics: ["in"] }));
  const member = m.old.varve.consume("in", { group: "g" });
  member.pause();
  const next = member[Symbol.asyncIterator]().next();
  await m.world.runFor(5_000);
  await m.switchBack();
  member.resume();
  expect((await m.run(next)).value.text()).toBe("new1");
});

test("a pipeline that is busy throughout the return commits no output for discarded input", async () => {
  using m = await afterFailover();
  const gate = Promise.withResolvers();
  const start = (until) =>
    m.old.varve.pipeline({ id: "g", topics: "in", timeoutMs: 200_000, until }, async (record, tx) => {
      await gate.promise;
      await tx.send("out", { value: record.text() });
    });
  const busy = start("never");
  const ended = Promise.allSettled([busy]);
  await m.world.runFor(5_000);
  await m.switchBack();
  gate.resolve();
  await m.world.runFor(5_000);
  busy.close();
  await m.run(ended);
  await m.run(Promise.resolve(start("end")));
  await m.world.runFor(1_000);
  expect((await m.old.read("out")).map(({ value }) => value)).toEqual(["new0", "new1", "new2"]);
});

test("dead letters are outstanding again if a discard removes the jobs of their first redrive", async () => {
  using sites = twoSiteWorld();
  const { run, world } = sites;
  const [old, promoted] = [await sites.site("a"), await sites.site("b")];
  const [early, late] = ["early", "late"].map((name) => old.varve.queue(name));
  for (const queue of [early, late]) {
    await run(queue.add("job", 1));
    const worker = queue.work({ job: (job) => job.reject("a planned failure") });
    await world.runFor(3_000);
    worker.close();
    await run(Promise.resolve(worker));
  }
  expect(await run(early.redrive())).toMatchObject({ redriven: 1 });
  await run(promoted.mirrors.create({ name: "dr", from: old.url }));
  await run(promoted.mirrors.promote("dr"));
  expect(await run(late.redrive())).toMatchObject({ redriven: 1 });
  await run(old.mirrors.create({ name: "back", from: promoted.url, discard: true }));
  await run(old.mirrors.promote("back"));
  expect(await run(early.redrive())).toMatchObject({ redriven: 0 });
  expect(await run(late.redrive())).toMatchObject({ redriven: 1 });
});

test.each([1, 2])(
  "a redrive at offset %i is at the source's progress once the first record is copied",
  async (offset) => {
    using m = await afterFailover();
    await m.run(m.promoted.admin.groups.seek("q.redrive", { offset: 1 }, { topics: ["in"] }));
    await m.run(m.old.admin.groups.seek("q.redrive", { offset }, { topics: ["in"] }));
    await m.run(m.old.mirrors.create({ name: "back", from: m.promoted.url, discard: true }));
    for (let step = 0; (await m.old.read("in")).at(-1).value !== "new2"; step += 1) {
      expect(step).toBeLessThan(2_000);
      await m.world.runFor(5);
    }
    expect(await m.old.offsetsOf("q.redrive")).toMatchObject([{ offset: 1 }]);
  },
);
