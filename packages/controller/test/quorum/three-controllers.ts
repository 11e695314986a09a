// Test fixture: three controllers with fast disks, a fast network and an elected leader.

import { noFaults } from "@varve/sim";
import type { ProposalOutcome } from "../../src/metadata-log.ts";
import { bytesOf } from "../log-listener.ts";
import { Cluster, type ClusterOptions, type Member } from "./cluster.ts";

export const electionTimeoutMs = 500;

export const quick = {
  delayMs: 0.3,
  installMs: 1,
  faults: noFaults,
  streamMessagesMax: 16,
  snapshotBreaks: 0,
} as const;

export async function three(more: Partial<ClusterOptions> = {}): Promise<Cluster> {
  const cluster = new Cluster({ seed: 1, size: 3, electionTimeoutMs, ...quick, ...more });
  for (const member of cluster.members) member.start();
  await cluster.world.runUntil(() => cluster.members.every(({ instance }) => instance?.hasStarted), 1_000);
  await elected(cluster);
  return cluster;
}

/** @param withinMs from now. */
export async function elected(cluster: Cluster, withinMs = 4 * electionTimeoutMs): Promise<Member> {
  await cluster.world.runUntil(() => cluster.leader !== undefined, withinMs);
  return cluster.leader!;
}

/** Proposes at the leader, side by side. */
export async function propose(cluster: Cluster, ...texts: readonly string[]): Promise<ProposalOutcome> {
  const { quorum, machine } = cluster.leader!.instance!;
  if (machine.current.kind !== "leader") throw new Error("no leader is elected");
  return cluster.world.run(quorum!.propose(texts.map(bytesOf), machine.current.term), 60_000);
}

/** All members that are alive have everything. */
export async function level(cluster: Cluster, withinMs = 60_000): Promise<void> {
  const { world, members, promises } = cluster;
  const hasAll = ({ instance }: Member) =>
    instance === undefined || instance.machine.entries.length === promises.committed.length;
  await world.runUntil(() => members.every(hasAll), withinMs);
}

export function followers(cluster: Cluster): readonly Member[] {
  return cluster.members.filter((member) => member !== cluster.leader);
}
