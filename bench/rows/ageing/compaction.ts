// How the cost of compaction grows once a partition has more keys than the cleaner's map holds.

import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { BatchBuilder } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { callerWhenListening, createTopic, retry, settled } from "../../broker-process.ts";
import { spawnProbedBroker } from "../../probed-broker.ts";
import { type Row, rowOfPairs, shown } from "../../row.ts";
import { fill, openWriter } from "./fill.ts";

const recordsPerBatch = 2_000;
const waitMsMax = 600_000;

interface Cost {
  readonly cpuSeconds: number;
  readonly longestBlockMs: number;
  /** The bytes that the cleaner wrote, per byte of the log. */
  readonly written: number;
}

export const ageingCompaction: Row = rowOfPairs(
  {
    name: "ageing-compaction",
    about: "compacting 10 M keys, of which every tenth is written again at the end, against 1 M keys",
    measures: {
      cpu: { unit: "broker CPU s", goal: { kind: "ratio at most", ratio: 12 } },
      written: { unit: "B per B of the log", goal: shown },
      "longest block": { unit: "ms of CPU", goal: { kind: "at most", value: 100 } },
    },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    const keyCount = isQuick ? 100_000 : 1_000_000;
    const flags = isQuick ? ["--log-cleaner-dedupe-buffer-size", "3MiB"] : [];
    const small = await compact(directory, flags, keyCount);
    const large = await compact(directory, flags, 10 * keyCount);
    return {
      cpu: { value: large.cpuSeconds, floor: small.cpuSeconds },
      written: { value: large.written, floor: small.written },
      "longest block": { value: large.longestBlockMs },
    };
  },
);

async function compact(directory: string, flags: readonly string[], keyCount: number): Promise<Cost> {
  await using broker = await spawnProbedBroker({ directory, flags: [...flags, "--log-cleaner-backoff-ms", "100"] });
  const logBytes = await writeKeys(broker.address, keyCount);
  await using varve = await connect(broker.address);
  const removedRecords = () => broker.metric("varve_log_cleaner_removed_records_total");
  await removedRecords();
  await settled(broker.pid);
  await broker.longestBlockMs();
  const [startMs, startCpuSeconds] = [performance.now(), broker.cpuSeconds()];
  await varve.admin.alterConfigs("bench", { set: { "cleanup.policy": "compact", "max.compaction.lag.ms": 1 } });
  do {
    if (performance.now() - startMs > waitMsMax) throw new Error(`compaction took more than ${waitMsMax} ms`);
    await delay(1_000);
  } while ((await removedRecords()) !== keyCount / 10);
  return {
    cpuSeconds: broker.cpuSeconds() - startCpuSeconds,
    longestBlockMs: await broker.longestBlockMs(),
    written: (await broker.metric("varve_log_cleaner_written_bytes_total")) / logBytes,
  };
}

/** @returns the size of the log. */
async function writeKeys(address: string, keyCount: number): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const caller = stack.adopt(await callerWhenListening(address), (opened) => opened.close());
  const [id] = await createTopic(caller, "bench", 1, {});
  const write = openWriter(caller);
  const builder = new BatchBuilder({ bytesTarget: 65_536, bytesMax: 65_536 }, nodeCompression);
  const [key, value] = [Buffer.alloc(8), Buffer.alloc(1)];
  let logBytes = 0;
  await fill((keyCount + keyCount / 10) / recordsPerBatch, 4, (number) => {
    const nowMs = Date.now();
    for (let record = number * recordsPerBatch; record < (number + 1) * recordsPerBatch; record++) {
      key.writeUInt32BE(record < keyCount ? record : 10 * (record - keyCount), 4);
      builder.append(nowMs, key, value);
    }
    const batch = builder.finish();
    logBytes += batch.length;
    return retry(() => write([{ id: id!, leaderEpoch: undefined, batch }]));
  });
  return logBytes;
}
