// A catalog shard on an in-memory log and a virtual clock.

import type { CatalogAttempt, CatalogChange, CatalogTable } from "@varve/api";
import { BatchBuilder, readRecords } from "@varve/record";
import { type Clock, sleep } from "@varve/runtime";
import { nodeCompression as compression } from "@varve/runtime/node";
import { diskOnly } from "@varve/sim";
import { CatalogShard, catalogOwnerOf, type HostedService } from "../../src/catalog/index.ts";

export const table: CatalogTable = { name: "things", shardBy: "table", entriesMax: 10_000, bytesMax: 100_000_000 };
const neverAborted = new AbortController().signal;

export function put(key: string, more: object = {}): CatalogChange {
  return { kind: "put", key, value: Uint8Array.of(1), ...more };
}

export class Rig {
  shard!: CatalogShard;
  batches: Uint8Array[] = [];
  /** While set, appends wait here for their commit. */
  uncommitted: (() => void)[] | undefined;
  /** Constant unless a test sets it, so that only the log keeps versions apart. */
  wallMs = 1_000;
  timerCount = 0;
  readonly brokers = new Map([[1, { epoch: 7, isFenced: false, fencings: 0 }]]);
  readonly services = new Map<string, HostedService>();
  readonly #clock: Clock;
  readonly #image = { brokers: this.brokers } as never;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get owner() {
    return catalogOwnerOf(this.#image, 1)!;
  }

  pass(ms: number): Promise<void> {
    return sleep(this.#clock, ms);
  }

  async failOver(): Promise<void> {
    this.shard?.close("deposed");
    const log = {
      unwritable: undefined,
      readAll: () => this.batches as never,
      append: (batch: Uint8Array, done: (failure: undefined) => void) => {
        const commit = () => {
          this.batches.push(batch);
          done(undefined);
        };
        if (this.uncommitted === undefined) commit();
        else this.uncommitted.push(commit);
      },
    };
    const clock: Clock = {
      wallMs: () => this.wallMs,
      monotonicMs: () => this.#clock.monotonicMs(),
      setTimer: (delayMs, callback) => {
        this.timerCount += 1;
        return this.#clock.setTimer(delayMs, callback);
      },
      defer: (callback) => this.#clock.defer(callback),
    };
    const place = { shard: 0, shardCount: 1, leaderEpoch: 0 };
    const metadata = { image: () => this.#image, readBarrier: async () => {} };
    this.shard = await CatalogShard.load(log, { ...place, ...metadata, clock, compression, services: this.services });
    this.shard.brokersChanged();
  }

  commit(): void {
    for (const commit of this.uncommitted ?? []) commit();
    this.uncommitted = undefined;
  }

  /** Keeps the last record of each key, and drops tombstones. */
  compact(): void {
    const last = new Map<string, { key: Uint8Array | null; value: Uint8Array | null }>();
    for (const record of this.batches.flatMap((batch) => [...readRecords(batch, 0, compression)])) {
      last.delete(record.key!.join());
      if (record.value !== null) last.set(record.key!.join(), record);
    }
    const builder = new BatchBuilder({ bytesTarget: 8_000_000, bytesMax: 8_000_000 }, compression);
    for (const { key, value } of last.values()) builder.append(0, key, value);
    this.batches = last.size === 0 ? [] : [builder.finish()];
  }

  write(...changes: CatalogChange[]) {
    return this.shard.write(table, changes);
  }

  async version(...changes: CatalogChange[]): Promise<number> {
    const result = await this.write(...changes);
    if (result.kind !== "written") throw new Error(`${result.key} is in conflict`);
    return result.version;
  }

  attempt(attempt: Partial<CatalogAttempt> & { sequence: number }, ...changes: CatalogChange[]) {
    const first = { nodeId: 1, slot: 0, brokerEpoch: 7, firstSequence: attempt.sequence };
    return this.shard.write(table, changes, { ...first, ...attempt });
  }

  list(query: object = {}) {
    return this.shard.read({ table: table.name, prefix: "", after: "", limit: 1_000, isExact: false, ...query });
  }

  async keys(query: object = {}): Promise<string[]> {
    return (await this.list(query)).entries.map(({ key }) => key);
  }

  poll(after: number | undefined, prefix = "") {
    return this.shard.poll({ table: table.name, prefix, after, mayWait: true }, neverAborted);
  }
}

export const withShard = (body: (rig: Rig) => Promise<void>) => async (): Promise<void> => {
  await diskOnly({ seed: 1, turn: () => new Promise(setImmediate) }).run(async ({ clock }) => {
    const rig = new Rig(clock);
    await rig.failOver();
    await body(rig);
    rig.shard.close("the test has ended");
  });
};
