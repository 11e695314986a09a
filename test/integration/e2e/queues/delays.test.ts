// Delayed delivery from the SDK.

import { expect, test } from "vitest";
import { scenario } from "./fixture.ts";

test("a delayed job waits for its time and does not block later ones", () =>
  scenario({}, async ({ cluster, varve, work, until }) => {
    const { run, jobs } = work();
    await run.ready();
    const { timestamp } = await varve.send("jobs", { value: "first" });
    await varve.send("jobs", { value: "tomorrow" }, { delayMs: 86_400_000 });
    await varve.send("jobs", [{ value: "at 8 s", headers: { trace: "t1" } }], { deliverAt: timestamp + 8_000 });
    await varve.producer().send("jobs", await varve.delayed("jobs", { value: "in 4 s" }, { delayMs: 4_000 }));
    await varve.send("jobs", { value: "now" });
    await cluster.pass(3_500);
    expect(jobs.map((job) => job.text())).toEqual(["first", "now"]);
    await until(() => jobs.length === 3);
    expect(await until(() => jobs.length === 4)).toBeGreaterThan(3_500);
    expect(jobs.map((job) => job.text())).toEqual(["first", "now", "in 4 s", "at 8 s"]);
    expect(jobs[3]!.header("trace")).toBe("t1");
  }));

test("a delay beyond a strict retention is rejected before sending", () =>
  scenario({}, async ({ varve, read }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 60_000, "retention.strict": true } });
    const { timestamp } = await varve.send("jobs", { value: "fits" }, { delayMs: 59_000 });
    await expect(varve.send("jobs", { value: "late" }, { delayMs: 61_000 })).rejects.toThrow("retention.ms=60000");
    await expect(
      varve.send("jobs", { value: "old", timestamp: timestamp - 30_000 }, { delayMs: 40_000 }),
    ).rejects.toThrow("retention.ms");
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": -1 } });
    await varve.send("jobs", { value: "kept" }, { delayMs: 61_000 });
    expect((await read("jobs")).map((record) => record.text())).toEqual(["fits", "kept"]);
  }));

test("a malformed delay or a missing topic is rejected", () =>
  scenario({}, async ({ varve }) => {
    for (const options of [
      { delayMs: -1 },
      { delayMs: Number.POSITIVE_INFINITY },
      { deliverAt: Number.NaN },
      { delayMs: 1, deliverAt: 1 },
    ])
      await expect(varve.send("jobs", { value: "a" }, options)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
    await expect(varve.send("typo", { value: "a" }, { delayMs: 1 })).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
  }));

test("closing the client flushes delayed sends, in order", () =>
  scenario({}, async ({ cluster, read }) => {
    const client = await cluster.connect();
    const sends = ["a", "b", "c"].map((value) => client.send("jobs", { value }, { delayMs: 1_000 }));
    await Promise.all([client.close(), ...sends]);
    expect((await read("jobs")).map((record) => record.text())).toEqual(["a", "b", "c"]);
  }));
