// The scenarios that every client must pass. The SDK is on the other side of each, over gRPC.

import type { Cluster } from "../cluster.ts";
import type { Driver } from "../drivers/driver.ts";
import { testConsuming } from "./consuming.ts";
import { testFailover } from "./failover.ts";
import { testGroups } from "./groups.ts";
import { testProducing } from "./producing.ts";

/** Call this last in a suite: the final scenario kills a node. */
export function testScenarios(cluster: Cluster, driver: Driver): void {
  for (const define of [testProducing, testConsuming, testGroups, testFailover]) define(cluster, driver);
}
