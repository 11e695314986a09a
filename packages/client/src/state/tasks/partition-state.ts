// The state of one partition as the open transaction sees it: a store, and the changes on top of it.

import { ClusterError } from "@varve/model";
import type { OpenTransaction } from "../../log/transaction/open-transaction.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { Changes, Entry } from "../stores/entry.ts";
import type { Store } from "../stores/store.ts";
import { DueEntries } from "../time/due-entries.ts";
import { copyClock, type EventClock, noTime, unsetClock } from "../time/event-clock.ts";

/** UTF-16 units of a key and its entry. As UTF-8 they fit into one batch. */
export const entryLengthMax = 2_000_000;
/** UTF-16 units of changed state at which a transaction ends. */
export const changedLengthMax = 4_000_000;
/** A state gets the second version with its first timer, collection or expiry by event time, which SDKs up to 0.3.0 would damage. */
export const formatVersions = { first: 1, second: 2 } as const;
export const headerKey = "h";

/** Written with every transaction. See docs/formats/changelog.md. */
export interface StateHeader extends EventClock {
  version: number;
  readonly signature: string;
  /** Entries that are due up to this event time are closed, whether or not they are emitted yet. */
  closedMs: number;
  /** By `partitionKey` of an input: the offset below which the state includes its records. */
  readonly offsets: Record<string, number>;
  /** Of a join with a table, as is `writtenMs`, the wall time of this header. */
  table?: TablePass | undefined;
  writtenMs?: number | undefined;
  /** `Changelog.promotedEpoch` when this header was written. */
  promotedEpoch?: number | undefined;
  /** The set of partitioners that fit the keys so far. */
  partitioners?: number | undefined;
  /** Whether every value of keyed state has a time to live. */
  hasTtl?: true | undefined;
  /** Whether due times are event times. */
  expiresByEventTime?: true | undefined;
  /** The latest time for which a join has looked up a row, or keyed state has run a callback. What belongs before it is late. */
  usedMs?: number | undefined;
  lateRecords: number;
  /** The number of entries, and the UTF-16 units of their keys and values. */
  entries: number;
  size: number;
}

/** Values that an operator keeps decoded until the transaction ends. */
export interface DeferredValues {
  /** Whether the current attempt has changed one in place, which `undo` cannot take back. */
  isChanged: boolean;
  /** Puts the values into their entries. @returns false if the transaction's records must be handled again. */
  settle(): boolean;
  end(isCommitted: boolean): void;
}

/** One reading of a table from its start. */
export interface TablePass {
  readonly topicId: string;
  /** Each row is stored with it. */
  readonly pass: number;
  /** Once the table is read up to here, a row of an earlier pass is a deleted one. */
  readonly passEnd: number;
  /** A row of a pass before this one is known to be deleted. */
  readonly passMin: number;
}

/** A call of the application's handler that no single input record stands for. */
export interface Result {
  /** The key and value of its dead letter. */
  readonly key: string;
  readonly json: string;
  emit(tx: TypedPipelineTransaction): unknown;
}

export class PartitionState {
  readonly store: Store;
  header: StateHeader;
  /** Of the open transaction, as are `lateCount` and `updates`. */
  changedLength = 0;
  lateCount = 0;
  /** Results that are emitted before the commit, by the key of their entry. */
  readonly updates: Map<string, Result> = new Map();
  deferred: DeferredValues | undefined;
  /** Whatever the operator caches until the transaction ends. */
  operatorCache: unknown;
  /** The due entries of the open transaction, if the operator has timers. */
  due: DueEntries | undefined;
  /** The stored keys that the sweep for a new `ttlMs` has yet to visit. An abort starts it again. */
  sweeping: AsyncGenerator<string, void> | undefined;
  readonly #signature: string;
  /** The totals for a stored header that has none. */
  readonly #measured = { entries: 0, size: 0 };
  /** The last read of the store, which a `put` of that key usually follows. */
  #readKey: string | undefined;
  #readEntry: Entry | undefined;
  #changes = new Map<string, Entry | null>();
  /** What the current attempt has replaced, if it may have to be undone. */
  #savepoint: Savepoint | undefined;
  #writtenEnd: number | undefined;
  #table: TablePass | undefined;

  constructor(store: Store, signature: string) {
    this.store = store;
    this.#signature = signature;
    this.header = this.#storedHeader();
  }

  /** Whether no transaction has committed in this partition. */
  get isNew(): boolean {
    return this.store.get(headerKey) === undefined;
  }

  /** The entries that the open transaction has changed. */
  get changes(): Changes {
    return this.#changes;
  }

  get(key: string): Entry | undefined {
    const changed = this.#changes.get(key);
    return changed === undefined ? this.#read(key) : (changed ?? undefined);
  }

