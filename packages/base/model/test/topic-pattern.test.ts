// The patterns that select a mirror's topics.

import { expect, test } from "vitest";
import { topicMatcher, topicPatternProblem } from "../src/topic-pattern.ts";

const names = ["orders", "orders.eu", "logs-app", "logs-debug", "a", "aba"];

test.each([
  ["orders", ["orders"]],
  ["orders.*", ["orders", "orders.eu"]],
  ["orders|logs-*,!logs-debug", ["orders", "logs-app"]],
  ["!*s*", ["a", "aba"]],
  ["a*a", ["aba"]],
])("%s selects %j", (pattern, selected) => {
  expect(topicPatternProblem(pattern)).toBeUndefined();
  expect(names.filter(topicMatcher(pattern))).toEqual(selected);
});

test.each(["", "a,,b", "^orders$", "orders-[0-9]+", "a b"])("%j is rejected", (pattern) => {
  expect(topicPatternProblem(pattern)).toContain("a topic pattern is");
});
