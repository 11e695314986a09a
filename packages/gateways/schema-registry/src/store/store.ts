// Reads and writes the registry's table, from any node. A read first catches up with the table's head entry, and a
// write commits only if the head is unchanged, so all operations on all nodes take effect in one order.

import { type Catalog, type CatalogChange, schemaIdMargin } from "@varve/api";
import { cacheAllowance, SizedCache, type TableCopy, TableFollower } from "@varve/gateway";
import { failureOf } from "@varve/model";
import { Backoff, type Clock, type Entropy, type StateMemory, sleep, untilAborted } from "@varve/runtime";
import { withDeadline } from "../deadline.ts";
import { cachedBytesMax, lostRegistryIdMax, numberMax } from "../limits.ts";
import {
  bodyKeyOf,
  decodeBody,
  headKey,
  indexPrefix,
  put,
  putSkipMark,
  type SchemaBody,
  schemasTable,
} from "./entries.ts";
import { RegistryIndex, schemaNotFound } from "./registry-index.ts";

const watchRetryMs = 200;
const packRetryMs = 10_000;

export interface Decision<Result> {
  readonly result: Result;
  /** The changes to write to the registry's table. Empty if nothing needs to be written. */
  readonly changes: readonly CatalogChange[];
  /** A schema id that the changes use, or that is reserved. */
  readonly id?: number | undefined;
  /** Whether the changes set the global mode IMPORT. */
  readonly beginsImport?: boolean | undefined;
}

export interface StoreOptions {
  readonly catalog: Catalog;
  readonly ports: { readonly clock: Clock; readonly entropy: Entropy };
  readonly memory: Pick<StateMemory, "allowance">;
  /** Aborts when the node stops. */
  readonly closing: AbortSignal;
}

export class Store {
  readonly #options: StoreOptions;
  readonly #backoff: Backoff;
  /** The cached schema texts, by id. */
  readonly #bodies: SizedCache<number, SchemaBody>;
  #index: RegistryIndex;
  readonly #follower: TableFollower;
  readonly #copy: TableCopy;
  #lastWrite: Promise<unknown> = Promise.resolve();
  #packing: Promise<unknown> | undefined;