  /** The keys with this prefix, in no particular order. */
  async keys(prefix: string): Promise<string[]> {
    const keys: string[] = [];
    for await (const key of this.store.keys(prefix)) if (!this.#changes.has(key)) keys.push(key);
    for (const [key, entry] of this.#changes) if (entry !== null && key.startsWith(prefix)) keys.push(key);
    return keys;
  }

  /** Counts the entries, unless the stored header has their totals. One of an SDK up to 0.3.0 has none. */
  async measure(): Promise<void> {
    if (this.header.entries > 0) return;
    for await (const key of this.store.keys("")) {
      if (key === headerKey) continue;
      this.#measured.entries += 1;
      this.#measured.size += key.length + this.store.get(key)!.length;
    }
    Object.assign(this.header, this.#measured);
  }

  /** Sets `due` for the open transaction. Call it before the first change. */
  trackDue(): void {
    this.due ??= new DueEntries(this.store, (key) => this.get(key));
  }

  /** @param entry `null` deletes the key. @throws {ClusterError} MESSAGE_TOO_LARGE */
  put(key: string, entry: Entry | null): void {
    const length = key.length + (entry?.length ?? 0);
    if (length > entryLengthMax) {
      const message = `a key and its state take ${length} characters; the limit is ${entryLengthMax}, so split it over several keys`;
      throw new ClusterError("MESSAGE_TOO_LARGE", message);
    }
    const before = this.#changes.get(key);
    this.#savepoint?.replaced.push([key, before]);
    this.changedLength += before === undefined ? length : length - key.length - (before?.length ?? 0);
    const old = before === undefined ? (this.#read(key) ?? null) : before;
    this.header.entries += Number(entry !== null) - Number(old !== null);
    this.header.size += (entry === null ? 0 : length) - (old === null ? 0 : key.length + old.length);
    this.#changes.set(key, entry);
    this.due?.add(key, entry);
  }

  /** Notes that the state includes the records of a partition below `offset`. */
  include(source: string, offset: number): void {
    const { offsets } = this.header;
    if (this.#savepoint !== undefined) this.#savepoint.offsets[source] ??= offsets[source] ?? 0;
    offsets[source] = offset;
  }

  /** It outlasts an abort, as does the seek that goes with it. */
  setTable(table: TablePass): void {
    this.header.table = this.#table = table;
  }

  /** Starts an attempt that `undo` can take back. */
  save(): void {
    const { closedMs, entries, size } = this.header;
    const fields = { ...copyClock(this.header), closedMs, entries, size };
    if (this.deferred !== undefined) this.deferred.isChanged = false;
    this.#savepoint = { replaced: [], offsets: {}, fields, lateCount: this.lateCount };
  }

  undo(): void {
    const { replaced, offsets, fields, lateCount } = this.#savepoint!;
    for (const [key, before] of replaced.reverse()) {
      if (before === undefined) this.#changes.delete(key);
      else this.#changes.set(key, before);
    }
    Object.assign(this.header, fields);
    Object.assign(this.header.offsets, offsets);
    this.lateCount = lateCount;
  }

  /** Adds one record per changed key to the transaction, and the header last. */
  async write(tx: OpenTransaction, topic: string, partition: number): Promise<void> {
    for (const [key, value] of this.#changes) {
      if (!tx.hasSpace) await tx.ready();
      tx.post(topic, { key, value, partition });
    }
    const value = JSON.stringify(this.header);
    this.#changes.set(headerKey, value);
    if (!tx.hasSpace) await tx.ready();
    tx.post(topic, { key: headerKey, value, partition }, (_, receipt) => {
      this.#writtenEnd = receipt?.offset === undefined ? undefined : receipt.offset + 1;
    });
  }

  /** The transaction has committed. */
  async commit(wallMs: number): Promise<void> {
    const { source, offset } = this.store.checkpoint!;
    // An older offset is safe: a restore applies the same changes again.
    await this.store.apply(this.#changes, { source, offset: this.#writtenEnd ?? offset, currentAtMs: wallMs });
    this.#endTransaction(true);
  }

  /** The transaction has aborted. */
  discard(): void {
    this.#endTransaction(false);
    this.sweeping = undefined;
    this.header = this.#storedHeader();
    if (this.#table !== undefined) this.header.table = this.#table;
  }

  #read(key: string): Entry | undefined {
    if (key !== this.#readKey) this.#readEntry = this.store.get(key);
    this.#readKey = key;
    return this.#readEntry;
  }

  #endTransaction(isCommitted: boolean): void {
    this.deferred?.end(isCommitted);
    this.due = undefined;
    this.operatorCache = undefined;
    this.#readKey = undefined;
    this.#changes = new Map();
    this.updates.clear();
    this.changedLength = 0;
    this.lateCount = 0;
    this.#savepoint = undefined;
  }

  #storedHeader(): StateHeader {
    const stored = JSON.parse(this.store.get(headerKey) ?? "{}") as Partial<StateHeader>;
    const empty = { version: formatVersions.first, signature: this.#signature, ...unsetClock, closedMs: noTime };
    return { ...empty, offsets: {}, lateRecords: 0, ...this.#measured, ...stored };
  }
}

interface Savepoint {
  readonly replaced: [key: string, before: Entry | null | undefined][];
  readonly offsets: Record<string, number>;
  readonly fields: Partial<StateHeader>;
  readonly lateCount: number;
}
