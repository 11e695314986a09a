// One shard (partition) of the catalog, the cluster's internal key-value store, during one leader epoch: its reads,
// writes and watches, and the services that run beside its tables.

import {
  type CatalogAttempt,
  type CatalogChange,
  type CatalogPoll,
  type CatalogRead,
  type CatalogService,
  type CatalogShardPage,
  type CatalogTable,
  type CatalogUpdates,
  type CatalogWriteResult,
  catalogEntityLimits,
  type HostedTable,
} from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, failureOf, getOrInsert, invariant } from "@varve/model";
import {
  anySignal,
  type LimitUse,
  type MemoryGate,
  type MemoryUse,
  type PerEntityLimitName,
  sleep,
} from "@varve/runtime";
import { type CoordinatorLog, type CoordinatorPorts, ReplicatedState } from "../shard/index.ts";
import {
  type DecisionContext,
  decideAttempt,
  decideLimits,
  decideSweep,
  decideWrite,
  recordsOf,
  type TableWrite,
} from "./decisions.ts";
import { History, writeBytes } from "./history.ts";
import { catalogShardOf, checkCatalogQuery, checkCatalogWrite } from "./keys.ts";
import { tableUncommittedBytesMax } from "./limits.ts";
import { tableMemory } from "./memory.ts";
import { isLive } from "./owners.ts";
import type { CatalogRecord, TableLimits } from "./records.ts";
import { type CatalogState, catalogMachine, tableOf } from "./state.ts";
import { Sweeper } from "./sweeper.ts";

export interface HostedService {
  readonly table: CatalogTable;
  start(hosted: HostedTable): CatalogService;
}

export interface CatalogShardOptions extends CoordinatorPorts {
  readonly shard: number;
  readonly shardCount: number;
  readonly leaderEpoch: number;
  readonly memory?: MemoryGate;
  /** The background services to run on this catalog partition's leader, by the name of the table that each serves. */
  readonly services: ReadonlyMap<string, HostedService>;
  /**
   * Returns the cluster's metadata. It must have every broker that an earlier leader knew as an owner of entries,
   * so that an unknown owner is a fenced one.
   */
  image(): MetadataImage;
  /**
   * Resolves once this broker has applied all cluster metadata that was committed before the call. If the broker
   * has lost the catalog partition's leadership, that closes the shard.
   * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE
   */
  readBarrier(): Promise<void>;
}

export interface TableUsage {
  readonly table: string;
  readonly entries: number;
  readonly bytes: number;
  /** The table's limits on entries and bytes. Undefined until a write at feature level 8 or above has declared them. */
  readonly limits: TableLimits | undefined;
}

const pollWaitMs = 5_000;
/**
 * The highest version from which a catalog partition may start to number its writes. It leaves 10^15 safe integers
 * above it, whatever the clock says.
 */
const firstVersionMax = 8e15;

export class CatalogShard {
  readonly #replicated: ReplicatedState<CatalogState, CatalogRecord>;
  readonly #options: CatalogShardOptions;
  readonly #sweeper: Sweeper;
  /**
   * The lowest version that this catalog partition gives to a write. It comes from the clock, so that versions
   * also differ from those of a log that was lost or deleted.
   */
  readonly #firstVersion: number;
  /** The recent writes of each watched table, by table name. */
  readonly #histories = new Map<string, History>();
  readonly #services = new Map<string, CatalogService>();
  readonly #uncommittedBytes = new Map<string, number>();

  private constructor(replicated: ReplicatedState<CatalogState, CatalogRecord>, options: CatalogShardOptions) {
    this.#replicated = replicated;
    this.#options = options;
    this.#firstVersion = Math.min(options.clock.wallMs() * 1_000, firstVersionMax);
    this.#sweeper = new Sweeper(options.clock, this.signal, () => this.#sweep());
    for (const { nextExpiryMs } of replicated.state.tables.values()) this.#sweeper.runBy(nextExpiryMs);
    for (const name of options.services.keys()) if (tableOf(replicated.state, name).size > 0) this.#start(name);
  }

