// The loads under which a broker is measured. Each sets up, and returns the measured part.

import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { type PartitionId, toOffset } from "@varve/model";
import { recordCountOf } from "@varve/record";
import { nodeClock, nodeCompression } from "@varve/runtime/node";
import { type GrpcCaller, grpcCaller, loadGrpcNetwork } from "@varve/transport-grpc";
import { generate } from "mqtt-packet";
import { createTopic } from "../broker-process.ts";
import { batchOfSize } from "../load/batches.ts";
import { FetchLoad } from "../load/fetch-load.ts";
import { LoadCounts } from "../load/measure-load.ts";
import { ProduceLoad } from "../load/produce-load.ts";
import { connectDevice, inGroups, publishQos1 } from "../protocols/mqtt-loads.ts";

export interface Target {
  readonly address: string;
  readonly mqttPort: number;
  readonly caller: GrpcCaller;
}

/** The returned function resolves with the amount of work that it did. */
export type BrokerLoad = (target: Target) => Promise<() => Promise<number>>;

const batch = batchOfSize(131_072, 1_000, Date.now(), nodeCompression);
const recordCount = recordCountOf(batch, 0);
const boundedLog = { durability: "replicated", "segment.bytes": "67108864", "retention.bytes": "67108864" };

/** @returns the gigabytes that the load moved. */
async function runUntil(load: { start(): void; stop(): void }, counts: LoadCounts, bytes: number): Promise<number> {
  load.start();
  while (counts.bytes < bytes && counts.failures === 0) await delay(20);
  load.stop();
  if (counts.failures > 0) throw new Error(counts.firstFailure);
  return counts.bytes / 1e9;
}

function produce(caller: GrpcCaller, partitions: readonly PartitionId[], bytes: number): Promise<number> {
  const counts = new LoadCounts();
  const call = caller.openProduce({ ready: () => load.pump(), closed() {} });
  const options = { partitions, batch, recordCount, acks: "all", timeoutMs: 60_000, depth: 8 } as const;
  const load: ProduceLoad = new ProduceLoad(call, options, counts);
  return runUntil(load, counts, bytes);
}

/** Creates the topic "bench" with at least 64 MiB. */
export async function fill(caller: GrpcCaller) {
  const partitions = await createTopic(caller, "bench", 1, { durability: "replicated" });
  await produce(caller, partitions, 512 * batch.length);
  return { partitions, endOffset: toOffset(512 * recordCount) };
}

/** 1 GB in batches of 128 KiB, with Varve's own framing. */
export const ownProduce: BrokerLoad = async ({ caller }) => {
  const partitions = await createTopic(caller, "bench", 1, boundedLog);
  return () => produce(caller, partitions, 1e9);
};

/** 0.5 GB in batches of 128 KiB from grpc-js, which the broker serves with node:http2. */
export const stockProduce: BrokerLoad = async ({ caller, address }) => {
  const partitions = await createTopic(caller, "bench", 1, boundedLog);
  const stock = grpcCaller({ network: await loadGrpcNetwork(), address, clock: nodeClock, isData: false });
  return () => produce(stock, partitions, 0.5e9).finally(() => stock.close());
};

/** 2 GB from the page cache, in responses of 1 MiB. */
export const cachedFetch: BrokerLoad = async ({ caller }) => {
  const log = await fill(caller);
  const counts = new LoadCounts();
  const call = caller.openFetch({ ready: () => load.pump(), closed() {} });
  const load: FetchLoad = new FetchLoad(call, { ...log, maxBytes: 1_048_576 }, counts);
  return () => runUntil(load, counts, 2e9);
};

/** 0.5 GB from 8 MQTT publishers, in messages of 64 KiB. A gateway allocates a buffer for each read. */
export const largeMqttPublishes: BrokerLoad = async ({ mqttPort }) => {
  const payload = Buffer.alloc(65_536, "x");
  const frame = generate({ cmd: "publish", topic: "bench", payload, qos: 1, messageId: 1, dup: false, retain: false });
  const sockets = await inGroups(8, (at) => connectDevice(mqttPort, `bench-${at}`));
  return async () => {
    const publishers = sockets.map(async (socket) => {
      for (let count = 0; count < 1_000; count++) {
        socket.write(frame);
        await once(socket, "data");
      }
      socket.destroy();
    });
    await Promise.all(publishers);
    return (sockets.length * 1_000 * payload.length) / 1e9;
  };
};

/** 10,000 jobs, each added after the previous one has started. The work is in thousands of jobs. */
export const singleJobs: BrokerLoad = async ({ caller, address }) => {
  await createTopic(caller, "bench", 1, boundedLog);
  const varve = await connect(address);
  let started = Promise.withResolvers<void>();
  const worker = varve.work("bench", { group: "bench", from: "earliest" }, () => started.resolve());
  const runJob = async () => {
    started = Promise.withResolvers();
    await Promise.all([started.promise, varve.send("bench", { value: "job" })]);
  };
  await runJob();
  return async () => {
    for (let count = 0; count < 10_000; count++) await runJob();
    await worker.close();
    await varve.close();
    return 10;
  };
};

/** 100 MQTT publishers with 100 messages in flight each, for 15 s. The work is in millions of messages. */
export const mqttPublishes: BrokerLoad =
  async ({ mqttPort }) =>
  async () =>
    ((await publishQos1(mqttPort, "bench", 100, 15)) * 15) / 1e6;
