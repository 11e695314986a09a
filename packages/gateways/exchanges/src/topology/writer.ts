// Builds changes of the declarations from this node's copy, and stores concurrent ones together in one
// compare-and-set.

import {
  type CatalogApi,
  type CatalogChange,
  type CatalogOwnership,
  type CatalogWriteResult,
  exchangesTable,
} from "@varve/api";
import { ClusterError } from "@varve/model";
import { type MemoryGate, untilAborted } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import type { Declarations } from "./declarations.ts";
import { encodeValue, keys, type Value } from "./entries.ts";
import type { Mirror } from "./mirror.ts";
import type { RoutingLeases } from "./routing-leases.ts";
import type { Tasks } from "./tasks.ts";
import { type Declaration, UsageTable } from "./usage.ts";

/**
 * The most changes of declarations (drafts) in one catalog write. A draft changes at most five entries and has at
 * most one large value, so this many fit.
 */
const draftsPerWriteMax = 100;

/**
 * An atomic change of the declarations. It is stored only if every entry that it checks, puts or deletes is still
 * as in this node's copy.
 */
export class Draft {
  readonly state: Declarations;
  readonly changes: CatalogChange[] = [];
  added: { readonly declaration: Declaration; readonly bytes: number; readonly isNew: boolean } | undefined;

  constructor(state: Declarations) {
    this.state = state;
  }

  get isEmpty(): boolean {
    return this.changes.every(({ kind }) => kind === "check");
  }

  check(key: string): void {
    if (!this.changes.some((change) => change.key === key))
      this.changes.push({ kind: "check", key, ifVersion: this.state.versionOf(key) });
  }

  /**
   * Adds the write of an entry to the draft.
   * @returns the size of the entry.
   */
  put(key: string, value: Value, owner?: CatalogOwnership): number {
    const encoded = encodeValue(value);
    this.changes.push({ kind: "put", key, value: encoded, owner, ifVersion: this.state.versionOf(key) });
    return key.length + encoded.length;
  }

  /** Adds the write of a declaration, which must be within its user's limits. */
  add(key: string, declaration: Declaration, owner?: CatalogOwnership): void {
    this.added = { declaration, bytes: this.put(key, declaration, owner), isNew: this.state.versionOf(key) === 0 };
  }

  /**
   * Marks an exchange as having a new binding, so that a concurrent deletion of it conflicts and retries. Other
   * bindings do not conflict.
   */
  markBound(id: string): void {
    this.changes.push({ kind: "put", key: keys.use(id), value: encodeValue({ id, wasUsed: true }) });
  }

  delete(key: string): void {
    const ifVersion = this.state.versionOf(key);
    this.changes.push({ kind: ifVersion === 0 ? "check" : "delete", key, ifVersion });
  }
}

