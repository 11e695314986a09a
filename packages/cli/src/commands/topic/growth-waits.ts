// Finds the groups and ordered queues whose moved keys will wait for a backlog, once a topic has grown.

import type { Varve } from "@varve/client";
import { inTime } from "../../queries/in-time.ts";
import { counted, printable } from "../../terminal/table.ts";

const lookUpMsMax = 5_000;

export interface GrowthWait {
  readonly kind: "group" | "queue";
  readonly name: string;
  /** The records of the topic that it has yet to finish. */
  readonly backlog: number;
}

/** Lists those that the user may describe, as far as they can be looked up in time. */
export async function growthWaits(varve: Varve, topic: string, outer: AbortSignal): Promise<GrowthWait[]> {
  const { groups, queues } = varve.admin;
  const found: GrowthWait[] = [];
  const ofGroups = async (signal: AbortSignal) => {
    for (const { groupId: name } of await groups.list({ signal })) {
      const { partitions } = await groups.lag(name, { signal, findHeld: false, allowOffline: true });
      const backlog = partitions.reduce((sum, one) => sum + (one.topic === topic ? one.lag : 0), 0);
      if (backlog > 0) found.push({ kind: "group", name, backlog });
    }
  };
  const ofQueues = async (signal: AbortSignal) => {
    for (const { groupId: name } of await queues.list({ signal })) {
      if ((await queues.config(name, { signal }))["share.order"] !== "key") continue;
      const { partitions } = await queues.describe(name, { signal });
      const backlog = partitions.reduce((sum, one) => sum + (one.topic === topic ? (one.status?.depth ?? 0) : 0), 0);
      if (backlog > 0) found.push({ kind: "queue", name, backlog });
    }
  };
  await Promise.all([ofGroups, ofQueues].map((work) => inTime(varve, lookUpMsMax, outer, work)));
  return found.sort((one, other) => other.backlog - one.backlog);
}

export function growthWaitText({ kind, name, backlog }: GrowthWait): string {
  const records = counted(backlog, kind === "group" ? "record" : "job");
  return `${kind} ${printable(name)} is ${records} behind; a key that moves waits for its old partition's share of them`;
}
