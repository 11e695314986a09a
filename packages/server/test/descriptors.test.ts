// How the listeners and the log share the process's file descriptors.

import { defaults, serverConfigTable } from "@varve/model";
import { expect, test } from "vitest";
import { connectionLimits, descriptorBudget } from "../src/connection-limits.ts";

const mqtt = { "mqtt.listener": "127.0.0.1:1883" };
const kafka = { "kafka.listener": ["127.0.0.1:9092"], connections: 10_000 };
const limitsOf = (limit: number | undefined, config: object) =>
  connectionLimits({ ...defaults(serverConfigTable), ...config }, { disk: { descriptorLimit: () => limit } });

test.each([
  [undefined, 100_000],
  [1_048_576, 100_000],
  [20_000, 16_000],
  [2_048, 1_408],
  [256, 128],
])("under a limit of %s descriptors, enabled gateways get %i connections", (limit, gateways) => {
  expect(limitsOf(limit, mqtt)).toEqual({ gateways, kafka: 0 });
  expect(limitsOf(limit, {})).toEqual({ gateways: 0, kafka: 0 });
});

test.each([
  [undefined, 10_000, 10_000],
  [65_536, 10_000, 10_000],
  [4_096, 3_276, 410],
  [1_024, 512, 256],
])(
  "under a limit of %s descriptors, Kafka gets %i connections alone and %i beside gateways",
  (limit, alone, beside) => {
    expect(limitsOf(limit, kafka).kafka).toBe(alone);
    expect(limitsOf(limit, { ...kafka, ...mqtt }).kafka).toBe(beside);
  },
);

test.each([
  [undefined, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY],
  [65_536, 23_868, 63_189],
  [1_024, 624, 816],
])("under a limit of %s descriptors, clients get %d sockets, or %d with gateways and Kafka", (limit, alone, beside) => {
  const socketsOf = (config: object) =>
    descriptorBudget({ ...defaults(serverConfigTable), ...config }, { disk: { descriptorLimit: () => limit } })
      .clientSocketsMax;
  expect(socketsOf({})).toBe(alone);
  expect(socketsOf({ ...mqtt, ...kafka })).toBe(beside);
});
