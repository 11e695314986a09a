// Contract tests for the message network port: message exchange, backpressure and connection loss.

import { describe } from "vitest";
import { connectionsContract } from "./network-connections.ts";
import { exchangeContract } from "./network-exchange.ts";
import type { NetworkStage } from "./network-harness.ts";
import { leasesContract } from "./network-leases.ts";
import { lossContract } from "./network-loss.ts";
import { pressureContract } from "./network-pressure.ts";
import type { Rig } from "./rig.ts";

export type { NetworkStage } from "./network-harness.ts";

/** @param run gives its script two processes that can reach each other. */
export function networkContract(name: string, run: Rig<NetworkStage>): void {
  describe(`network contract: ${name}`, () => {
    exchangeContract(run);
    pressureContract(run);
    leasesContract(run);
    lossContract(run);
    connectionsContract(run);
  });
}