  /**
   * Rebuilds the state of one catalog partition (shard) from its log.
   * @throws {ClusterError} if the log cannot be read or decoded.
   */
  static async load(log: CoordinatorLog, options: CatalogShardOptions): Promise<CatalogShard> {
    return new CatalogShard(await ReplicatedState.load(options, log, catalogMachine), options);
  }

  get signal(): AbortSignal {
    return this.#replicated.signal;
  }

  /**
   * Returns the size and limits of each table in this catalog partition, for monitoring. Includes uncommitted
   * changes.
   */
  usage(): TableUsage[] {
    const { tables } = this.#replicated.state;
    return Array.from(tables, ([table, { size, bytes, limits }]) => ({ table, entries: size, bytes, limits }));
  }

  /**
   * For a limit on single entities, such as the versions of one schema subject, yields the use of the entity that
   * is closest to it. Yields nothing unless the limit's table is in this catalog partition.
   */
  *entityUses(name: PerEntityLimitName): Iterable<LimitUse> {
    for (const { entityUses } of this.#replicated.state.tables.values())
      for (const [{ limit, max, holderOf }, amounts] of entityUses)
        if (limit === name) yield amounts.limitUse(limit, catalogEntityLimits[max], holderOf);
  }

  /** Yields the name and estimated memory of each table in this catalog partition. */
  *memory(): Iterable<readonly [string, Required<MemoryUse>]> {
    for (const [name, table] of this.#replicated.state.tables) yield [name, tableMemory(name, table)];
  }

  async read({ table, isExact, ...query }: Omit<CatalogRead, "id">): Promise<CatalogShardPage> {
    const { prefix, after, limit } = checkCatalogQuery(table, query);
    await this.#options.readBarrier();
    return this.#replicated.read((state) => {
      const stored = tableOf(state, table);
      if (!isExact) return { ...stored.page(prefix, after, limit), revision: stored.revision };
      const entry = stored.get(prefix);
      return { entries: entry === undefined ? [] : [entry], more: false, revision: stored.revision };
    });
  }

