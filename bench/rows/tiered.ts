// Tiered storage against SeaweedFS on the same machine: uploads, remote replays, a new replica, and
// the memory of a long history. These rows run only when named. `--megabytes` sets the topic's size.

import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type Varve } from "@varve/client";
import { bucket, type SeaweedFs, s3Environment, startSeaweedFs } from "../../test/peers/s3/seaweedfs.ts";
import { startStoreLink } from "../../test/peers/s3/store-link.ts";
import { type BrokerProcess, callerWhenListening, retry, spawnBroker } from "../broker-process.ts";
import { startCluster } from "../cluster-processes.ts";
import { residentBytes } from "../load/proc.ts";
import { retentionFlags, runLoadOn } from "../load/run-load.ts";
import { interleaved, type Row, type RunContext, type Samples, shown } from "../row.ts";
import { produceLoad } from "./produce.ts";
import { tieredManifest } from "./tiered-manifest.ts";

const valueBytes = 10_000;
const addedMs = 30;
const pollMs = 10;
const waitMsMax = 1_800_000;

type OpenTiered = (context: RunContext, seaweed: SeaweedFs, stack: AsyncDisposableStack) => Promise<Pair>;
type Pair = (at: number) => Promise<Samples>;

function tieredRow(row: Pick<Row, "name" | "about" | "measures">, open: OpenTiered): Row {
  return {
    ...row,
    pairs: 3,
    longSeconds: 5,
    async open(context) {
      await using stack = new AsyncDisposableStack();
      const pair = await open(context, stack.use(await startSeaweedFs(context.directory)), stack);
      const opened = stack.move();
      return { pair, close: () => opened.disposeAsync() };
    },
  };
}

async function startBroker(
  { directory }: RunContext,
  storePort: number,
  stack: AsyncDisposableStack,
): Promise<[BrokerProcess, Varve]> {
  const broker = await spawnBroker({
    directory,
    flags: retentionFlags,
    environment: s3Environment(storePort, "bench"),
  });
  stack.defer(() => broker.remove());
  await (await callerWhenListening(broker.address)).close();
  return [broker, stack.use(await connect(broker.address))];
}

function bytesOf({ megabytes, isQuick }: RunContext, defaultMegabytes: number): number {
  return (megabytes ?? (isQuick ? 20 : defaultMegabytes)) * 1e6;
}

async function waitUntil(what: string, holds: () => Promise<boolean>): Promise<void> {
  for (const deadlineMs = performance.now() + waitMsMax; !(await holds()); await delay(pollMs))
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting for ${what}`);
}

/** Creates a partition with one replica, and waits until at most `localBytes` of it are on disk. */
async function fillTopic(
  varve: Varve,
  name: string,
  bytes: number,
  segmentBytes: number,
  localBytes?: number,
): Promise<void> {
  const tiering = localBytes !== undefined && {
    "remote.storage.enable": true,
    "local.retention.bytes": localBytes - segmentBytes,
  };
  const config = { "segment.bytes": segmentBytes, ...tiering };
  await retry(() => varve.admin.createTopic({ name, partitions: 1, replicationFactor: 1, config }));
  const value = crypto.getRandomValues(new Uint8Array(valueBytes));
  const records = Array.from({ length: Math.min(400, segmentBytes / valueBytes / 2) }, () => ({ value }));
  for (let sent = 0; sent < bytes; sent += records.length * valueBytes) await varve.send(name, records);
  await waitUntil("the uploads", async () => {
    const [partition] = (await varve.admin.describeSizes([name]))[0]?.partitions ?? [];
    return localBytes === undefined || (partition?.tier?.pendingBytes === 0 && partition.bytes! <= localBytes);
  });
}

const produce = tieredRow(
  {
    name: "tiered-produce",
    about: "one broker, batches of 128 KiB, while segments of 64 MiB are uploaded, against an ordinary topic",
    measures: {
      throughput: { unit: "MB/s", goal: { kind: "ratio at least", ratio: 0.85 } },
      "uploaded meanwhile": { unit: "% of the log", goal: shown },
    },
  },
  async (context, seaweed, stack) => {
    const [broker, { admin }] = await startBroker(context, seaweed.port, stack);
    const { warmupSeconds, seconds } = context;
    const plain = { ...produceLoad("fsync", { batchBytes: 131_072, depth: 16 }), warmupSeconds, seconds };
    const tiering = { "remote.storage.enable": "true", "retention.bytes": "-1", "local.retention.bytes": "67108864" };
    const cell = async (config: Readonly<Record<string, string>>) => {
      const { bytesPerSecond } = await runLoadOn([broker], { ...plain, config });
      const tier = (await admin.describeSizes([plain.topic]))[0]?.partitions[0]?.tier;
      await admin.deleteTopic(plain.topic);
      await waitUntil("the deletion", async () => (await admin.archive.list()).length === 0);
      return {
        bytesPerSecond,
        share: tier === undefined ? 0 : tier.remoteBytes / (tier.remoteBytes + tier.pendingBytes || 1),
      };
    };
    return async (at) => {
      const [ours, floor] = await interleaved(at, [
        () => cell({ ...plain.config, ...tiering }),
        () => cell(plain.config),
      ] as const);
      return {
        throughput: { value: ours.bytesPerSecond / 1e6, floor: floor.bytesPerSecond / 1e6 },
        "uploaded meanwhile": { value: 100 * ours.share },
      };
    };
  },
);

/** Gets the segments whole, one after the other. @returns MB/s. */
async function download({ client }: SeaweedFs, port: number): Promise<number> {
  const root = `http://127.0.0.1:${port}/${bucket}`;
  const listing = await (await client.fetch(`${root}?list-type=2&prefix=bench/`)).text();
  const startMs = performance.now();
  let bytes = 0;
  for (const [, key] of listing.matchAll(/<Key>([^<]+\.log)</g)) {
    const { url, headers } = await client.sign(`${root}/${key}`);
    const [response] = (await once(get(url, { headers: Object.fromEntries(headers) }), "response")) as [
      IncomingMessage,
    ];
    if (response.statusCode !== 200) throw new Error(`${key}: status ${response.statusCode}`);
    await once(response.resume(), "end");
    bytes += Number(response.headers["content-length"]);
  }
  return bytes / 1e3 / (performance.now() - startMs);
}

