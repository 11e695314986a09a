import { Allowance } from "@varve/runtime";
import { expect, test } from "vitest";
import { SizedCache } from "../src/fairness/sized-cache.ts";

test("a full cache evicts the least recently used entry", () => {
  const cache = new SizedCache<string, number>(new Allowance(2_500));
  cache.set("a", 1, 1_000);
  cache.set("b", 2, 1_000);
  cache.get("a");
  cache.set("c", 3, 1_000);
  expect(["a", "b", "c"].filter((key) => cache.get(key) !== undefined)).toEqual(["a", "c"]);
});

test("an entry that exceeds the cache stays only until the next one", () => {
  const cache = new SizedCache<string, number>(new Allowance(2_500));
  cache.set("large", 1, 10_000);
  expect(cache.get("large")).toBe(1);
  cache.set("small", 2, 1);
  expect(cache.get("large")).toBeUndefined();
});
