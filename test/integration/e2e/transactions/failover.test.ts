// `varve.transaction` while brokers fail: what it retries, and what its errors promise.

import { CommitUnknownError, type Transaction } from "@varve/client";
import { expect, test } from "vitest";
import { errorOf, scenario } from "./fixture.ts";

test("the commit is retried at the next coordinator", () =>
  scenario({ brokers: 3 }, async ({ cluster, varve, read, coordinator, until }) => {
    await varve.transaction(async (tx) => {
      await tx.send("out", { value: "a" });
      cluster.kill(await coordinator());
    });
    await until(async () => (await read("out")).length > 0);
    expect(await read("out")).toEqual(["a"]);
  }));

test("a leader's failure neither repeats nor reorders the records in flight", () =>
  scenario({ brokers: 3 }, async ({ cluster, varve, read, until }) => {
    const { leader } = (await varve.admin.describeTopic("out")).partitions[0]!;
    const values = Array.from({ length: 400 }, (_, at) => `${at}`.padEnd(5_000, "."));
    await varve.transaction((tx) => {
      for (const [at, value] of values.entries())
        tx.post("out", { value }, at === 100 ? () => cluster.kill(leader!) : undefined);
    });
    await until(async () => (await read("out")).length > 0);
    expect(await read("out")).toEqual(values);
  }));

test("a commit that gets no response has an unknown outcome, which the next transaction settles", () =>
  scenario({}, async ({ cluster, varve, read }) => {
    const interrupted = varve.transaction(
      async (tx) => {
        await tx.send("out", { value: "unknown" });
        cluster.kill(1);
      },
      { id: "teller" },
    );
    const error = await errorOf(interrupted);
    expect(error).toBeInstanceOf(CommitUnknownError);
    expect(error).toMatchObject({ transactionalId: "teller" });
    await cluster.restart(1);
    await varve.transaction((tx) => tx.send("out", { value: "next" }), { id: "teller" });
    expect(await read("out")).toEqual(["next"]);
  }));

test("whenever the caller gives up, only CommitUnknownError hides a commit", () =>
  scenario({}, async ({ cluster, varve, read }) => {
    const outcomes = new Map<string, string>();
    for (let step = 0; step < 60; step += 1) {
      const controller = new AbortController();
      const body = (tx: Transaction) => {
        void cluster.pass(step * step * 0.002).then(() => controller.abort());
        for (const topic of ["orders", "out"]) tx.post(topic, { value: `${step}` });
      };
      const outcome = await varve.transaction(body, { id: "teller", signal: controller.signal }).then(
        () => "committed",
        (error: unknown) => (error instanceof CommitUnknownError ? "unknown" : "aborted"),
      );
      outcomes.set(`${step}`, outcome);
    }
    const stored = await read("out");
    expect(await read("orders")).toEqual(stored);
    expect(new Set(outcomes.values())).toEqual(new Set(["committed", "unknown", "aborted"]));
    const committed = [...outcomes.keys()].filter((step) => outcomes.get(step) === "committed");
    expect(stored.filter((step) => outcomes.get(step) !== "unknown")).toEqual(committed);
  }));

test("records that an outage has delayed do not join the next transaction", () =>
  scenario({}, async ({ cluster, varve, read }) => {
    const options = { id: "teller", timeoutMs: 2_000 };
    const failing = varve.transaction(async (tx) => {
      await tx.send("out", { value: "aborted" });
      cluster.pause(1, 6_000);
      await tx.send("orders", { value: "delayed" });
    }, options);
    expect(await errorOf(failing)).not.toBeInstanceOf(CommitUnknownError);
    await cluster.pass(5_000);
    await varve.transaction((tx) => ["orders", "out"].map((topic) => tx.post(topic, { value: "next" })), options);
    expect([await read("orders"), await read("out")]).toEqual([["next"], ["next"]]);
  }));