function replayRow(name: string, delayMs: number, ratio: number): Row {
  const delayed = delayMs === 0 ? "" : `, with ${delayMs} ms added to each request`;
  return tieredRow(
    {
      name,
      about: `the SDK reads one remote partition of 1 GB, against a plain download of its objects${delayed}`,
      measures: {
        throughput: { unit: "MB/s", goal: { kind: "ratio at least", ratio } },
        "broker memory": { unit: "MB resident, peak", goal: shown },
      },
    },
    async (context, seaweed, stack) => {
      const link = stack.use(await startStoreLink(seaweed.port));
      const port = delayMs === 0 ? seaweed.port : link.port;
      const [broker, varve] = await startBroker(context, port, stack);
      const bytes = bytesOf(context, 1_000);
      await fillTopic(varve, "history", bytes, bytes / 16, bytes / 16);
      const remoteEnd = (await varve.admin.describeSizes(["history"]))[0]!.partitions[0]!.tier!.localStartOffset;
      link.delayMs = delayMs;
      const replay = async () => {
        let peakBytes = 0;
        const startMs = performance.now();
        for await (const { offset } of varve.consume("history", { from: "earliest" })) {
          if (offset % 1_000 === 0) peakBytes = Math.max(peakBytes, residentBytes(broker.pid));
          if (offset === remoteEnd - 1) break;
        }
        return { rate: (remoteEnd * valueBytes) / 1e3 / (performance.now() - startMs), peakBytes };
      };
      return async (at) => {
        const [ours, floor] = await interleaved(at, [replay, () => download(seaweed, port)] as const);
        return { throughput: { value: ours.rate, floor }, "broker memory": { value: ours.peakBytes / 1e6 } };
      };
    },
  );
}

/** Adds a second replica, and removes it again. @returns the seconds until it was in sync. */
async function addReplica({ admin }: Varve, topic: string): Promise<number> {
  const state = async () => (await admin.describeTopic(topic)).partitions[0]!;
  const leader = (await state()).leader!;
  const moveTo = async (replicas: number[]) => {
    await admin.reassignPartitions([{ topic, partition: 0, replicas }]);
    await waitUntil("the move", async () => (await state()).inSyncReplicas.length === replicas.length);
  };
  const startMs = performance.now();
  await moveTo([leader, 1 + (leader % 3)]);
  const seconds = (performance.now() - startMs) / 1_000;
  await moveTo([leader]);
  // Lets the broker delete the removed replica before the next cell.
  await delay(2_000);
  return seconds;
}

const join = tieredRow(
  {
    name: "tiered-join",
    about: "a new replica of a partition of 5 GB with 4% of it on disk, against one of an ordinary topic",
    measures: { "time until in sync": { unit: "s", goal: { kind: "ratio at most", ratio: 0.1 } } },
  },
  async (context, seaweed, stack) => {
    const environment = s3Environment(seaweed.port, "bench");
    const cluster = await startCluster({ directory: context.directory, environment });
    stack.defer(() => cluster.end());
    const varve = stack.use(await connect(cluster.bootstrap));
    const bytes = bytesOf(context, 5_000);
    await fillTopic(varve, "tiered", bytes, bytes / 250, bytes / 25);
    await fillTopic(varve, "plain", bytes, bytes / 250);
    return async (at) => {
      const [value, floor] = await interleaved(at, [
        () => addReplica(varve, "tiered"),
        () => addReplica(varve, "plain"),
      ] as const);
      return { "time until in sync": { value, floor } };
    };
  },
);

export const tieredRows: readonly Row[] = [
  produce,
  replayRow("tiered-replay", 0, 0.8),
  replayRow("tiered-distant-replay", addedMs, 0.5),
  join,
  tieredManifest,
];
