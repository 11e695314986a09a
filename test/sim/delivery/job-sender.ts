// Sends the jobs of a delivery seed, and reads them back from records.

import { CommitUnknownError, type ConsumerRecord, type Varve } from "@varve/client";
import { queueHeaders } from "@varve/model";
import type { ClientContext } from "../clients/client.ts";
import type { DeliveryPlan } from "./plan.ts";
import type { SentJob, StoredJob } from "./queue-checker.ts";
import { downstreamTopic, jobsTopic, retentionMs } from "./topics.ts";
import { Rollback } from "./transaction-clients.ts";

const keyCount = 5;
/** Compresses about 1,000 to 1. */
export const padding = " ".repeat(60_000);
/** A forwarded job keeps its key and value, so a header holds its id. */
const forwardedIdHeader = "forwarded";

/** Sends a few jobs: plain, delayed, highly compressed, or in a transaction that may abort. */
export async function sendJobs(
  { random, ports, shared }: ClientContext,
  varve: Varve,
  plan: DeliveryPlan,
  sent: SentJob[],
): Promise<void> {
  const style = random.chance(0.04) ? "compressed" : random.pick(["plain", "plain", "delayed", "transaction"]);
  const delayMs = style === "delayed" ? random.integer(100, plan.retention === "strict" ? retentionMs - 1 : 6_000) : 0;
  const sentMs = shared.world.nowMs;
  const jobs = Array.from({ length: random.integer(1, 4) }, () => {
    const id = sent.length;
    const traits = {
      dueMs: delayMs === 0 ? 0 : sentMs + delayMs,
      isPoison: plan.poisonIds.includes(id),
      hasForwardedMark: false,
    };
    sent.push({ id, key: `k${random.below(keyCount)}`, sentMs, ...traits, isStored: "maybe" });
    return sent[id]!;
  });
  const records = jobs.map(({ key, id }) => ({ key, value: style === "compressed" ? id + padding : String(id) }));
  try {
    if (style === "compressed") {
      await using producer = varve.producer({
        compression: random.pick(["gzip", "zstd"] as const),
        batchBytesMax: 1_000_000,
      });
      await Promise.all(records.map((record) => producer.send(jobsTopic, record)));
    } else if (style === "transaction") {
      await varve.transaction(
        async (tx) => {
          await tx.send(jobsTopic, records);
          if (random.chance(0.4)) throw new Rollback();
        },
        { id: "jobs", timeoutMs: 3_000 },
      );
    } else if (plan.retention === "age" && delayMs >= retentionMs) {
      // The SDK's option rejects such a delay, but a Kafka client can set the header.
      const headers = { [queueHeaders.deliverAt]: String(ports.clock.wallMs() + delayMs) };
      await varve.send(
        jobsTopic,
        records.map((record) => ({ ...record, headers })),
      );
    } else await varve.send(jobsTopic, records, delayMs === 0 ? {} : { delayMs });
    for (const job of jobs) job.isStored = "yes";
  } catch (error) {
    if (style === "transaction" && !(error instanceof CommitUnknownError)) for (const job of jobs) job.isStored = "no";
    throw error;
  }
}

/** Sends a job on to the downstream topic with all its headers. */
export async function forwardJob(
  { shared }: ClientContext,
  varve: Varve,
  record: ConsumerRecord,
  sent: SentJob[],
): Promise<void> {
  const traits = { dueMs: 0, isPoison: false, hasForwardedMark: storedJobOf(record).isCopy };
  const job: SentJob = { id: sent.length, key: "", sentMs: shared.world.nowMs, ...traits, isStored: "maybe" };
  sent.push(job);
  const headers = [
    ...record.headers.map(({ key, value }) => [key, value] as const),
    [forwardedIdHeader, String(job.id)] as const,
  ];
  await varve.send(downstreamTopic, { key: record.key, value: record.value, headers });
  job.isStored = "yes";
}

export function storedJobOf(record: ConsumerRecord): StoredJob {
  const { partition, offset } = record;
  const forwardedId = headerOf(record, forwardedIdHeader);
  const isCopy = forwardedId === undefined && headerOf(record, queueHeaders.onlyGroup) !== undefined;
  return { id: Number(forwardedId ?? record.text()), partition, offset, isCopy };
}

export function headerOf({ headers }: ConsumerRecord, name: string): string | undefined {
  const value = headers.find(({ key }) => key === name)?.value;
  return value ? new TextDecoder().decode(value) : undefined;
}
