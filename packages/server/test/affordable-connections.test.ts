// The share of the process's file descriptors that a listener's connections may use.

import { expect, test } from "vitest";
import { affordableConnections } from "../src/affordable-connections.ts";

const underLimit = (limit: number | undefined) => ({ disk: { descriptorLimit: () => limit } });

test.each([
  { limit: 128, connections: 64, rule: "half" },
  { limit: 1_024, connections: 512, rule: "half" },
  { limit: 1_280, connections: 640, rule: "half" },
  { limit: 2_048, connections: 1_408, rule: "all but 640" },
  { limit: 3_200, connections: 2_560, rule: "80%" },
  { limit: 4_096, connections: 3_276, rule: "80%, rounded down" },
])("ulimit -n $limit allows $connections connections: $rule", ({ limit, connections }) => {
  expect(affordableConnections(10_000, underLimit(limit))).toBe(connections);
});

test("a setting that the limit can afford is kept", () => {
  expect(affordableConnections(10_000, underLimit(65_536))).toBe(10_000);
  expect(affordableConnections(10, underLimit(128))).toBe(10);
});

test("the setting is kept if the limit is unknown", () => {
  expect(affordableConnections(10_000, underLimit(undefined))).toBe(10_000);
});
