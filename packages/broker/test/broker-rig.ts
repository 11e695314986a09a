// A broker over real logs on a simulated disk, with whatever controllers a test gives it.

import { type Broker, type BrokerCluster, type BrokerOptions, createBroker } from "@varve/broker";
import { type LogStore, type LogStoreOptions, openLogStore } from "@varve/log";
import type { MetadataRecord, PartitionRecord } from "@varve/metadata";
import { defaults, type PartitionId, serverConfigTable, topicConfigTable, toTopicId, uuidToText } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { lease, release } from "@varve/runtime";
import { nodeCompression } from "@varve/runtime/node";
import { type DiskOnly, diskOnly } from "@varve/sim";
import type { FakeController } from "./fake-controller.ts";

export const brokerId = 1;
export const orders = topicId(7);
export const ordersPartition: PartitionId = { topicId: orders, partition: 0 };
export const signal: AbortSignal = new AbortController().signal;

export function topicId(number: number) {
  const bytes = new Uint8Array(16);
  bytes[15] = number;
  return toTopicId(uuidToText(bytes));
}

export function topicRecords(id = orders, name = "orders", partitions = 1, leaderEpoch = 0): MetadataRecord[] {
  const made = Array.from({ length: partitions }, (_, partition) =>
    partitionRecord({ topicId: id, partition, leaderEpoch }),
  );
  return [{ kind: "topic", topicId: id, name }, ...made];
}

/** The first partition of `orders`, held and led by this broker alone, but for what `changes` says. */
export function partitionRecord(changes: Partial<PartitionRecord> = {}): PartitionRecord {
  const { replicas = [brokerId], inSyncReplicas = replicas } = changes;
  return {
    kind: "partition",
    ...ordersPartition,
    replicas,
    inSyncReplicas,
    eligibleReplicas: [],
    targetReplicas: [],
    leader: inSyncReplicas[0],
    leaderEpoch: 0,
    partitionEpoch: 0,
    ...changes,
  };
}

export interface Rig {
  readonly broker: Broker;
  readonly controller: FakeController;
  readonly logs: LogStore;
  readonly metrics: { value(name: `varve_${string}`, labels?: Record<string, string>): number };
  /** Virtual time passes. */
  sleep(ms: number): Promise<void>;
  /** Resolves when the controller has committed `records` and they are in force on the broker. */
  commit(...records: MetadataRecord[]): Promise<void>;
}

export function machine(seed = 1): DiskOnly {
  return diskOnly({ seed, turn: () => new Promise((resolve) => setImmediate(resolve)) });
}

export interface RigOptions extends Partial<LogStoreOptions> {
  /** Defaults to `controller` alone, in the broker's process. */
  readonly cluster?: BrokerCluster;
  readonly broker?: Partial<BrokerOptions>;
}

/** Runs `script` with a started broker, in one incarnation of `host`. */
export async function withBroker<T>(
  host: DiskOnly,
  controller: FakeController,
  script: (rig: Rig) => Promise<T>,
  { cluster = controller.cluster, broker: brokerOptions = {}, ...overrides }: RigOptions = {},
): Promise<T> {
  const outcome = await host.run(async ({ clock, disk, entropy, logger, metrics }) => {
    const ports = { clock, disk, entropy, logger, metrics, compression: nodeCompression };
    const logs = await openLogStore(ports, { ...logOptions, ...overrides }, signal);
    const incarnation = uuidToText(entropy.bytes(16));
    const times = { heartbeatIntervalMs: 1_000, lagTimeMaxMs: 10_000 };
    const topic = { partitionCount: 2, segmentBytes: 65_536, replicationFactor: 3 };
    const groups = { groupSizeMax: 10, offsetsRetentionMs: 60_000, expiryIntervalMs: 60_000, topic };
    const broker = createBroker(ports, logs, cluster, {
      schedules: { parseCron: () => () => Number.POSITIVE_INFINITY, mayWrite: () => true, mayTakeName: () => true },
      nodeId: brokerId,
      incarnation,
      rack: "",
      host: "",
      groups,
      settings: defaults(serverConfigTable),
      ...times,
      ...brokerOptions,
    });
    await broker.start({ addresses: ["broker-1:7070"], clusterAddress: "broker-1:7071" }, signal);
    const sleep = (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve));
    const commit = async (...records: MetadataRecord[]) => {
      controller.commit(...records);
      // Resolves once the broker has applied all earlier commits.
      await broker.api(0).alterConfigs({ topicName: "", set: new Map(), unset: [], validateOnly: false }, signal);
      await sleep(1);
    };
    const value = await script({ broker, controller, logs, metrics, sleep, commit });
    broker.close();
    await logs.close();
    return value;
  });
  if (outcome.kind === "died") throw new Error("the broker died");
  return outcome.value;
}

export const logOptions: LogStoreOptions = {
  clusterId: undefined,
  nodeId: brokerId,
  configOf: () => defaults(topicConfigTable),
  journalFiles: 2,
  journalFileBytes: 1_048_576,
  journalWaitingBytesMax: 1_048_576,
  tailBytesMax: 1_048_576,
  openFilesMax: 16,
  diskFreeBytesMin: 0,
  retentionCheckMs: 60_000,
  producerExpiryMs: 86_400_000,
  scrubBytesPerSecond: 0,
  onDiskFailure: (error) => {
    throw error;
  },
};

/** Produces as a transport does: the batches are overwritten unless the broker has retained them. */
export function produceBorrowed(rig, request) {
  const entries = request.entries.map((entry) => {
    const batch = new Uint8Array(entry.batch);
    lease(batch.buffer, () => batch.fill(0xdf));
    return { ...entry, batch };
  });
  const results = rig.broker.api(0).produce({ ...request, entries }, signal);
  for (const { batch } of entries) release(batch);
  return results;
}

/** A batch of records with these values, all of one time. */
export function batchOf(values: readonly string[], timestampMs = 1_000): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 1_000_000, bytesMax: 1_000_000 }, nodeCompression);
  for (const value of values) builder.append(timestampMs, null, value);
  return builder.finish();
}
