// Records that a group leaves unfinished, skips or is stuck on are repeated or reported. In virtual time.

import type { Varve } from "@varve/client";
import { expect, test } from "vitest";
import { aborted, earliest, scenario, toEnd } from "./fixture.ts";

const findingsOf = async (varve: Varve) => (await varve.admin.describeHealth()).findings;
const notesOf = async (varve: Varve) => (await varve.admin.groups.lag("g")).notes;

test.for([
  { readsSignal: true, repeated: 1 },
  { readsSignal: false, repeated: 0 },
])("a handler that returns after a revocation: %o", ({ readsSignal, repeated }) =>
  scenario({ partitions: 2 }, async ({ cluster, varve, write, join }) => {
    await Promise.all([write(0, 0, 1), write(1, 0, 1)]);
    const run = varve.run("orders", { ...earliest, concurrency: 2 }, (_, context) =>
      Promise.race([cluster.pass(20_000), ...(readsSignal ? [aborted(context.signal)] : [])]),
    );
    await cluster.pass(2_000);
    const other = join();
    await cluster.pass(30_000);
    expect(other.events).toEqual([expect.stringMatching(/^assigned/)]);
    expect(other.seen).toHaveLength(repeated);
    run.close();
    await run;
  }),
);

test("a handler that returns because the run was aborted leaves its record uncommitted", () =>
  scenario({}, async ({ cluster, varve, write, readRest }) => {
    await write(0, 0, 1);
    const stop = new AbortController();
    const run = varve.run("orders", { ...earliest, signal: stop.signal }, (_, { signal }) => aborted(signal));
    await cluster.pass(2_000);
    stop.abort(new Error("deploy"));
    await expect(run).rejects.toThrow("deploy");
    expect(await readRest()).toEqual(["0:0"]);
  }));

test("returning after the processing timeout finishes the record, with one warning", () =>
  scenario({}, async ({ cluster, write, committed }) => {
    await write(0, 0, 2);
    const warnings: string[] = [];
    const varve = await cluster.connect({ onWarning: (text) => warnings.push(text) });
    await varve.run("orders", { ...toEnd, processingTimeoutMs: 1_000 }, (_, { signal }) => aborted(signal));
    expect(await committed()).toEqual([2]);
    expect(warnings).toEqual([expect.stringMatching(/orders-0 offset 0.*throwIfAborted\(\)/)]);
  }));

test("a stopped group's deleted records and expiring offsets are reported", () =>
  scenario({ config: { "offsets.retention.minutes": 4 } }, async ({ cluster, varve, write, readRest }) => {
    await write(0, 0, 1);
    await readRest();
    await write(0, 1, 5);
    await cluster.pass(100_000);
    expect(await findingsOf(varve)).toEqual([]);
    await varve.admin.deleteRecords("orders", [{ partition: 0, before: 3 }]);
    await cluster.pass(30_000);
    expect(await findingsOf(varve)).toMatchObject([
      { kind: "group-offsets-expiring" },
      { kind: "group-records-deleted" },
    ]);
    expect(await notesOf(varve)).toEqual([
      expect.stringContaining("offsets expire in 1 min"),
      expect.stringMatching(/^2 unread records were/),
    ]);

    const warnings: string[] = [];
    const returning = await cluster.connect({ onWarning: (text) => warnings.push(text) });
    await returning.run("orders", toEnd, () => {});
    expect(warnings).toEqual([expect.stringContaining("group g skips 2 unread records of orders-0")]);
    await cluster.pass(6_000);
    expect(await findingsOf(varve)).toEqual([]);
  }));

test("a record that is retried for a minute is named, but not one that has just arrived", () =>
  scenario({}, async ({ cluster, varve, write }) => {
    const run = varve.run(
      "orders",
      { ...earliest, retry: { attempts: Number.POSITIVE_INFINITY }, onError() {} },
      ({ offset }) => {
        if (offset === 1) throw new Error("poison");
      },
    );
    await cluster.pass(90_000);
    await write(0, 0, 2);
    await cluster.pass(50_000);
    const reported = { kind: "group-waiting", clientError: "poison" };
    expect(await findingsOf(varve)).toMatchObject([reported]);
    await cluster.pass(25_000);
    expect(await findingsOf(varve)).toMatchObject([reported, { kind: "group-stalled", severity: "warning" }]);
    expect(await notesOf(varve)).toEqual([
      expect.stringMatching(/no progress at orders-0 offset 1 .*--partition 0 --to @2/),
    ]);
    run.close();
    await run;
    await cluster.pass(40_000);
    expect(await findingsOf(varve)).toEqual([]);
  }));

test("a partition that waits its turn behind another's backlog gets no advice to skip", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve, write }) => {
    await Promise.all([write(0, 0, 100), write(1, 0, 100)]);
    await varve.admin.groups.seek("g", "earliest", { topics: ["orders"] });
    const run = varve.run("orders", { ...earliest, concurrency: 2 }, ({ partition }, { signal }) =>
      partition === 0 ? cluster.pass(1_000) : aborted(signal),
    );
    await cluster.pass(80_000);
    expect(await notesOf(varve)).toEqual([expect.stringMatching(/no progress at orders-1 .*wait its turn[^@]*$/)]);
    run.close();
    await run;
  }));

test("a stall continues across restarts of the only member", () =>
  scenario({}, async ({ cluster, varve, write }) => {
    await write(0, 0, 1);
    for (let starts = 0; starts < 7; starts += 1) {
      const run = varve.run("orders", { ...earliest, retry: { attempts: 1 }, onError() {} }, () =>
        Promise.reject(new Error("crash")),
      );
      await expect(run).rejects.toThrow();
      await cluster.pass(12_000);
    }
    expect(await findingsOf(varve)).toMatchObject([{ kind: "group-stalled" }]);
  }));

test("an open transaction is no stall, whichever broker leads the partition", () =>
  scenario({ brokers: 3, partitions: 3 }, async ({ cluster, varve, join }) => {
    const records = [0, 1, 2].map((partition) => ({ partition, value: "held" }));
    const body = varve.transaction((tx) => tx.send("orders", records).then(() => new Promise(() => {})), {
      timeoutMs: 120_000,
    });
    body.catch(() => {});
    join();
    await cluster.pass(75_000);
    expect(await findingsOf(varve)).toMatchObject([{ kind: "open-transaction" }]);
  }));
