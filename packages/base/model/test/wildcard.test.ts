// Patterns in which `*` stands for any characters.

import { expect, test } from "vitest";
import { wildcard } from "../src/wildcard.ts";

test.each([
  ["*", ""],
  ["orders", "orders"],
  ["orders*", "orders"],
  ["*.eu.*", "orders.eu.paid"],
  ["a**b*b", "abb"],
])("%j matches %j", (pattern, text) => {
  expect(wildcard(pattern)(text)).toBe(true);
});

test.each([
  ["orders", "orders.eu"],
  ["orders.*", "orders-eu"],
  ["eu*", "orders.eu"],
  ["ab*ba", "aba"],
  ["*b*b", "ab"],
  ["*b*a*", "ab"],
])("%j does not match %j", (pattern, text) => {
  expect(wildcard(pattern)(text)).toBe(false);
});
