// Commands name the open transaction or the full disk that holds them up.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { server, startServer, varve, varveWith } from "./in-process.ts";

test("consume and group lag name an open transaction, its age and how to abort it", async () => {
  await using client = await connect(server.address);
  await client.admin.createTopic({ name: "held", partitions: 1 });
  await client.send("held", { value: "before" });
  await client.admin.groups.seek("g", "earliest", { topics: ["held"] });
  const note = expect.stringMatching(
    /transaction stuck, open for \d+ s.*held-0 from offset 1.*`varve txn abort stuck`/,
  );
  await client.transaction(
    async (tx) => {
      await tx.send("held", { value: "open" });
      await client.send("held", { value: "after" });
      for (const flags of [[], ["--quiet"], ["-g", "g"], ["--until", "@3"]])
        expect(await varve("consume", "held", ...flags)).toEqual({ code: 0, out: "before\n", err: note });
      for (const flags of [
        ["--until", "@1"],
        ["-n", "1"],
        ["--isolation", "read-uncommitted"],
      ])
        expect(await varve("consume", "held", "--quiet", ...flags)).toMatchObject({ code: 0, err: "" });
      expect(await varve("group", "lag", "g")).toMatchObject({ code: 0, out: note });
      expect(JSON.parse((await varve("group", "lag", "g", "--format", "json")).out)).toMatchObject({
        lag: 2,
        held: [{ topic: "held", stableEnd: 1, transaction: { transactionalId: "stuck" } }],
        notes: [note],
      });
    },
    { id: "stuck" },
  );
});

test("after a restart below disk.free.bytes, health names the disk and a group still reads", async () => {
  const directory = mkdtempSync(join(tmpdir(), "varve-full-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const first = await startServer({ "data.dir": directory });
  {
    await using client = await connect(first.address);
    await client.admin.createTopic({ name: "t" });
    await client.send("t", { value: "a" });
  }
  await first.stop();
  const full = await startServer({ "data.dir": directory, "disk.free.bytes": "9000000000000000" });
  onTestFinished(() => full.stop());
  const run = (...words: string[]) => varveWith({ VARVE_BOOTSTRAP: full.address }, ...words);
  expect(await run("cluster", "health")).toMatchObject({
    code: 7,
    out: expect.stringContaining("is below disk.free.bytes"),
  });
  expect(JSON.parse((await run("cluster", "health", "--format", "json")).out)).toMatchObject({
    isHealthy: false,
    warnings: [],
    findings: [{ kind: "disk-full", severity: "problem" }],
  });
  expect(await run("consume", "t", "-g", "g")).toMatchObject({ code: 0, out: "a\n" });
  expect(await run("consume", "t", "-g", "g")).toMatchObject({ code: 0, out: "" });
  expect(await run("topic", "create", "more")).toMatchObject({ err: expect.stringContaining("bytes free") });
});
