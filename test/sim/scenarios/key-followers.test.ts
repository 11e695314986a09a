// Followers of a quiet key, and readers of one with an invalid record.

import { topic } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { keyWorld } from "./key-world.ts";

test.each([0, 20_000, 30_000])(
  "a follower outlasts the deletion of other keys' records after %i ms",
  async (delayMs) => {
    await using world = await keyWorld();
    const { varve, run, cluster } = world;
    const quiet = varve.key("t", "quiet");
    const next = quiet.follow().next();
    await cluster.pass(100);
    await run(varve.send("t", Array(5).fill({ key: "other", value: "" })));
    await cluster.pass(delayMs);
    await run(varve.admin.deleteRecords("t", [{ partition: 0, before: 5 }]));
    await run(quiet.append({ value: "new" }));
    expect((await run(next)).value!.text()).toBe("new");
  },
);

test("a follower gets a record that is committed as it is appended", async () => {
  await using world = await keyWorld({ config: { durability: "replicated" } });
  const quiet = world.varve.key("t", "quiet");
  const next = quiet.follow().next();
  await world.cluster.pass(100);
  for (const value of ["1", "2"]) await world.run(quiet.append({ value }));
  expect((await world.run(next)).value!.text()).toBe("1");
});

test("`return` ends a follower that waits", async () => {
  await using world = await keyWorld();
  const records = world.varve.key("t", "quiet").follow();
  const next = records.next();
  await world.cluster.pass(100);
  const startMs = world.cluster.now();
  await world.run(records.return());
  expect(await next).toEqual({ done: true, value: undefined });
  expect(world.cluster.now() - startMs).toBeLessThan(100);
});

test("a follower fails soon after its topic's index is turned off", async () => {
  await using world = await keyWorld();
  const { varve, run, cluster } = world;
  const next = varve.key("t", "quiet").follow().next().catch(String);
  await cluster.pass(100);
  const startMs = cluster.now();
  await run(varve.admin.alterConfigs("t", { set: { "key.index": false } }));
  expect(await run(next)).toContain("has no key index");
  expect(cluster.now() - startMs).toBeLessThan(2_000);
});

test("`onInvalid` gets a reader of a typed key past a record that the schema rejects", async () => {
  await using world = await keyWorld();
  const { varve, run } = world;
  await run(
    varve.send(
      "t",
      ["junk", null, "1"].map((value) => ({ key: "a", value })),
    ),
  );
  const log = varve.key(topic("t", z.number()), "a");
  await expect(run(log.read())).rejects.toMatchObject({ name: "InvalidRecordError" });
  const skipped: unknown[] = [];
  const onInvalid = (error: unknown) => skipped.push(error);
  expect((await run(log.read({ onInvalid }))).records).toMatchObject([{ value: 1 }]);
  expect((await run(log.follow({ onInvalid }).next())).value).toMatchObject({ value: 1 });
  expect(skipped).toHaveLength(4);
});