interface Pending {
  readonly decide: (draft: Draft) => void;
  readonly signal: AbortSignal;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class Writer {
  readonly #catalog: CatalogApi;
  readonly #mirror: Mirror;
  readonly #leases: RoutingLeases;
  readonly #tasks: Tasks;
  readonly #memory: MemoryGate;
  readonly #pending: Pending[] = [];
  #isWriting = false;

  constructor(catalog: CatalogApi, mirror: Mirror, leases: RoutingLeases, tasks: Tasks, memory: MemoryGate) {
    this.#catalog = catalog;
    this.#mirror = mirror;
    this.#leases = leases;
    this.#tasks = tasks;
    this.#memory = memory;
  }

  /**
   * Stores a change of exchanges, queues or bindings, which `decide` builds in a `Draft`. Resolves once every node
   * routes by the change, or by the entries that made it unnecessary.
   * @param decide runs again after each conflict, so it must have no effect but on its draft.
   */
  async change<Result>(decide: (draft: Draft) => Result, signal: AbortSignal): Promise<Result> {
    const result = await this.store(decide, signal);
    await this.#leases.spread(signal);
    return result;
  }

  /** Stores a change like `change`, but resolves as soon as this node's copy has it. */
  async store<Result>(decide: (draft: Draft) => Result, signal: AbortSignal): Promise<Result> {
    await this.#leases.whenCurrent();
    while (!this.#mirror.isWhole) await this.#mirror.until(() => true, signal);
    const draft = new Draft(this.#mirror.state);
    let result = decide(draft);
    if (draft.isEmpty) return result;
    const stored = new Promise<void>((resolve, reject) => {
      const decideAgain = (next: Draft) => {
        result = decide(next);
      };
      this.#pending.push({ decide: decideAgain, signal, resolve, reject });
    });
    if (!this.#isWriting) void this.#writeAll();
    await untilAborted(stored, signal);
    return result;
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    while (this.#pending.length > 0) {
      const batch = this.#pending.splice(0, draftsPerWriteMax);
      try {
        this.#pending.unshift(...(await this.#tasks.run("store the change", (signal) => this.#write(batch, signal))));
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#isWriting = false;
  }

  /**
   * Stores a batch of changes of declarations in one write.
   * @returns the changes that were deferred or had a conflict, and must be built again.
   */
  async #write(batch: readonly Pending[], signal: AbortSignal): Promise<Pending[]> {
    const mirror = this.#mirror;
    while (!mirror.isWhole) await mirror.until(() => true, signal);
    const { changes, included, deferred, adding } = this.#merge(batch);
    if (included.length === 0) return deferred;
    let result: CatalogWriteResult;
    try {
      result = await this.#catalog.write(exchangesTable, [...changes.values()], signal);
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "POLICY_VIOLATION" || adding.length === 0) throw error;
      // A full catalog rejects new declarations. The claims and deletions in their batch must go on.
      for (const { reject } of adding) reject(new ExchangeError("limit", error.message));
      return [...included.filter((pending) => !adding.includes(pending)), ...deferred];
    }
    if (result.kind === "conflict") {
      const { ifVersion } = changes.get(result.key)!;
      const { version } = mirror;
      // An entry that was absent may be so again.
      await mirror.until(() => mirror.version > version || mirror.state.versionOf(result.key) !== ifVersion, signal);
      return [...included, ...deferred];
    }
    await mirror.reach(result.version, signal);
    for (const { resolve } of included) resolve();
    return deferred;
  }

  /**
   * Checks this node's memory budget for a new entry. The table's leader checks only its own, and may keep no copy
   * of the entries.
   * @throws {ExchangeError} "limit"
   */
  #requireMemory(): void {
    const rejection = this.#memory.rejectionOfNew(`a new entry in ${exchangesTable.name}`);
    if (rejection !== undefined) throw new ExchangeError("limit", rejection.message);
  }

  /**
   * Merges pending changes of declarations into one write. Defers a change that shares a key with an earlier one,
   * unless both only check that key or mark it as in use.
   */
  #merge(batch: readonly Pending[]): {
    changes: Map<string, CatalogChange>;
    included: Pending[];
    deferred: Pending[];
    adding: Pending[];
  } {
    const { state } = this.#mirror;
    const changes = new Map<string, CatalogChange>();
    const included: Pending[] = [];
    const deferred: Pending[] = [];
    const adding: Pending[] = [];
    const added = new UsageTable();
    const fits = (change: CatalogChange) => {
      const other = changes.get(change.key);
      if (other === undefined) return true;
      return change.kind === "check" ? other.kind === "check" : (change.ifVersion ?? other.ifVersion) === undefined;
    };
    for (const pending of batch) {
      if (pending.signal.aborted) continue;
      const draft = new Draft(state);
      try {
        pending.decide(draft);
        if (draft.isEmpty) pending.resolve();
        else if (!draft.changes.every(fits)) deferred.push(pending);
        else {
          if (draft.added !== undefined) {
            if (draft.added.isNew) this.#requireMemory();
            state.usage.admit(draft.added.declaration, draft.added.bytes, added);
          }
          for (const change of draft.changes) changes.set(change.key, change);
          included.push(pending);
          if (draft.added !== undefined) adding.push(pending);
        }
      } catch (error) {
        pending.reject(error);
      }
    }
    return { changes, included, deferred, adding };
  }
}
