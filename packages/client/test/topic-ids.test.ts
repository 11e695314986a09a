// Choosing the current topic id when brokers disagree.

import type { TopicId } from "@varve/model";
import { expect, test } from "vitest";
import { retiredMsMax, TopicIds, topicIdsMax } from "../src/connection/metadata/topic-ids.ts";

const [first, second] = ["AAAAAAAAAAAAAAAAAAAAAQ", "AAAAAAAAAAAAAAAAAAAAAg"] as [TopicId, TopicId];

test("an id is retired when it is replaced or this client deletes the topic", () => {
  const ids = new TopicIds();
  ids.found("orders", first, "b1", 0);
  expect(ids.isStale("b3", first, 0)).toBe(false);
  ids.found("orders", second, "b2", 1);
  expect(ids.isStale("b3", first, 1)).toBe(true);
  expect(ids.isStale("b3", second, 1)).toBe(false);
  ids.deleted(second, "b4", 2);
  expect(ids.isStale("b2", second, 2)).toBe(true);
});

test("a retired id is restored if the broker that replaced it reports it again", () => {
  const ids = new TopicIds();
  ids.found("orders", second, "b2", 0);
  ids.found("orders", first, "b1", 1);
  expect(ids.isStale("b2", second, 2)).toBe(true);
  expect(ids.isStale("b1", second, 3)).toBe(false);
  expect(ids.isStale("b2", second, 4)).toBe(false);
  ids.found("orders", second, "b2", 5);
  expect(ids.isStale("b3", first, 6)).toBe(true);
});

test("up to 10,000 ids stay retired for ten minutes", () => {
  const ids = new TopicIds();
  ids.deleted(first, "b4", 0);
  expect(ids.isStale("b1", first, retiredMsMax - 1)).toBe(true);
  expect(ids.isStale("b1", first, retiredMsMax)).toBe(false);
  ids.deleted(first, "b4", 0);
  for (let at = 1; at < topicIdsMax; at += 1) ids.deleted(`id ${at}` as TopicId, "b4", 0);
  expect(ids.isStale("b1", first, 0)).toBe(true);
  ids.deleted(second, "b4", 0);
  expect(ids.isStale("b1", first, 0)).toBe(false);
});
