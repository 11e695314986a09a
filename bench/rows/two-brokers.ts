// A node with two brokers against a node with one: CPU per byte, and how evenly the two share the load.

import { readFileSync } from "node:fs";
import { freePort } from "../../test/peers/free-port.ts";
import { callerWhenListening, retry, spawnBroker } from "../broker-process.ts";
import type { ServerEndpoint } from "../load/protocol.ts";
import { retentionFlags, runLoadOn } from "../load/run-load.ts";
import { interleaved, type Row, type RunContext, rowOfPairs, shown, throughputSamples } from "../row.ts";
import { produceLoad } from "./produce.ts";

const partitionCount = 4;
const depth = 32;
const load = { ...produceLoad("replicated", { batchBytes: 65_536, depth, partitionCount }), replicationFactor: 1 };

export const twoBrokers: Row = rowOfPairs(
  {
    name: "two-brokers",
    about: `--brokers 2 against 1, ${partitionCount} partitions, batches of 64 KiB, ${depth} in flight, durability=replicated`,
    measures: {
      cpu: { unit: "broker CPU s/GB", goal: { kind: "ratio at most", ratio: 1.15 } },
      "share of the busier broker": { unit: "% of bytes", goal: { kind: "at most", value: 55 } },
      throughput: { unit: "MB/s", goal: shown },
      "throughput per core": { unit: "MB/s", goal: shown },
    },
  },
  async (context, at) => {
    const [two, one] = await interleaved(at, [() => nodeCell(context, 2), () => nodeCell(context, 1)] as const);
    return {
      ...throughputSamples(two, one),
      "share of the busier broker": { value: 100 * two.largestShare },
      "throughput per core": { value: 1_000 / two.serverCpuSecondsPerGb, floor: 1_000 / one.serverCpuSecondsPerGb },
    };
  },
);

async function nodeCell({ directory, warmupSeconds, seconds }: RunContext, count: number) {
  const flags = [...retentionFlags, "--brokers", String(count), "--cluster-listener", `127.0.0.1:${await freePort()}`];
  const node = await spawnBroker({ directory, flags });
  try {
    await retry(async () => {
      if (!(await fetch(`http://${node.httpAddress}/readyz`)).ok) throw new Error("the node is not ready");
    });
    const servers = count === 1 ? [node] : await brokersOf(node);
    const result = await runLoadOn(servers, { ...load, warmupSeconds, seconds });
    return { ...result, largestShare: await largestShare(node.httpAddress) };
  } finally {
    await node.end("SIGTERM");
    await node.remove();
  }
}

/** The supervisor is left out, since no message passes through it. Only the sum over the pids is used. */
async function brokersOf({ pid, address, httpAddress }: ServerEndpoint): Promise<readonly ServerEndpoint[]> {
  const pids = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ").map(Number);
  const caller = await callerWhenListening(address);
  const { brokers } = await caller.admin.describeCluster(new AbortController().signal);
  await caller.close();
  return brokers.map((broker, at) => ({ address: broker.address, pid: pids[at]!, httpAddress }));
}

async function largestShare(httpAddress: string): Promise<number> {
  const text = await (await fetch(`http://${httpAddress}/metrics`)).text();
  const bytes = Array.from(text.matchAll(/^varve_produced_bytes_total\S* (\S+)$/gm), (match) => Number(match[1]));
  return Math.max(...bytes) / bytes.reduce((sum, one) => sum + one, 0);
}
