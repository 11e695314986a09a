// Writes for a minute with retention, so that both systems pay for write-back and deletion, beside a reader whose
// records are not in the page cache.

import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { globSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { workload } from "../clients/client.ts";
import type { Cluster } from "../cluster.ts";
import type { Contender } from "../contenders.ts";
import type { Row, RowContext } from "../row.ts";
import { createTopic, kafkajsClient } from "../topics.ts";
import { prepareLoad } from "./load.ts";
import { type Backlog, LoadRunner } from "./load-runner.ts";

/** A run's length, in multiples of `--seconds`. */
const lengthFactor = 30;
/** Over all replicas. It exceeds the dirty pages that Linux allows by default, so deletion spares no write-back. */
const retainedBytes = totalmem() / 4;
const segmentBytes = 134_217_728;
/** The share of its backlog that the reader is paced to read in one run. */
const readShare = 0.9;

export async function prepareSteady(
  nodeCount: number,
  contender: Contender,
  context: RowContext,
): ReturnType<Row["prepare"]> {
  const shape = { nodeCount, checksRetention: true };
  const prepared = await prepareLoad({ kind: "produce", fsync: false }, shape, contender, context);
  const runner = await LoadRunner.open(context.testbed, contender, shape);
  const { cluster } = runner;
  const seconds = lengthFactor * context.seconds;
  const retention = {
    "retention.bytes": Math.floor(retainedBytes / nodeCount / workload.partitions),
    "segment.bytes": segmentBytes,
  };
  return {
    ...prepared,
    async run() {
      const backlog = await runner.fill(context.isQuick ? 50_000 : undefined);
      evictSegments(cluster);
      const topic = await createTopic(cluster, workload.partitions, false, retention);
      const pace = (readShare * backlog.records) / seconds;
      const stopReading = await startReader(cluster, backlog, pace);
      const sample = await runner.writeFor(topic, seconds, prepared.batchBytes).catch(async (error: unknown) => {
        await stopReading();
        throw error;
      });
      const readsPerSecond = await stopReading();
      await runner.delete(topic, backlog.topic);
      if (readsPerSecond < pace / 2) throw new Error(`the reader got ${readsPerSecond} of ${pace} records/s`);
      return { ...sample, readsPerSecond };
    },
  };
}

/** Writes back the cluster's segments, and drops them from the page cache. */
function evictSegments({ directory }: Cluster): void {
  execFileSync("sync", ["--file-system", directory]);
  const paths = globSync("**/*.log", { cwd: directory });
  if (paths.length === 0) throw new Error(`${directory} has no segments`);
  for (const path of paths)
    execFileSync("dd", [`if=${join(directory, path)}`, "iflag=nocache", "count=0", "status=none"]);
}

/**
 * Reads at a fixed rate with kafkajs, so that the reader takes the same CPU from every contender.
 * @returns a function that stops it, and resolves with the records per second that it reached.
 */
async function startReader(cluster: Cluster, { topic }: Backlog, perSecond: number): Promise<() => Promise<number>> {
  const consumer = kafkajsClient(cluster, 10).consumer({ groupId: randomUUID(), maxWaitTimeInMs: workload.maxWaitMs });
  await consumer.connect();
  await consumer.subscribe({ topic: topic.name, fromBeginning: true });
  let startMs: number | undefined;
  let records = 0;
  await consumer.run({
    autoCommit: false,
    async eachBatch({ batch }) {
      startMs ??= performance.now();
      records += batch.messages.length;
      await sleep(Math.max(0, startMs + (records / perSecond) * 1_000 - performance.now()));
    },
  });
  return async () => {
    const reached = startMs === undefined ? 0 : (records / (performance.now() - startMs)) * 1_000;
    await consumer.disconnect();
    return reached;
  };
}
