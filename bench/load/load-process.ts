// The load generator: creates the topic, drives the brokers and prints a LoadResult. It is a
// separate process so that its CPU time can be measured.
// Usage: node bench/load/load-process.ts JOB_JSON

import { connect } from "@varve/client";
import { type PartitionId, toOffset } from "@varve/model";
import { recordCountOf } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import type { GrpcCaller } from "@varve/transport-grpc";
import { callerWhenListening, createTopic, settled } from "../broker-process.ts";
import { batchOfSize } from "./batches.ts";
import { FetchLoad } from "./fetch-load.ts";
import { LoadCounts, type LoadFigures, type MeasureOptions, measureLoad } from "./measure-load.ts";
import { ProduceLoad } from "./produce-load.ts";
import {
  type FetchJob,
  type LoadJob,
  type LoadLogin,
  type LoadResult,
  loginVariable,
  type ProduceJob,
  type SendJob,
} from "./protocol.ts";
import { SendLoad } from "./send-load.ts";

const timeoutMs = 30_000;
const valueBytes = 1_000;
/** Requests in flight while filling the log for a fetch job. */
const fillDepth = 16;

/** Opens one stream to each partition leader. */
async function produce(callers: readonly GrpcCaller[], job: ProduceJob): Promise<LoadFigures> {
  const { topic, partitionCount, config, servers, replicationFactor = servers.length } = job;
  if (!job.isExisting) await createTopic(callers[0]!, topic, partitionCount, config, replicationFactor);
  await allSettled(job);
  const counts = new LoadCounts();
  const batch = batchOfSize(job.batchBytes, valueBytes, Date.now(), nodeCompression);
  const recordCount = recordCountOf(batch, 0);
  const led = await partitionsByLeader(callers, topic);
  const all = [...led.values()].reduce((sum, { length }) => sum + length, 0);
  const streams = [...led].map(([caller, partitions]) => {
    const share = partitions.length / all;
    const pace = job.perSecond === undefined ? {} : { perSecond: job.perSecond * share };
    const depth = Math.max(1, Math.round(job.depth * share));
    const call = caller.openProduce({ ready: () => load.pump(), closed: () => {} });
    const load = new ProduceLoad(
      call,
      { partitions, batch, recordCount, acks: "all", timeoutMs, depth, ...pace },
      counts,
    );
    return { call, load };
  });
  for (const { load } of streams) load.start();
  const figures = await measureLoad(counts, measured(job), job.bytesMax);
  for (const { load } of streams) load.stop();
  for (const { call } of streams) call.cancel();
  return figures;
}

/** Groups the topic's partitions by leader. */
async function partitionsByLeader(
  callers: readonly GrpcCaller[],
  name: string,
): Promise<ReadonlyMap<GrpcCaller, readonly PartitionId[]>> {
  const { signal } = new AbortController();
  const { admin } = callers[0]!;
  const [{ brokers }, [outcome]] = await Promise.all([
    admin.describeCluster(signal),
    admin.describeTopics([{ name }], signal),
  ]);
  if (outcome?.kind !== "ok") throw new Error(`topic ${name}: ${outcome?.failure.message ?? "no response"}`);
  const { topicId, partitions } = outcome.value;
  const led = new Map<GrpcCaller, PartitionId[]>();
  for (const { partition, leader } of partitions) {
    const address = brokers.find(({ id }) => id === leader)?.address;
    const caller = callers.find((one) => one.address === address);
    if (caller === undefined)
      throw new Error(`partition ${partition} of ${name} is led by ${leader} at ${address}, which is not under load`);
    led.set(caller, [...(led.get(caller) ?? []), { topicId, partition }]);
  }
  return led;
}

async function allSettled({ servers }: LoadJob): Promise<void> {
  await Promise.all(servers.map(({ pid }) => settled(pid)));
}

function measured({ warmupSeconds, seconds, servers }: LoadJob): MeasureOptions {
  return { warmupSeconds, seconds, serverPids: servers.map(({ pid }) => pid) };
}

