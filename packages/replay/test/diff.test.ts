// How a diff classifies differences, also when they outgrow its window.

import { expect, test, vi } from "vitest";
import { diffTopics } from "../src/index.ts";
import { onStage, orders } from "./stage.ts";

const none = { missing: 0, extra: 0, changed: 0, reordered: 0 };

/** "a1 2" is key a with value 1, then value 2 without a key. */
function records(text: string): { key: string | null; value: string }[] {
  return [...text.matchAll(/([a-z])?(\d+)/g)].map(([, key, value]) => ({ key: key ?? null, value: value! }));
}

const run = (from: number, until: number) => Array.from({ length: until - from }, (_, at) => from + at).join(" ");

test("differences are counted by kind", () =>
  onStage(async ({ varve, create }) => {
    const cases = [
      ["", "", {}],
      ["a1 b1 2", "a1 b1 2", {}],
      ["a1 b1", "", { missing: 2 }],
      ["a1 b1", "a1 a1 b1", { extra: 1 }],
      ["a1 b1 c1 d1", "b1 c1 d1 a1", { reordered: 1 }],
      ["a1 b1 c1 d1 e1", "a1 c2 e1 d1 f1", { missing: 1, extra: 1, changed: 1, reordered: 1 }],
      ["1 2 3", "1 9 3", { changed: 1 }],
      ["1 2 3", "2 3 9", { missing: 1, extra: 1 }],
      ["1 2 1 2 1 2", "1 1 2 1 2", { missing: 1 }],
      ["1 1 1 1", "1 2 1 1", { changed: 1 }],
      [run(0, 200), run(95, 200), { missing: 95 }],
      [`${run(0, 20)} ${run(123, 200)}`, run(0, 200), { extra: 103 }],
      [run(0, 100), `${run(500, 555)} ${run(55, 100)}`, { changed: 55 }],
    ] as const;
    for (const [at, [source, target, expected]] of cases.entries()) {
      await create(`source${at}`, records(source), { partitions: 1 });
      await create(`target${at}`, records(target), { partitions: 1 });
      const report = await diffTopics(varve, { topic: `source${at}` }, { topic: `target${at}` }, { window: 10 });
      expect(report, `${source} / ${target}`).toMatchObject({ ...none, ...expected, equal: source === target });
    }
  }));

test("headers and null values always count, timestamps on request", () =>
  onStage(async ({ varve, cluster, create }) => {
    await create("one", [{ key: "a", value: null }, { value: "1" }, { value: "2" }], { partitions: 1 });
    await cluster.pass(10);
    await create("other", [{ key: "a", value: "" }, { value: "1", headers: { h: "" } }, { value: "2" }], {
      partitions: 1,
    });
    const diff = (timestamps: boolean) =>
      diffTopics(varve, { topic: "one" }, { topic: "other" }, { timestamps, limit: 1 });
    const first = { partition: 0, offset: 0 };
    expect(await diff(false)).toMatchObject({
      changed: 2,
      differences: [{ kind: "changed", key: "a", source: first, target: first }],
    });
    expect(await diff(true)).toMatchObject({ changed: 3 });
  }));

test("topics with different partition counts are compared without order", () =>
  onStage(async ({ varve, create }) => {
    await create("one", orders(140));
    await create("other", [...orders(140).with(9, { key: "c2", value: "new" }).slice(1), { value: "extra" }], {
      partitions: 5,
    });
    for (const window of [5, 45, 1_000]) {
      const report = await diffTopics(varve, { topic: "one" }, { topic: "other" }, { window });
      expect(report).toMatchObject({ missing: 1, extra: 1, changed: 1, reordered: 0, orderChecked: false });
    }
  }));

test("a comparison by keys stops reading again once it has its examples", () =>
  onStage(async ({ varve, create }) => {
    const records = (value: string) => Array.from({ length: 500 }, (_, at) => ({ key: `c${at}`, value }));
    await create("one", records("old"));
    await create("other", records("new"), { partitions: 6 });
    const consume = vi.spyOn(varve, "consume");
    const report = await diffTopics(varve, { topic: "one" }, { topic: "other" }, { window: 10 });
    expect(consume).toHaveBeenCalledTimes(6);
    expect(report).toMatchObject({ equal: false, changed: 20 });
    expect(report.differences).toHaveLength(10);
    expect(report.notes).toContainEqual(expect.stringContaining("lower bounds: up to 480 more records"));
  }));
