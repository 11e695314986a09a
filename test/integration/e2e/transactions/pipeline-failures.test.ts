// A pipeline's handler throws: retries, dead letters, and the output of failed attempts.

import type { PipelineHandler } from "@varve/client";
import { expect, test } from "vitest";
import { values } from "../groups/fixture.ts";
import { errorOf, scenario } from "./fixture.ts";

const toEnd = { id: "g", topics: "orders", until: "end", onError: () => {} } as const;

/** Sends before it fails, as often as `failures` says for the offset. */
function failing(failures: Readonly<Record<number, number>>, calls: number[] = []): PipelineHandler {
  return async ({ offset, value }, tx) => {
    calls.push(offset);
    await tx.send("out", { value });
    if (calls.filter((called) => called === offset).length <= (failures[offset] ?? 0))
      throw new TypeError("bad", { cause: new Error("root") });
  };
}

test("a record is retried and then dead-lettered, and failed attempts emit nothing", () =>
  scenario({}, async ({ varve, write, read, committed }) => {
    await write(0, 0, 5);
    const calls: number[] = [];
    const errors: string[] = [];
    await varve.pipeline(
      { ...toEnd, deadLetter: "dead", onError: (_, { offset }, attempt) => errors.push(`${offset}#${attempt}`) },
      failing({ 1: 2, 3: 9, 4: 9 }, calls),
    );
    expect(calls).toEqual([0, 1, 1, 1, 2, 3, 3, 3, 4, 4, 4]);
    expect(errors).toEqual(["1#1", "1#2", "3#1", "3#2", "3#3", "4#1", "4#2", "4#3"]);
    expect([await read("out"), await read("dead"), await committed()]).toEqual([values(0, 0, 3), values(0, 3, 5), [5]]);
    const [letter] = await Array.fromAsync(varve.consume("dead", { from: "start", until: "end" }));
    const header = (name: string) => letter!.header(`varve.dlq.${name}`);
    expect(["topic", "offset", "group", "attempts", "error"].map(header)).toEqual(["orders", "3", "g", "3", "bad"]);
    expect(header("stack")).toMatch(/^TypeError: bad\n {4}at .*Caused by: Error: root/s);
  }));

test("a dead letter aborts with its transaction", () =>
  scenario({}, async ({ cluster, varve, write, read }) => {
    await write(0, 0, 2);
    const options = { ...toEnd, deadLetter: "dead", retry: { attempts: 1 } };
    const stop = new AbortController();
    const stopped = varve.pipeline({ ...options, signal: stop.signal }, async ({ offset }) => {
      if (offset === 0) throw new Error("bad");
      await cluster.pass(1_000);
      stop.abort("stop");
    });
    expect(await errorOf(stopped)).toBe("stop");
    expect([await read("dead"), await read("dead", { isolation: "read-uncommitted" })]).toEqual([[], ["0:0"]]);
    await varve.pipeline(options, failing({ 0: 1 }));
    expect([await read("dead"), await read("out")]).toEqual([["0:0"], ["0:1"]]);
  }));

test("a backoff longer than timeoutMs holds no transaction open, and closing ends it", () =>
  scenario({}, async ({ cluster, varve, write, read, committed }) => {
    await write(0, 0, 3);
    const calls: number[] = [];
    const aborts: unknown[] = [];
    const options = {
      ...toEnd,
      timeoutMs: 1_000,
      retry: { backoffMs: 10_000 },
      onAbort: (error: unknown) => aborts.push(error),
    };
    const pipeline = varve.pipeline(options, failing({ 1: 1, 2: 9 }, calls));
    await cluster.pass(5_000);
    expect([await read("out"), calls]).toEqual([["0:0"], [0, 1]]);
    await cluster.pass(8_000);
    pipeline.close();
    await pipeline;
    expect([await read("out"), calls, await committed(), aborts]).toEqual([["0:0", "0:1"], [0, 1, 1, 2], [2], []]);
  }));

