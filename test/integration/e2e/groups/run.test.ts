// `varve.run`: ordered concurrency, retries, dead letters and revocation.

import { type ConsumerRecord, ProcessingTimeoutError } from "@varve/client";
import { expect, test } from "vitest";
import { aborted, earliest, scenario, toEnd, values } from "./fixture.ts";

const keyed = (count: number, keys: number) =>
  Array.from({ length: count }, (_, at) => ({ key: `k${at % keys}`, value: `${at}` }));

test.each([
  { orderBy: "key", peak: 8 },
  { orderBy: "partition", peak: 3 },
] as const)("records stay in order by $orderBy across retries", ({ orderBy, peak }) =>
  scenario({ partitions: 3 }, async ({ cluster, varve }) => {
    await varve.send("orders", keyed(300, 20));
    const finished: ConsumerRecord[] = [];
    const running = { now: 0, peak: 0 };
    await varve.run("orders", { ...toEnd, concurrency: 8, orderBy }, async (record, { attempt }) => {
      running.peak = Math.max(running.peak, ++running.now);
      await cluster.pass(1 + ((record.offset * 7) % 13));
      running.now -= 1;
      if (record.offset % 11 === 0 && attempt < 3) throw new Error("flaky");
      finished.push(record);
    });
    expect(finished).toHaveLength(300);
    expect(running.peak).toBe(peak);
    for (const records of Map.groupBy(finished, (record) =>
      orderBy === "key" ? record.keyText() : record.partition,
    ).values()) {
      const offsets = records.map(({ offset }) => offset);
      expect(offsets).toEqual(offsets.toSorted((a, b) => a - b));
    }
    expect((await varve.admin.groups.lag("g")).lag).toBe(0);
  }),
);

test("the commit stays below a failing record, and the next run repeats no finished one", () =>
  scenario({}, async ({ varve, committed }) => {
    await varve.send("orders", keyed(30, 10));
    const options = { ...toEnd, concurrency: 4, orderBy: "key" } as const;
    const failing = varve.run("orders", options, ({ offset }) => offset === 3 && Promise.reject(new Error("boom")));
    await expect(failing).rejects.toThrow("orders-0 offset 3: the handler failed on attempt 3: boom");
    expect(await committed()).toEqual([3]);
    const rest: number[] = [];
    await varve.run("orders", options, ({ offset }) => rest.push(offset));
    expect(rest).toEqual([3, 13, 23]);
    expect(await varve.admin.groups.offsets("g")).toMatchObject([{ offset: 30, metadata: "" }]);
  }));

test("a failing record goes to a new dead-letter topic with its origin", () =>
  scenario({}, async ({ varve, committed }) => {
    await varve.send("orders", [{ key: "k", value: "{".repeat(1_048_480), headers: { trace: "t" } }, { value: "1" }]);
    const retry = { when: (error: unknown) => !(error instanceof SyntaxError) };
    await varve.run("orders", { ...toEnd, retry, deadLetter: "orders.dlq" }, (record) => record.json());
    const letters = await Array.fromAsync(varve.consume("orders.dlq", { from: "earliest", until: "end" }));
    expect(letters.map((letter) => [letter.keyText(), letter.value!.length, letter.header("trace")])).toEqual([
      ["k", 1_048_480, "t"],
    ]);
    const origin = ["topic", "partition", "offset", "group", "attempts", "error"].map((name) =>
      letters[0]!.header(`varve.dlq.${name}`),
    );
    expect(origin).toEqual(["orders", "0", "0", "g", "1", expect.stringContaining("JSON")]);
    expect(await committed()).toEqual([2]);
    expect(() => varve.run(/^orders/, { ...toEnd, deadLetter: "orders.dlq" }, () => {})).toThrow("loop forever");
  }));

test("a record that the dead-letter topic rejects is not committed", () =>
  scenario({}, async ({ varve, write, committed }) => {
    await write(0, 0, 1);
    await varve.admin.createTopic({ name: "tiny", config: { "max.message.bytes": 61 } });
    await expect(varve.run("orders", { ...toEnd, deadLetter: "tiny" }, (record) => record.json())).rejects.toThrow(
      "dead-letter topic tiny",
    );
    expect(await committed()).toEqual([0]);
  }));

test("revocation aborts the handler's signal and waits for it, while the kept partition flows", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve, write, join, until }) => {
    await Promise.all([write(0, 0, 3), write(1, 0, 3)]);
    const revoked = Promise.withResolvers<number>();
    const cleanedUp = Promise.withResolvers<void>();
    const handled: string[] = [];
    const run = varve.run(
      "orders",
      { ...earliest, concurrency: 2, retry: { attempts: 1 } },
      async (record, { signal }) => {
        void aborted(signal).then(() => revoked.resolve(record.partition));
        await revoked.promise;
        if (signal.aborted) await cleanedUp.promise;
        signal.throwIfAborted();
        handled.push(record.text());
      },
    );
    await cluster.pass(2_000);
    const other = join();
    const moved = await revoked.promise;
    await cluster.pass(10_000);
    expect(handled).toEqual(values(1 - moved, 0, 3));
    expect(other.events).toEqual([]);
    cleanedUp.resolve();
    await until(() => other.seen.length === 3);
    run.close();
    await run;
  }));

test("a blocked partition does not hold up the others", () =>
  scenario({ partitions: 2 }, async ({ varve, until, committed }) => {
    const value = new Uint8Array(20_000);
    for (let at = 0; at < 100; at += 1) await varve.send("orders", { partition: at % 2, value });
    const limits = { partitionMaxBytes: 20_000, prefetchBytes: 65_536, bufferBytes: 100_000 };
    const retry = { attempts: Number.POSITIVE_INFINITY };
    const run = varve.run(
      "orders",
      { ...earliest, ...limits, retry, concurrency: 2 },
      ({ partition }) => partition === 0 && Promise.reject(new Error("down")),
    );
    await until(async () => (await committed())[1] === 50);
    run.close();
    await run;
    expect(await committed()).toEqual([0, 50]);
  }));

test("a timed-out attempt is retried if it honours its signal, and ends the run if not", () =>
  scenario({}, async ({ varve, write, committed }) => {
    await write(0, 0, 2);
    const errors: unknown[] = [];
    const options = {
      ...toEnd,
      processingTimeoutMs: 1_000,
      closeTimeoutMs: 1_000,
      onError: (error: unknown) => errors.push(error),
    };
    const run = varve.run("orders", options, async ({ offset }, { signal, attempt }) => {
      if (offset === 1) await new Promise(() => {});
      if (attempt === 1) await aborted(signal);
      signal.throwIfAborted();
    });
    await expect(run).rejects.toThrow("orders-0 offset 1 took longer than processingTimeoutMs");
    expect(errors).toEqual([expect.any(ProcessingTimeoutError)]);
    expect(await committed()).toEqual([1]);
  }));

test("close() in a handler finishes that record without aborting it", () =>
  scenario({}, async ({ cluster, varve, write, committed }) => {
    await write(0, 0, 5);
    const run = varve.run("orders", earliest, async ({ offset }, { signal }) => {
      if (offset === 2) run.close();
      await cluster.pass(1_000);
      signal.throwIfAborted();
    });
    await run;
    expect(await committed()).toEqual([3]);
  }));
