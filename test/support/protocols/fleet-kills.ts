// Runs a fleet against three real nodes while one after another is killed.

import { setTimeout as delay } from "node:timers/promises";
import { nodeClock, nodeTcp } from "@varve/runtime/node";
import { expect } from "vitest";
import { startProtocolCluster } from "../processes/protocol-cluster.ts";
import type { Fleet, FleetPorts, FleetProtocol } from "./fleet.ts";

export const kills = Number(process.env.VARVE_TEST_KILLS ?? 4);
export const killsMsMax = 120_000 + kills * 30_000;
const patiently = { timeout: 90_000, interval: 50 };

export interface KillPlan {
  readonly enable: readonly FleetProtocol[];
  /** Every other victim leads its first partition. */
  readonly topic: string;
  /** Those of the fleet's counts that must rise too while a node stays down. */
  readonly rising?: readonly string[];
}

/** Ends with the fleet's audit. */
export async function runThroughKills(fleet: Fleet, { enable, topic, rising = [] }: KillPlan): Promise<void> {
  await using cluster = await startProtocolCluster({ enable });
  const ports: FleetPorts = {
    clock: nodeClock,
    tcp: nodeTcp,
    random: Math.random,
    addresses: (protocol) => cluster.protocolAddresses[protocol],
  };
  const running = Promise.all([...fleet.roles.values()].map((role) => role(ports)));
  const progress = async (counts: readonly string[] = []) => {
    const before = fleet.counts;
    await expect.poll(() => fleet.ackedCount, patiently).toBeGreaterThan(fleet.ackedCount + 30);
    for (const name of counts)
      await expect.poll(() => fleet.counts[name], { ...patiently, message: name }).toBeGreaterThan(before[name]!);
  };
  const killAndAudit = async () => {
    for (let kill = 0; kill < kills; kill += 1) {
      await progress();
      const { partitions } = await cluster.varve.admin.describeTopic(topic);
      const victim = (kill % 2 === 0 ? partitions[0]!.leader : undefined) ?? 1 + (kill % 3);
      await cluster.kill(victim);
      // Some stay down until the others have taken over, and some return before that.
      await (kill % 4 < 2 ? progress(rising) : delay(Math.random() * 600));
      await cluster.restart(victim);
    }
    await progress();
    fleet.rest();
    await expect.poll(() => fleet.whyNotSettled(), patiently).toBeUndefined();
    await fleet.audit(ports, patiently.timeout);
  };
  try {
    await Promise.race([killAndAudit(), running]);
  } finally {
    fleet.stop();
    await running;
  }
  console.log(`${fleet.ackedCount} acked`, fleet.counts);
}
