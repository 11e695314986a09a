// Consumer groups: throughput against assigned consumption, takeover time, and the cost of idling.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type ConsumedBatch, type ConsumerRecord, connect, type Varve } from "@varve/client";
import { type BrokerProcess, spawnBroker } from "../broker-process.ts";
import { startCluster } from "../cluster-processes.ts";
import { cpuSeconds, residentBytes } from "../load/proc.ts";
import { interleaved, type OpenRow, type Row, type RunContext, shown } from "../row.ts";

/** Opens a row whose pairs share one broker and one client. */
async function onOneBroker(
  { directory }: RunContext,
  prepare: (varve: Varve, broker: BrokerProcess) => Promise<OpenRow["pair"]>,
): Promise<OpenRow> {
  await using stack = new AsyncDisposableStack();
  const broker = stack.adopt(await spawnBroker({ directory }), (process) => process.remove());
  const pair = await prepare(stack.use(await connect(broker.address)), broker);
  const resources = stack.move();
  return { pair, close: () => resources.disposeAsync() };
}

/** Records per second from the first delivery to the last, so joining and leaving do not count. */
async function rate(records: number, read: (count: () => void) => Promise<void>): Promise<number> {
  let [seen, firstMs, lastMs] = [0, 0, 0];
  await read(() => {
    seen += 1;
    if (seen === 1) firstMs = performance.now();
    if (seen === records) lastMs = performance.now();
  });
  if (seen !== records) throw new Error(`read ${seen} of ${records} records`);
  return (1_000 * records) / (lastMs - firstMs);
}

const nearAssigned = { unit: "records/s", goal: { kind: "ratio at least", ratio: 0.9 } } as const;

export const groupConsume: Row = {
  name: "group-consume",
  about: "one group member reads 4 million records of 100 B from 8 partitions, against a consumer without a group",
  measures: {
    "by record": nearAssigned,
    "by batch": nearAssigned,
    "run, 64 at once by key": { unit: "records/s", goal: shown },
  },
  open: (context) =>
    onOneBroker(context, async (varve) => {
      const records = context.isQuick ? 100_000 : 4_000_000;
      await varve.admin.createTopic({ name: "bench", partitions: 8 });
      await using producer = varve.producer({ lingerMs: 5 });
      const value = new Uint8Array(100);
      for (let at = 0; at < records; at += 1)
        if (!producer.post("bench", { key: `k${at % 10_000}`, value })) await producer.ready();
      const range = { from: "earliest", until: "end" } as const;
      const byRecord = (consumer: AsyncIterable<ConsumerRecord>) =>
        rate(records, async (count) => {
          for await (const _ of consumer) count();
        });
      const byBatch = (batches: AsyncIterable<ConsumedBatch>) =>
        rate(records, async (count) => {
          for await (const batch of batches) batch.forEach(count);
        });
      let groups = 0;
      const inNewGroup = () => ({ ...range, group: `bench-${groups++}` });
      return async (at) => {
        const [grouped, assigned, groupedBatches, assignedBatches, run] = await interleaved(at, [
          () => byRecord(varve.consume("bench", inNewGroup())),
          () => byRecord(varve.consume("bench", range)),
          () => byBatch(varve.consume("bench", inNewGroup()).batches()),
          () => byBatch(varve.consume("bench", range).batches()),
          () =>
            rate(records, (count) => varve.run("bench", { ...inNewGroup(), concurrency: 64, orderBy: "key" }, count)),
        ] as const);
        return {
          "by record": { value: grouped, floor: assigned },
          "by batch": { value: groupedBatches, floor: assignedBatches },
          "run, 64 at once by key": { value: run },
        };
      };
    }),
};

async function takeoverMs(bootstrap: string, group: string, how: "leave" | "kill"): Promise<number> {
  const program = join(import.meta.dirname, "../load/group-member.ts");
  using owner = spawn(process.execPath, [program, bootstrap, group], { stdio: ["pipe", "pipe", "inherit"] });
  const hung = new AbortController();
  const { signal } = hung;
  using _timer = setTimeout(() => hung.abort(new Error("no takeover after a minute")), 60_000);
  await once(owner.stdout, "data", { signal });
  await using varve = await connect(bootstrap);
  const standby = varve.consume("bench", { group, signal });
  await standby.ready();
  await delay(200);
  if (standby.assignment.length > 0) throw new Error("the standby got the partition before its owner stopped");
  const startMs = performance.now();
  if (how === "kill") owner.kill("SIGKILL");
  else owner.stdin.end();
  for await (const _ of standby) return performance.now() - startMs;
  throw new Error("the standby read nothing");
}

export const groupTakeover: Row = {
  name: "group-takeover",
  about:
    "three brokers, default settings: from stopping a member's process to the first record at the member that takes over",
  measures: {
    "after a leave": { unit: "ms", goal: { kind: "at most", value: 200 } },
    "after SIGKILL": { unit: "ms", goal: { kind: "at most", value: 2_000 } },
  },
  async open({ directory }) {
    const { bootstrap, end } = await startCluster({ directory });
    await using varve = await connect(bootstrap);
    await varve.admin.createTopic({ name: "bench", partitions: 1 });
    await varve.send("bench", { value: "waiting" });
    let groups = 0;
    return {
      pair: async () => ({
        "after a leave": { value: await takeoverMs(bootstrap, `bench-${groups++}`, "leave") },
        "after SIGKILL": { value: await takeoverMs(bootstrap, `bench-${groups++}`, "kill") },
      }),
      close: end,
    };
  },
};

export const idleGroups: Row = {
  name: "idle-groups",
  about:
    "one broker, 1,000 groups of 10 members on one client, a partition each; paused, so they heartbeat but do not fetch",
  pairs: 3,
  measures: {
    "broker CPU": { unit: "% of a core", goal: { kind: "at most", value: 15 } },
    "broker memory": { unit: "MB", goal: shown },
  },
  open: (context) =>
    onOneBroker(context, async (varve, { pid }) => {
      const groups = context.isQuick ? 20 : 1_000;
      await varve.admin.createTopic({ name: "bench", partitions: 10 });
      let lost = 0;
      for (let at = 0; at < groups; at += 1) {
        const members = Array.from({ length: 10 }, () =>
          varve.consume("bench", { group: `bench-${at}`, onLost: () => lost++ }),
        );
        for (const member of members) member.pause();
        await Promise.all(members.map((member) => member.ready()));
      }
      return async () => {
        // Two heartbeats of every member.
        const seconds = context.isQuick ? 1 : 30;
        await delay(context.warmupSeconds * 1_000);
        const before = cpuSeconds(pid);
        await delay(seconds * 1_000);
        const used = cpuSeconds(pid) - before;
        const stable = (await varve.admin.groups.list()).filter(
          ({ state, memberCount }) => state === "stable" && memberCount === 10,
        );
        if (stable.length < groups || lost > 0)
          throw new Error(`${stable.length} of ${groups} groups are stable; ${lost} members were fenced`);
        return {
          "broker CPU": { value: (100 * used) / seconds },
          "broker memory": { value: residentBytes(pid) / 1e6 },
        };
      };
    }),
};