  /**
   * Applies a write to a table, as `CatalogPeerApi.writeCatalog` describes. A service that runs on this leader
   * passes no `attempt`, since it never retries.
   */
  async write(
    table: CatalogTable,
    changes: readonly CatalogChange[],
    attempt?: CatalogAttempt,
  ): Promise<CatalogWriteResult> {
    const { shard, shardCount, image, readBarrier } = this.#options;
    const { state } = this.#replicated;
    checkCatalogWrite(table, changes);
    if (catalogShardOf(table, changes[0]!.key, shardCount) !== shard)
      throw new ClusterError("INVALID_REQUEST", `${table.name}: the keys do not belong to catalog shard ${shard}`);
    // A broker that returns from fencing may learn its new owner epoch before this broker does.
    const isUnknown = (change: CatalogChange) =>
      change.kind === "put" && change.owner && !isLive(image(), change.owner);
    if (attempt !== undefined && changes.some(isUnknown)) await readBarrier();
    this.signal.throwIfAborted();
    if ((this.#uncommittedBytes.get(table.name) ?? 0) >= tableUncommittedBytesMax)
      throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `${table.name}: too many writes are uncommitted`);
    const decide = () => decideWrite(state, table, changes, this.#context());
    const decision = attempt === undefined ? decide() : decideAttempt(state, attempt, decide);
    const { write, receipt, response } = decision;
    // A caller that only deletes need not know the limits that follow from a setting.
    const others = changes.some(({ kind }) => kind === "put") ? decideLimits(state, table, decision) : [];
    if (receipt !== undefined) others.push(receipt);
    if (write === undefined) this.#replicated.accept(others);
    else this.#accept(write, others);
    // A commit proves leadership. Without one, a deposed leader would judge by stale entries.
    await (write === undefined && receipt === undefined ? this.#confirm() : this.#replicated.committed());
    if (response instanceof ClusterError) throw response;
    return response;
  }

  /** Returns a table's updates after a revision, for a watcher. Implements `CatalogPeerApi.pollCatalog`. */
  async poll({ table, prefix, after, mayWait }: Omit<CatalogPoll, "id">, signal: AbortSignal): Promise<CatalogUpdates> {
    checkCatalogQuery(table, { prefix });
    const stored = () => tableOf(this.#replicated.state, table);
    const history = getOrInsert(this.#histories, table, () => new History(stored().revision));
    if (after === undefined) return this.#replicated.read(() => ({ updates: [], revision: stored().revision }));

    let found = history.since(after, prefix);
    history.trim(this.#options.clock.monotonicMs());
    const isOver = () => found.updates.length > 0 || found.revision === undefined;
    if (mayWait && !isOver()) {
      const over = new AbortController();
      const onWrite = () => {
        if (!isOver()) found = history.since(found.revision!, prefix);
        if (isOver()) over.abort();
      };
      history.listeners.add(onWrite);
      await sleep(this.#options.clock, pollWaitMs, anySignal([over.signal, signal, this.signal])).catch(() => {});
      history.listeners.delete(onWrite);
    }
    return this.#replicated.read(() => found);
  }

  /** Starts deleting or releasing the entries whose owning brokers were fenced. */
  brokersChanged(): void {
    if (this.#replicated.state.tables.size > 0) this.#sweeper.runBy(0);
  }

  close(reason: string): void {
    this.#replicated.close(reason);
  }

  #context(): DecisionContext {
    const { clock, image, memory } = this.#options;
    const version = Math.max(this.#replicated.state.revision + 1, this.#firstVersion);
    return { image: image(), nowMs: clock.wallMs(), version, memory };
  }

  /**
   * Applies a write's records, and queues them for the log.
   * @throws as `ReplicatedState.accept`
   */
  #accept(write: TableWrite, others: readonly CatalogRecord[]): void {
    const { table, updates } = write;
    invariant(write.version > this.#replicated.state.revision, "a catalog write reuses a version");
    this.#replicated.accept([...recordsOf(write), ...others]);
    this.#histories.get(table)?.add(write, this.#options.clock.monotonicMs());
    for (const { entry } of updates) if (entry?.expiresAtMs !== undefined) this.#sweeper.runBy(entry.expiresAtMs);
    const bytes = writeBytes(write);
    this.#uncommittedBytes.set(table, (this.#uncommittedBytes.get(table) ?? 0) + bytes);
    this.#replicated.committed().then(() => {
      this.#uncommittedBytes.set(table, this.#uncommittedBytes.get(table)! - bytes);
      if (this.signal.aborted || updates.length === 0) return;
      const service = this.#services.get(table);
      if (service === undefined) this.#start(table);
      else service.updated(updates);
    }, failureOf);
  }

  async #confirm(): Promise<void> {
    await this.#options.readBarrier();
    await this.#replicated.committed();
  }

  /**
   * Deletes or releases one bounded batch of expired entries, and entries of fenced brokers, in each table.
   * @returns the Unix time at which more will be due.
   */
  async #sweep(): Promise<number> {
    const { state } = this.#replicated;
    let dueMs = Number.POSITIVE_INFINITY;
    for (const [name, table] of state.tables) {
      const write = decideSweep(state, name, this.#context());
      dueMs = Math.min(dueMs, write === undefined ? table.nextExpiryMs : 0);
      if (write === undefined) continue;
      this.#accept(write, []);
      await this.#replicated.committed();
    }
    return dueMs;
  }

  #start(name: string): void {
    const { shard, leaderEpoch, services } = this.#options;
    const service = services.get(name);
    if (service === undefined) return;
    const stored = tableOf(this.#replicated.state, name);
    const hosted: HostedTable = {
      shard,
      leaderEpoch,
      signal: this.signal,
      get size() {
        return stored.size;
      },
      get: (key) => stored.get(key),
      list(query) {
        const { prefix, after, limit } = checkCatalogQuery(name, query);
        return stored.page(prefix, after, limit);
      },
      write: (changes) => this.write(service.table, changes),
      confirm: () => this.#confirm(),
    };
    this.#services.set(name, service.start(hosted));
  }
}
