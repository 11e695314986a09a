// A cluster with a producer, groups and workers on every node, and the delays that each of them sees.

import { type HangCluster, type HangPlan, inHangCluster } from "./hung-node-world.ts";

/** The longest time from a send to its ack, to its arrival at each group, and to its start at each queue. */
export interface Delays {
  writes: number;
  groups: number;
  jobs: number;
}

export interface TrafficCluster extends HangCluster {
  /** Writes to every partition for `durationMs`, and waits until every reader has every record. */
  measure(durationMs: number, valueBytes?: number): Promise<Delays>;
}

/** With three coordinator partitions, these ids give each node a group and a queue. */
const readerIds = ["a", "b", "c"];
const sendIntervalMs = 250;
const config = { "offsets.topic.num.partitions": 3, "share.coordinator.state.topic.num.partitions": 3 };

export function inTraffic(plan: HangPlan, scenario: (cluster: TrafficCluster) => Promise<void>): Promise<void> {
  return inHangCluster({ ...plan, config: { ...config, ...plan.config } }, async (cluster) => {
    const { world, varve } = cluster;
    const producer = varve.producer();
    /** Send times, by reader and record. */
    const awaited = new Map<string, number>();
    let delays: Delays = { writes: 0, groups: 0, jobs: 0 };
    let sent = 0;
    const arrived = (kind: keyof Delays, id: string, value: string) => {
      const key = `${kind}${id} ${Number.parseInt(value, 10)}`;
      delays[kind] = Math.max(delays[kind], Math.round(world.nowMs - (awaited.get(key) ?? world.nowMs)));
      awaited.delete(key);
    };
    const textOf = ({ value }: { value: unknown }) => Buffer.from(value as Uint8Array).toString();
    for (const id of readerIds) {
      void varve.work("t", { group: `q${id}`, from: "earliest" }, (job) => arrived("jobs", id, textOf(job)));
      void (async () => {
        for await (const record of varve.consume("t", { group: `g${id}`, from: "earliest" }))
          arrived("groups", id, textOf(record));
      })();
    }
    const readers = ["writes", ...readerIds.flatMap((id) => [`groups${id}`, `jobs${id}`])];
    async function measure(durationMs: number, valueBytes = 10): Promise<Delays> {
      delays = { writes: 0, groups: 0, jobs: 0 };
      for (const untilMs = world.nowMs + durationMs; world.nowMs < untilMs; await world.runFor(sendIntervalMs)) {
        for (const partition of cluster.partitions().keys()) {
          const value = String(++sent).padEnd(valueBytes);
          for (const reader of readers) awaited.set(`${reader} ${sent}`, world.nowMs);
          void producer.send("t", { value, partition }).then(() => arrived("writes", "", value));
        }
      }
      await world.runUntil(() => awaited.size === 0, 60_000);
      return delays;
    }
    await measure(1_000);
    await scenario({ ...cluster, measure });
  });
}

export function longest({ writes, groups, jobs }: Delays): number {
  return Math.max(writes, groups, jobs);
}
