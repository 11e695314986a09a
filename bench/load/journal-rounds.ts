// Measures the log without a network. Each round appends a batch to every partition and waits until
// all are durable. Prints {"roundsPerSecond"}.
// Usage: node bench/load/journal-rounds.ts JOB_JSON

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { batchOfSize } from "@varve/load";
import { openLogStore, type PartitionLog } from "@varve/log";
import { defaults, serverConfigTable, topicConfigTable, toTopicId, uuidToText } from "@varve/model";
import { nodeClock, nodeCompression, nodeDisk, nodeEntropy, nodeLogger, nodeMetrics } from "@varve/runtime/node";
import { journalGrown } from "../warm-directories.ts";

interface Job {
  readonly directory: string;
  readonly partitionCount: number;
  readonly batchBytes: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
}

const leaderEpoch = 0;

async function run(job: Job, dataDirectory: string): Promise<number> {
  const config = defaults(topicConfigTable);
  const server = defaults(serverConfigTable);
  const ports = {
    clock: nodeClock,
    entropy: nodeEntropy(),
    disk: nodeDisk(dataDirectory),
    compression: nodeCompression,
    logger: nodeLogger({ level: "warn", descriptor: 2, pretty: false }),
    metrics: nodeMetrics(),
  };
  const store = await openLogStore(
    ports,
    {
      clusterId: undefined,
      nodeId: 1,
      configOf: () => config,
      journalFiles: server["journal.files"],
      journalFileBytes: server["journal.file.bytes"],
      tuning: { firstFileBytesMax: server["journal.file.bytes"] },
      journalWaitingBytesMax: server["journal.waiting.bytes"],
      tailBytesMax: server["tail.bytes"],
      openFilesMax: server["open.files"],
      diskFreeBytesMin: server["disk.free.bytes"],
      retentionCheckMs: server["log.retention.check.interval.ms"],
      producerExpiryMs: server["producer.id.expiration.ms"],
      scrubBytesPerSecond: 0,
      onDiskFailure: (error) => {
        throw error;
      },
    },
    new AbortController().signal,
  );
  const topicId = toTopicId(uuidToText(ports.entropy.bytes(16)));
  const logs: PartitionLog[] = [];
  for (let partition = 0; partition < job.partitionCount; partition++) {
    logs.push(await store.create({ topicId, partition }, "rounds", config));
  }
  await journalGrown(dataDirectory, server["journal.files"] * server["journal.file.bytes"]);
  const batch = batchOfSize(job.batchBytes, Math.min(1_000, job.batchBytes - 200), Date.now(), nodeCompression);

  let rounds = 0;
  let waiting = 0;
  let isOver = false;
  let durable = () => {};
  for (const log of logs) {
    log.onDurable(() => {
      if (log.durableEnd < log.logEnd) return;
      waiting -= 1;
      if (waiting === 0) durable();
    });
  }
  const loop = (async () => {
    while (!isOver) {
      waiting = logs.length;
      const allDurable = new Promise<void>((resolve) => {
        durable = resolve;
      });
      for (const log of logs) {
        // The log stamps the batch in place and keeps it.
        const copy = batch.slice();
        for (let capacity = log.checkCapacity(copy.length); capacity !== true; capacity = log.checkCapacity(copy.length)) await capacity;
        const result = log.appendAsLeader(copy, leaderEpoch, Date.now());
        if (result.kind !== "appended") throw new Error(`an append was ${result.kind}`);
      }
      await allDurable;
      rounds += 1;
    }
  })();
  await delay(job.warmupSeconds * 1_000);
  const before = rounds;
  const startMs = performance.now();
  await delay(job.seconds * 1_000);
  const roundsPerSecond = ((rounds - before) / (performance.now() - startMs)) * 1_000;
  isOver = true;
  await loop;
  return roundsPerSecond;
}

const job = JSON.parse(process.argv[2] ?? "") as Job;
const dataDirectory = mkdtempSync(join(job.directory || tmpdir(), "varve-bench-rounds-"));
try {
  process.stdout.write(`${JSON.stringify({ roundsPerSecond: await run(job, dataDirectory) })}\n`);
} finally {
  // The store is still open and may create a file during the removal.
  rmSync(dataDirectory, { recursive: true, force: true, maxRetries: 10 });
}
process.exit(0);
