import { type MetadataImage, replayAll, settingsOf } from "@varve/metadata";
import { expect, test } from "vitest";
import { recordMemory } from "../src/decide/record-memory.ts";
import { removeBroker } from "../src/decide/remove-broker.ts";
import { clusterOf, withBroker } from "./images.ts";

const controllers = [{ nodeId: 9, address: "n9:7000" }];
const cluster: MetadataImage = { ...clusterOf(1, 2, 3), controllers };

function recorded(image: MetadataImage, nodeId: number, figures: Record<string, string>): MetadataImage {
  return replayAll(image, recordMemory(image, nodeId, new Map(Object.entries(figures))).records);
}

test("a node's figures replace its earlier ones", () => {
  const image = recorded(recorded(cluster, 1, { budget: "1 2", "catalog schemas": "3 0" }), 1, { budget: "5 6" });
  expect([...settingsOf(image, "node-memory", 1)]).toEqual([["budget", "5 6"]]);
});

test("the figures of removed brokers and controllers are dropped", () => {
  let image = withBroker(recorded(recorded(cluster, 3, { budget: "1 2" }), 9, { budget: "1 2" }), 3, {
    isFenced: true,
  });
  image = replayAll(image, removeBroker(image, 3).records);
  expect([...image.settings["node-memory"].keys()]).toEqual(["9"]);
  image = recorded({ ...image, controllers: [] }, 1, { budget: "1 2" });
  expect([...image.settings["node-memory"].keys()]).toEqual(["1"]);
});

test("an unknown node and a malformed figure are rejected", () => {
  expect(() => recorded(cluster, 4, { budget: "1 2" })).toThrow(/neither a registered broker nor a voter/);
  expect(() => recorded(cluster, 1, { budget: "large" })).toThrow(/two byte counts/);
});
