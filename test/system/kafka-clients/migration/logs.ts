// Reads partition 0 of a topic from either cluster, as records and as batches.

import { type BatchHeader, readBatchHeader } from "@varve/record";
import { Subprocess } from "../../../peers/subprocess.ts";
import { limits, readOf, signal, sourceAt } from "../../../support/clients/kafka-source.ts";

export interface Entry {
  readonly offset: number;
  readonly key: string;
  readonly value: string | null;
}

/** What librdkafka reads with `read_committed`. */
export async function committedRecords(brokers: readonly string[], topic: string): Promise<Entry[]> {
  const config = ["-Xisolation.level=read_committed", "-Xcheck.crcs=true", "-Xfetch.wait.max.ms=10"];
  const kcat = new Subprocess("kcat", ["-b", brokers.join(), "-m60", "-CJeq", "-t", topic, "-p0", ...config]);
  const lines = (await kcat.output()).split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line)).map(({ offset, key, payload }) => ({ offset, key, value: payload }));
}

export type Batch = Omit<BatchHeader, "at">;

export function batchesIn(bytes: Uint8Array): Batch[] {
  const batches: Batch[] = [];
  for (let next = 0; next < bytes.length;) {
    const { at, ...batch } = readBatchHeader(bytes, next);
    batches.push(batch);
    next = at + batch.sizeBytes;
  }
  return batches;
}

/** Fetches over the Kafka protocol, from the log's start to its high watermark. */
export async function fetchBatches(broker: string, topicName: string): Promise<Batch[]> {
  const source = sourceAt(broker);
  const topic = (await source.describe(signal)).topics.find(({ name }) => name === topicName)!;
  const [leader, read] = [topic.partitions[0]!.leader!, readOf(topic)];
  const [bounds] = await source.describeBounds(leader, [read], signal);
  if (bounds!.kind === "failed") throw new Error(bounds!.failure.message);
  const batches: Batch[] = [];
  for (let from = bounds!.value.logStart; from < bounds!.value.highWatermark;) {
    const [fetched] = await source.fetch(leader, [{ ...read, from }], limits, signal);
    if (fetched!.kind === "failed") throw new Error(fetched!.failure.message);
    batches.push(...batchesIn(Buffer.concat(fetched!.value.chunks)));
    from = (batches.at(-1)!.lastOffset + 1) as typeof from;
  }
  return batches;
}
