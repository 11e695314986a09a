// Advice after a rejected request to add or remove a node.

import type { BrokerHealth } from "@varve/client";
import { expect, test } from "vitest";
import {
  addControllerAdvice,
  missingControllers,
  removeNodeAdvice,
} from "../src/commands/cluster/membership-advice.ts";

const broker = (id: number): BrokerHealth => ({
  id,
  address: "",
  epoch: 1,
  rack: "",
  host: "",
  isFenced: false,
  isDraining: false,
});
const cluster = (brokers: readonly number[], controllers: readonly number[], down: readonly number[] = []) => ({
  brokers: brokers.map(broker),
  controllers: controllers.map((id) => ({ id, isUp: !down.includes(id) })),
});

test.each([
  [cluster([1], [1]), "needs the cluster.id"],
  [cluster([1, 2, 3], [1, 2, 3]), "`varve cluster nodes`"],
  [cluster([1, 2, 3], [1, 2, 3], [3]), "controller 3 is down; restart it, or remove it with `varve cluster remove 3`"],
  [cluster([1], [1, 2, 3, 4, 5], [3, 4]), "controllers 3, 4 are down"],
])("failing to add a controller to %j advises: %s", (health, expected) => {
  expect(addControllerAdvice(health)).toContain(expected);
});

test("no controller is missing where all are up", () => {
  expect(missingControllers(cluster([1], [1, 2, 3]))).toBeUndefined();
});

test.each([
  [1, cluster([1], [1]), "The only broker or controller"],
  [1, cluster([1, 2], [1]), "The only broker or controller"],
  [3, cluster([1, 2, 3], [1, 2, 3]), "`varve partition move --from 3 --wait`"],
  [3, cluster([1, 2], [2, 3], [3]), "`varve controller add`"],
  [3, cluster([1, 2], [1, 2, 3], [2, 3]), "a majority"],
])("failing to remove node %i of %j advises: %s", (nodeId, health, expected) => {
  expect(removeNodeAdvice(nodeId, health)).toContain(expected);
});