async function fetchLog(caller: GrpcCaller, job: FetchJob): Promise<LoadFigures> {
  const partitions = await createTopic(caller, job.topic, job.partitionCount, { durability: "replicated" });
  const batch = batchOfSize(job.batchBytes, valueBytes, Date.now(), nodeCompression);
  const batchCount = Math.floor(job.logBytes / job.batchBytes / job.partitionCount);
  await fill(caller, partitions, batch, batchCount);
  await allSettled(job);
  const counts = new LoadCounts();
  const endOffset = toOffset(batchCount * recordCountOf(batch, 0));
  const call = caller.openFetch({ ready: () => load.pump(), closed: () => {} });
  const load = new FetchLoad(call, { partitions, endOffset, maxBytes: job.maxBytes }, counts);
  load.start();
  const figures = await measureLoad(counts, measured(job));
  load.stop();
  call.cancel();
  return figures;
}

/**
 * Writes `batchCount` batches to each partition.
 * @throws if one is rejected.
 */
async function fill(
  caller: GrpcCaller,
  partitions: readonly PartitionId[],
  batch: Uint8Array,
  batchCount: number,
): Promise<void> {
  const total = batchCount * partitions.length;
  let sent = 0;
  let stored = 0;
  await new Promise<void>((resolve, reject) => {
    const call = caller.openProduce({
      ready: pump,
      closed: (error) =>
        stored === total ? resolve() : reject(error ?? new Error("the stream ended before the log was full")),
    });
    function pump(): void {
      while (sent < total && sent - stored < fillDepth && call.isReady) {
        const id = partitions[sent % partitions.length]!;
        sent += 1;
        call.send({ acks: "all", timeoutMs, entries: [{ id, leaderEpoch: undefined, batch }] }, (outcome) => {
          const failure =
            outcome instanceof Error ? outcome : outcome.find((result) => result.kind === "failed")?.failure;
          if (failure !== undefined) return reject(new Error(failure.message));
          stored += 1;
          if (stored === total) call.end();
          else pump();
        });
      }
    }
    pump();
  });
}

async function send(caller: GrpcCaller, job: SendJob): Promise<LoadFigures> {
  await createTopic(caller, job.topic, 1, job.config);
  await allSettled(job);
  const varve = await connect(job.servers.map(({ address }) => address));
  const counts = new LoadCounts();
  const load = new SendLoad(
    varve.producer(),
    { topic: job.topic, value: new Uint8Array(job.valueBytes).fill(0x61), depth: job.depth },
    counts,
  );
  load.start();
  const figures = await measureLoad(counts, measured(job));
  load.stop();
  return figures;
}

/** Each scrape resets the event loop delay window. */
async function loopDelayMs(httpAddress: string): Promise<number | undefined> {
  const text = await (await fetch(`http://${httpAddress}/metrics`)).text();
  const match = /^varve_loop_delay_seconds(?:\{[^}]*\})? (\S+)$/m.exec(text);
  return match === null ? undefined : Number(match[1]) * 1_000;
}

async function run(job: LoadJob): Promise<LoadResult> {
  const login = JSON.parse(process.env[loginVariable] ?? "null") as LoadLogin | null;
  const callers = await Promise.all(job.servers.map(({ address }) => callerWhenListening(address, login ?? undefined)));
  const caller = callers[0]!;
  const figures =
    job.kind === "produce"
      ? await produce(callers, job)
      : job.kind === "fetch"
        ? await fetchLog(caller, job)
        : await send(caller, job);
  // A secure broker serves its metrics only after a login.
  if (login !== null) return figures;
  const delaysMs = await Promise.all(job.servers.map(({ httpAddress }) => loopDelayMs(httpAddress)));
  const known = delaysMs.filter((delayMs) => delayMs !== undefined);
  return { ...figures, ...(known.length === 0 ? {} : { loopDelayMs: Math.max(...known) }) };
}

process.stdout.write(`${JSON.stringify(await run(JSON.parse(process.argv[2] ?? "") as LoadJob))}\n`);
// Open connections would keep the process alive.
process.exit(0);