  constructor(options: StoreOptions) {
    this.#options = options;
    const { catalog, ports, closing: signal } = options;
    this.#bodies = new SizedCache(cacheAllowance(options.memory, cachedBytesMax));
    this.#index = new RegistryIndex(catalog);
    this.#copy = this.#newCopy();
    this.#follower = new TableFollower({
      clock: ports.clock,
      catalog,
      table: schemasTable,
      prefix: indexPrefix,
      signal,
    });
    this.#backoff = new Backoff(ports.entropy, 1, 16, { min: 0, spread: 1 });
  }

  /**
   * Returns the registry's in-memory index, with every write that had committed before the call. The index may
   * change at any `await`.
   */
  async read(signal: AbortSignal): Promise<RegistryIndex> {
    const head = await this.#options.catalog.get(schemasTable, headKey, signal);
    if (head === undefined) return new RegistryIndex(this.#options.catalog);
    // A failure needs no log line: callers learn the cause from their own read of the head.
    void this.#follower.follow(this.#copy, watchRetryMs);
    const hasHead = () => this.#index.revision >= head.version;
    while (!hasHead()) await this.#follower.until(hasHead, signal);
    this.#packIfDue();
    return this.#index;
  }

  /** Commits what `decide` returns, and calls it again whenever another node has written first. */
  write<Result>(decide: (index: RegistryIndex) => Decision<Result>, signal: AbortSignal): Promise<Result> {
    // One write per node is in flight, since a second could only conflict with it.
    const write = this.#lastWrite.then(() => this.#commit(decide, signal));
    this.#lastWrite = write.catch(() => {});
    return untilAborted(write, signal);
  }

  /**
   * Returns a schema's text, which is cached since an id names one schema forever.
   * @throws {SchemaError} if it was removed.
   */
  async bodyOf(id: number, signal: AbortSignal): Promise<SchemaBody> {
    const cached = this.#bodies.get(id);
    if (cached !== undefined) return cached;
    const entry = await this.#options.catalog.get(schemasTable, bodyKeyOf(id), signal);
    if (entry === undefined) throw schemaNotFound(id);
    const body = decodeBody(entry.value);
    // A string takes up to two bytes for a character.
    this.#bodies.set(id, body, 2 * (body.text.length + (body.contractJson?.length ?? 0)));
    return body;
  }

  async #commit<Result>(decide: (index: RegistryIndex) => Decision<Result>, signal: AbortSignal): Promise<Result> {
    for (let conflicts = 0; ;) {
      signal.throwIfAborted();
      const index = await this.read(signal);
      const { result, changes, id = 0, beginsImport } = decide(index);
      if (changes.length === 0 && id <= index.highestId) return result;
      const needsSkip = id > index.highestId || beginsImport || index.hasLapsedImport;
      const { promotedEpoch } = this.#options.catalog;
      const skips = needsSkip && promotedEpoch > index.skippedEpoch;
      const highestId = skips ? lastSkippedId(index, promotedEpoch) : Math.max(index.highestId, id);
      const head = { ...put({ kind: "head", highestId }), ifVersion: index.revision };
      const all = [head, ...(skips ? [putSkipMark(promotedEpoch), ...endLapsedImport(index)] : changes)];
      const outcome = await this.#options.catalog.write(schemasTable, all, signal);
      if (outcome.kind === "written" && !skips) return result;
      await sleep(this.#options.ports.clock, this.#backoff.delayMs(++conflicts), signal);
    }
  }

  /**
   * Merges the entries of permanently deleted schemas into compact pages of ids, in the background, one page
   * between other writes.
   */
  #packIfDue(): void {
    if (!this.#index.erased.canPack) return;
    this.#packing ??= this.#pack()
      .catch(failureOf)
      .finally(() => {
        this.#packing = undefined;
      });
  }

  async #pack(): Promise<void> {
    const { ports, closing } = this.#options;
    const decide = ({ erased }: RegistryIndex) => ({ result: erased.canPack, changes: erased.pack() });
    while (this.#index.erased.canPack) {
      try {
        if (!(await withDeadline(ports.clock, closing, (signal) => this.write(decide, signal)))) return;
      } catch (error) {
        failureOf(error);
        await sleep(ports.clock, packRetryMs, closing);
      }
    }
  }

  /**
   * Creates the object that applies the stored table's changes to the in-memory index. It builds each snapshot
   * separately, so that readers never see half of one.
   */
  #newCopy(): TableCopy {
    let index = new RegistryIndex(this.#options.catalog);
    return {
      isAtomic: true,
      reset: () => {
        // The memory budget has space for one index. Readers wait for the new one.
        this.#index = new RegistryIndex(this.#options.catalog);
        index = new RegistryIndex(this.#options.catalog);
        return [];
      },
      apply: (update) => {
        const entry = index.apply(update);
        if (entry?.kind !== "schema" || !entry.isRemoved) return;
        this.#bodies.delete(entry.id);
        this.#packIfDue();
      },
      synced: () => {
        this.#index = index;
        // The catalog's topic may have been lost, and its ids with it.
        this.#bodies.clear();
      },
    };
  }
}

/**
 * Returns the last schema id to skip after a mirror's promotion or a restore, before a new id is issued. Such a
 * cluster may have records whose schemas it lacks, and must not reuse their ids.
 */
function lastSkippedId({ highestId, skippedEpoch }: RegistryIndex, promotedEpoch: number): number {
  // The previous cluster's own skip may be among the lost writes. Each promotion or restore raises the epoch by at
  // least the margin, so the difference covers every skip that this registry has missed.
  return Math.min((highestId || lostRegistryIdMax) + Math.max(schemaIdMargin, promotedEpoch - skippedEpoch), numberMax);
}

/**
 * Returns the changes that end an IMPORT mode which a promoted or restored cluster has inherited. They must commit
 * together with that cluster's skip of schema ids, after which the stored mode would count again.
 */
function endLapsedImport(index: RegistryIndex): CatalogChange[] {
  return index.hasLapsedImport
    ? [put({ kind: "settings", subject: "", settings: index.settingsOf(undefined).own })]
    : [];
}
