// Consumers on a compacted log, whose offsets have gaps and whose last batches may be empty.

import { expect, test } from "vitest";
import { scenario, toEnd } from "./fixture.ts";

test("every kind of consumer reaches the end of a log whose last records were compacted away", () =>
  scenario({ config: { "log.cleaner.backoff.ms": 1_000 } }, async ({ cluster, varve, until }) => {
    const config = {
      "cleanup.policy": "compact",
      "max.compaction.lag.ms": 1_000,
      "delete.retention.ms": 0,
      "min.cleanable.dirty.ratio": 0,
    };
    await varve.admin.createTopic({ name: "users", partitions: 1, config });
    await varve.send(
      "users",
      ["a", "b", "a", "c", "a"].map((key) => ({ key, value: key })),
    );
    // This group's committed offset ends up in a gap.
    await Array.fromAsync(varve.consume("users", { ...toEnd, group: "resumed", until: { offset: 3 } }));
    await varve.send("users", { key: "a", value: null });
    const offsetsOf = (records: AsyncIterable<{ offset: number }>) => Array.fromAsync(records, ({ offset }) => offset);
    await until(async () => {
      await cluster.pass(5_000);
      return String(await offsetsOf(varve.consume("users", { from: "earliest", until: "end" }))) === "1,3";
    });

    const following = varve.consume("users", { from: "earliest" });
    void offsetsOf(following);
    await following.ready();
    await until(() => following.lag(0) === 0);
    expect(await offsetsOf(varve.consume("users", { ...toEnd, group: "loop" }))).toEqual([1, 3]);
    expect(await offsetsOf(varve.consume("users", { ...toEnd, group: "resumed" }))).toEqual([3]);
    await varve.run("users", { ...toEnd, group: "run", orderBy: "key", concurrency: 2 }, () => {});
    for (const group of ["loop", "resumed", "run"])
      expect(await varve.admin.groups.offsets(group)).toMatchObject([{ offset: 6 }]);
  }));
