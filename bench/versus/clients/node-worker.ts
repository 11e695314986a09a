// The process behind node.ts: reads jobs as JSON lines, times them and prints their results.

import { createInterface } from "node:readline";
import { LatencyHistogram } from "@varve/load";
import type { Job, JobResult, NodeClientName } from "./client.ts";
import { libraries, type Session } from "./node-libraries.ts";

async function produce(session: Session, { records }: Job): Promise<JobResult> {
  await session.sendOne();
  const startMs = performance.now();
  await session.sendAll();
  return { recordsPerSecond: perSecond(records, startMs) };
}

/** Timed from the first record, which leaves out joining the group. */
async function consume(session: Session, { records }: Job): Promise<JobResult> {
  const done = Promise.withResolvers<JobResult>();
  let received = 0;
  let startMs = 0;
  await session.subscribe(() => {
    if (received === 0) startMs = performance.now();
    if (++received === records) done.resolve({ recordsPerSecond: perSecond(records, startMs) });
  });
  return done.promise;
}

async function latency(session: Session, { records }: Job): Promise<JobResult> {
  let delivery = Promise.withResolvers<void>();
  await session.subscribe(() => delivery.resolve());
  await Promise.all([session.sendOne(), delivery.promise]);
  const histogram = new LatencyHistogram();
  const startMs = performance.now();
  while (histogram.count < records) {
    delivery = Promise.withResolvers();
    const sentMs = performance.now();
    await Promise.all([session.sendOne(), delivery.promise]);
    histogram.record((performance.now() - sentMs) * 1_000);
  }
  const { p50, p99 } = histogram.summary();
  return { recordsPerSecond: perSecond(records, startMs), p50Ms: p50 / 1_000, p99Ms: p99 / 1_000 };
}

function perSecond(records: number, startMs: number): number {
  return (records * 1_000) / (performance.now() - startMs);
}

async function run(job: Job): Promise<JobResult> {
  await using resources = new AsyncDisposableStack();
  const session = await libraries[process.argv[2] as NodeClientName](job, resources);
  return await { produce, consume, latency }[job.kind](session, job);
}

for await (const line of createInterface({ input: process.stdin })) {
  process.stdout.write(`${JSON.stringify(await run(JSON.parse(line) as Job))}\n`);
}
