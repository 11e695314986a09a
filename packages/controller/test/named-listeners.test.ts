// When the controller stores a broker's named listeners, and which ones it rejects.

import { brokerAddress, decodeRecord, emptyImage, encodeRecord, replayAll, snapshotRecords } from "@varve/metadata";
import { expect, test } from "vitest";
import { registerBroker } from "./broker-decisions.ts";
import { clusterOf, incarnationOf, registration, uuidOf } from "./images.ts";

const kafka = { name: "kafka", protocol: "kafka", security: "plaintext", address: "n1:9092" };
const listeners = [kafka, { ...kafka, name: "kafka-2", address: "[::1]:19092" }];
const request = registration(1, incarnationOf(1), { listeners });
const isAlive = () => false;

test("listeners survive a snapshot, and a restart without them removes them", () => {
  const empty = clusterOf();
  const image = replayAll(empty, registerBroker(empty, request, isAlive).records);
  const restored = replayAll(emptyImage, [...snapshotRecords(image)].map(encodeRecord).map(decodeRecord));
  const addresses = [0, "kafka", "kafka-2", "kafka-3"].map((id) => brokerAddress(restored.brokers.get(1), id));
  expect(addresses).toEqual(["127.0.0.1:9001", "n1:9092", "[::1]:19092", undefined]);
  const restarted = replayAll(image, registerBroker(image, registration(1, uuidOf(7)), isAlive).records);
  expect(restarted.brokers.get(1)).not.toHaveProperty("listeners");
});

test.each([
  ["two listeners are named kafka", [kafka, kafka]],
  ["the limit is 8", Array.from({ length: 9 }, (_, at) => ({ ...kafka, name: `kafka-${at}` }))],
  ["must match", [{ ...kafka, security: "" }]],
  ["must be host:port", [{ ...kafka, address: "n1" }]],
])("invalid listeners are rejected: %s", (problem, invalid) => {
  const image = clusterOf(1);
  const error = expect.objectContaining({ code: "INVALID_REQUEST", message: expect.stringContaining(problem) });
  expect(() => registerBroker(image, { ...request, listeners: invalid }, isAlive)).toThrow(error);
});
