// The log cleaner on one large partition: the broker's extra memory, speed and event loop delay.

import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { type BrokerProcess, retry, settled, spawnBroker } from "../broker-process.ts";
import { residentBytes } from "../load/proc.ts";
import { type Row, rowOfPairs, type Samples, shown } from "../row.ts";

const topic = "bench";
const versions = 4;
const recordsPerSend = 2_000;
/** With its key and framing, a record takes about 250 bytes. */
const value = new Uint8Array(225).fill(120);
const waitMsMax = 300_000;

export const compaction: Row = rowOfPairs(
  {
    name: "compaction",
    about: "compacting 1 GB with 1 M keys of 16 bytes, on a freshly started broker",
    pairs: 1,
    measures: {
      "extra memory": { unit: "MB RSS, peak", goal: { kind: "at most", value: 64 } },
      throughput: { unit: "MB/s", goal: shown },
      "loop delay": { unit: "ms, p99", goal: shown },
    },
  },
  async ({ directory, isQuick }) => {
    const keys = isQuick ? 20_000 : 1_000_000;
    const writer = await spawnBroker({ directory });
    let cleaner: BrokerProcess | undefined;
    try {
      await fill(writer, keys);
      // A new process, so that the cleaner cannot reuse memory left over from the load.
      await writer.end("SIGTERM");
      cleaner = await spawnBroker({
        directory,
        dataDirectory: writer.dataDirectory,
        flags: ["--log-cleaner-backoff-ms", "100"],
      });
      return await measure(cleaner, keys);
    } finally {
      await cleaner?.remove();
      await writer.remove();
    }
  },
);

/** Writes each key several times in a row, so every batch has to be rewritten. */
async function fill({ address }: BrokerProcess, keys: number): Promise<void> {
  await using varve = await retry(() => connect(address));
  await varve.admin.createTopic({ name: topic, partitions: 1 });
  const keyOf = (record: number) => String(Math.floor(record / versions)).padStart(16, "0");
  for (let sent = 0; sent < keys * versions; sent += recordsPerSend) {
    await varve.send(
      topic,
      Array.from({ length: recordsPerSend }, (_, at) => ({ key: keyOf(sent + at), value })),
    );
  }
}

async function measure({ address, httpAddress, pid }: BrokerProcess, keys: number): Promise<Samples> {
  await using varve = await retry(() => connect(address));
  const scrape = async () => {
    const text = await (await fetch(`http://${httpAddress}/metrics`)).text();
    return (name: string) => Number(new RegExp(`^${name}\\S* (\\S+)$`, "m").exec(text)?.[1] ?? 0);
  };
  await scrape();
  await settled(pid);
  const idleBytes = residentBytes(pid);
  const startMs = performance.now();
  await varve.admin.alterConfigs(topic, { set: { "cleanup.policy": "compact", "max.compaction.lag.ms": 1 } });
  let peakBytes = idleBytes;
  let loopDelaySeconds = 0;
  for (let removed = 0; removed < keys * (versions - 1);) {
    if (performance.now() - startMs > waitMsMax)
      throw new Error(`compaction removed only ${removed} records in ${waitMsMax} ms`);
    for (let sample = 0; sample < 20; sample++) {
      await delay(10);
      peakBytes = Math.max(peakBytes, residentBytes(pid));
    }
    const metric = await scrape();
    removed = metric("varve_log_cleaner_removed_records_total");
    loopDelaySeconds = Math.max(loopDelaySeconds, metric("varve_loop_delay_seconds"));
  }
  return {
    "extra memory": { value: (peakBytes - idleBytes) / 1e6 },
    throughput: { value: (keys * versions * 250) / 1e3 / (performance.now() - startMs) },
    "loop delay": { value: loopDelaySeconds * 1e3 },
  };
}