test("without a dead-letter topic the last attempt ends the pipeline, and `when` skips retries", () =>
  scenario({}, async ({ varve, write, read }) => {
    await write(0, 0, 1);
    for (const [retry, attempt] of [
      [{ attempts: 2 }, 2],
      [{ when: () => false }, 1],
    ] as const) {
      const error = await errorOf(varve.pipeline({ ...toEnd, retry }, failing({ 0: 9 })));
      expect(error).toMatchObject({
        name: "HandlerError",
        message: `orders-0 offset 0: the handler failed on attempt ${attempt}: bad`,
      });
    }
    expect(await read("out")).toEqual([]);
  }));

test("a failed call's late sends are dropped, and a successful call may reuse its buffer", () =>
  scenario({}, async ({ cluster, varve, write, read }) => {
    await write(0, 0, 2);
    await varve.pipeline({ ...toEnd, deadLetter: "dead", retry: { attempts: 1 } }, async ({ offset }, tx) => {
      if (offset === 0) {
        void cluster.pass(5).then(() => tx.send("out", { value: "late" }));
        throw new Error("bad");
      }
      const value = Uint8Array.of(97);
      await tx.send("out", { value });
      value[0] = 98;
      await cluster.pass(20);
    });
    expect(await read("out")).toEqual(["a"]);
  }));

test("output too large to hold back is aborted if its attempt fails", () =>
  scenario({}, async ({ varve, write, read }) => {
    await write(0, 0, 4);
    const calls: number[] = [];
    const large = Array(18).fill({ value: new Uint8Array(1_000_000) });
    const options = {
      ...toEnd,
      deadLetter: "dead",
      retry: { attempts: 1 },
      compression: "zstd",
      commitIntervalMs: 5_000,
    } as const;
    await varve.pipeline(options, async ({ offset, value }, tx) => {
      calls.push(offset);
      await tx.send("out", { value });
      if (offset === 1 || offset === 2) await tx.send("out", large);
      if (offset < 3) throw new Error("bad");
    });
    expect([await read("out"), await read("dead"), calls]).toEqual([["0:3"], values(0, 0, 3), [0, 1, 0, 2, 3]]);
  }));

test("a dead letter that cannot be stored ends the pipeline, and names its record", () =>
  scenario({}, async ({ varve, committed }) => {
    await varve.admin.createTopic({ name: "dead", config: { "max.message.bytes": 1_024 } });
    await varve.send("orders", { value: "x".repeat(2_000) });
    const error = await errorOf(varve.pipeline({ ...toEnd, deadLetter: "dead" }, failing({ 0: 9 })));
    expect(error).toMatchObject({ name: "HandlerError", offset: 0, cause: { code: "MESSAGE_TOO_LARGE" } });
    expect(await committed()).toEqual([0]);
  }));

test.each(["run", "pipeline"] as const)(
  "without onError, %s warns of the first failure only, and keeps the stack",
  (kind) =>
    scenario({}, async ({ cluster, write }) => {
      const warnings: string[] = [];
      const varve = await cluster.connect({ onWarning: (message) => warnings.push(message) });
      await write(0, 0, 2);
      const options = { from: "start", until: "end", deadLetter: "dead" } as const;
      const parse = (record: { json(): unknown }) => record.json();
      await (kind === "run"
        ? varve.run("orders", { ...options, group: "g" }, parse)
        : varve.pipeline({ ...options, id: "g", topics: "orders" }, parse));
      expect(warnings).toEqual([
        expect.stringMatching(/^the handler of group g failed at orders-0 offset 0; pass onError.*SyntaxError/),
      ]);
      const stacks = await Array.fromAsync(varve.consume("dead", { from: "start", until: "end" }), (letter) =>
        letter.header("varve.dlq.stack"),
      );
      expect(stacks).toEqual(Array(2).fill(expect.stringMatching(/^SyntaxError: .*\n {4}at JSON.parse/)));
    }),
);
