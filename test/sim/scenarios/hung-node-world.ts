// A cluster whose nodes the scenarios freeze, and a producer that measures the gaps between acks.

import type { ServerConfig } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect } from "vitest";
import { bothRoles, planServers, type Roles } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";

export const threeNodes: readonly Roles[] = [bothRoles, bothRoles, bothRoles];
const sendIntervalMs = 100;

export interface HangPlan {
  readonly seed?: number;
  readonly recordBytes?: number;
  readonly shape?: readonly Roles[];
  readonly config?: Partial<ServerConfig>;
  readonly topicConfig?: Readonly<Record<string, string | number>>;
}

export interface HangCluster extends SmallCluster {
  /** The state of each partition of the topic "t", which has one per broker. */
  partitions(): readonly { leader: number | undefined; inSyncReplicas: readonly number[]; partitionEpoch: number }[];
  /** Writes to every partition for `durationMs`. @returns each one's longest wait for an ack. */
  writeFor(durationMs: number): Promise<readonly number[]>;
  /** How often any server has logged the message. */
  logged(message: string): number;
  /** A server that is not the active controller. */
  readonly bystander: SupervisedServer;
}

export function inHangCluster(plan: HangPlan, scenario: (cluster: HangCluster) => Promise<void>): Promise<void> {
  const { seed = 1, shape = threeNodes, config, topicConfig = {}, recordBytes = 0 } = plan;
  const plans = planServers(shape, "dmFydmUtc21hbGwtd29ybA", () => ({ ...settings, ...config }));
  return inPlannedCluster(seed, plans, noFaults, async (small) => {
    const { world, varve, observer, servers } = small;
    const count = shape.filter((roles) => roles.includes("broker")).length;
    await world.run(
      varve.admin.createTopic({ name: "t", partitions: count, replicationFactor: 3, config: topicConfig }),
    );
    const value = "record".padEnd(recordBytes);
    const producer = varve.producer();
    const partitions = () => [...observer.topic("t")!.partitions.values()];
    async function writeFor(durationMs: number): Promise<readonly number[]> {
      const untilMs = world.nowMs + durationMs;
      const waitsMs = partitions().map(() => 0);
      const sends: Promise<void>[] = [];
      while (world.nowMs < untilMs) {
        const sentMs = world.nowMs;
        for (const partition of waitsMs.keys()) {
          const acked = () => void waitsMs.splice(partition, 1, Math.max(waitsMs[partition]!, world.nowMs - sentMs));
          sends.push(producer.send("t", { value, partition }).then(acked));
        }
        await world.runFor(sendIntervalMs);
      }
      await world.run(Promise.all(sends), 60_000);
      return waitsMs;
    }
    await writeFor(1_000);
    await scenario({
      ...small,
      partitions,
      writeFor,
      logged: (message) =>
        servers.flatMap(({ node }) => node.logBook.lines).filter((line) => line.message === message).length,
      bystander: servers.findLast((server) => server !== observer.activeController)!,
    });
    expect(small.serverErrors).toEqual([]);
  });
}
