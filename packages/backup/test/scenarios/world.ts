// The fixture of the backup scenarios: clusters on virtual time, and one store in memory that they share.

import { checkedChunks, type ObjectStore, ObjectStoreError } from "@varve/runtime";
import { nodeMetrics } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { createBackup, Repository, Restore } from "../../src/index.ts";

export const { signal } = new AbortController();

export class MemoryStore implements ObjectStore {
  readonly url = "memory://backups";
  readonly objects = new Map<string, { bytes: Uint8Array; modifiedMs: number }>();
  nowMs = () => 0;
  /** Runs before each put, and may throw or wait. */
  onPut: ((key: string) => unknown) | undefined;
  /** Runs before each deletion, and may throw. */
  onDelete: ((key: string) => void) | undefined;

  async put(key, body) {
    const bytes = new Uint8Array(Buffer.concat(await Array.fromAsync(checkedChunks(key, body))));
    await this.onPut?.(key);
    this.objects.set(key, { bytes, modifiedMs: this.nowMs() });
    return { isConfirmed: true };
  }

  async get(key, position, length) {
    const object = this.objects.get(key);
    if (object === undefined) throw new ObjectStoreError("not-found", key, "it does not exist");
    return object.bytes.slice(position, position + length);
  }

  async list(prefix) {
    const objects = this.keys(prefix).map((key) => {
      const { bytes, modifiedMs } = this.objects.get(key)!;
      return { key, size: bytes.length, modifiedMs };
    });
    return { objects };
  }

  async listDirectories() {
    return [];
  }

  async delete(key) {
    this.onDelete?.(key);
    this.objects.delete(key);
  }

  /** Flips a bit in the chunk that starts at `baseOffset` in the first partition of `topic` that has one. */
  corrupt({ topics }, topic: string, baseOffset = 0): string {
    const { topicId } = topics.find(({ name }) => name === topic);
    const key = this.keys("chunks/").find((one) => new RegExp(`/${topicId}/\\d+/${baseOffset}-`).test(one))!;
    this.objects.get(key)!.bytes[50] ^= 1;
    return key;
  }

  keys(prefix: string): string[] {
    return [...this.objects.keys()].filter((key) => key.startsWith(prefix));
  }
}

const fewShards = {
  "offsets.topic.num.partitions": 2,
  "transaction.state.log.num.partitions": 3,
  "share.coordinator.state.topic.num.partitions": 2,
  "catalog.topic.num.partitions": 2,
};

export async function site(store: MemoryStore, { config = {}, superUser = undefined, ...options } = {}) {
  const cluster = await startCluster({
    brokers: 1,
    clock: "virtual",
    ...options,
    superUser,
    config: { ...fewShards, ...config },
  });
  const connect = (more = {}) => cluster.connect({ onWarning() {}, ...more });
  const varve = await connect();
  const { clock, entropy, compression } = varve.raw.ports;
  const openRepository = (ports = {}) =>
    new Repository({ clock, entropy, compression, metrics: nodeMetrics(), objectStore: store, ...ports });
  const repository = openRepository();
  const run = <T>(promise: Promise<T>) => cluster.run(promise);
  store.nowMs = () => clock.wallMs();
  const startBackup = (more = {}) => createBackup(varve.admin.backupCalls, repository, { signal, ...more });
  const prepare = (more = {}) => Restore.prepare(varve.admin.backupCalls, repository, { signal, ...more });
  return {
    cluster,
    varve,
    admin: varve.admin,
    repository,
    openRepository,
    connect,
    run,
    prepare,
    sleep: (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve)),
    startBackup,
    backUp: (more = {}) => run(startBackup(more)),
    restore: (more = {}) => run(prepare(more).then((restore) => restore.run())),
    read: (topic: string) => run(readCommitted(varve, topic)),
    drained: (groups: readonly string[]) => cluster.drained(groups, { timeoutMs: 300_000 }),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

export async function readCommitted(varve, topic: string) {
  const records = await Array.fromAsync(
    varve.consume(topic, { from: "earliest", until: "end", includeRedriven: true }),
  );
  return records
    .map((record) => ({
      partition: record.partition,
      offset: record.offset,
      key: record.keyText(),
      value: record.text(),
    }))
    .sort((one, other) => one.partition - other.partition || one.offset - other.offset);
}

export const values = (count: number, prefix = "v") =>
  Array.from({ length: count }, (_, at) => ({ value: `${prefix}${at}` }));
