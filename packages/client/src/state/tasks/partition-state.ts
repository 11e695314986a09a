// The state of one partition as the open transaction sees it: a store, and the changes on top of it.

import { ClusterError, invariant } from "@varve/model";
import type { OpenTransaction } from "../../log/transaction/open-transaction.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { Changes, Entry } from "../stores/entry.ts";
import type { Store } from "../stores/store.ts";
import { DueEntries } from "../time/due-entries.ts";
import { copyClock, type EventClock, noTime, unsetClock } from "../time/event-clock.ts";

/**
 * The maximum length of a state key plus its stored value, in UTF-16 units. As UTF-8, that still fits
 * into one changelog batch.
 */
export const entryLengthMax = 2_000_000;
/**
 * A pipeline commits its transaction early once the changed state keys and values reach this length, in
 * UTF-16 units.
 */
export const changedLengthMax = 4_000_000;
/**
 * The versions of the changelog format. A partition uses version 2 once it has a timer, a collection
 * or expiry by event time. That locks out SDKs up to 0.3.0, which would corrupt these.
 */
export const formatVersions = { first: 1, second: 2 } as const;
export const headerKey = "h";

/**
 * The metadata of one partition's state, written as the last changelog record of every transaction.
 * See docs/formats/changelog.md.
 */
export interface StateHeader extends EventClock {
  version: number;
  readonly signature: string;
  /**
   * The event time up to which windows count as closed and keys as expired, even if their results are
   * not emitted yet.
   */
  closedMs: number;
  /**
   * For each input partition, keyed as `<topic id>-<partition>`: the offset below which its records
   * have been applied to this state.
   */
  readonly offsets: Record<string, number>;
  /**
   * By input topic id, a fingerprint of the records that were applied to the state. It reveals if the same records
   * come back in a recreated topic, where they would be counted twice.
   */
  samples?: Record<string, InputSample> | undefined;
  /**
   * For a stream-table join: identifies the latest scan of the table's topic from its start. The topic
   * is scanned again if the join may have missed a tombstone.
   */
  table?: TablePass | undefined;
  /**
   * For a stream-table join: the wall time of the last commit. If that is long ago at the next start,
   * the table is read again, since compaction may have removed unread tombstones.
   */
  writtenMs?: number | undefined;
  /**
   * The leader epoch at which the changelog topic last failed over to a mirror cluster, as known when
   * this state was committed. If the topic now reports a higher epoch, there has been a failover
   * since, and this state was copied from the previous cluster.
   */
  promotedEpoch?: number | undefined;
  /**
   * A bit set of the known `partitioners` that would have sent the keys seen so far to this
   * partition.
   */
  partitioners?: number | undefined;
  /** Whether every value of keyed state has a time to live. */
  hasTtl?: true | undefined;
  /** Whether windows close and keys expire by event time rather than by the wall clock. */
  expiresByEventTime?: true | undefined;
  /**
   * The latest event time for which a join has looked up a row, or a timer or expiry callback has run.
   * A record with an earlier time could have changed that result, so it counts as late.
   */
  usedMs?: number | undefined;
  /** The time from which this state was rebuilt. It lacks the earlier records of the windows around that time. */
  fromMs?: number | undefined;
  lateRecords: number;
  /** The number of key-value pairs in the partition's state store. */
  entries: number;
  /** The total length of the state's keys and values, in UTF-16 units. */
  size: number;
}

export interface InputSample {
  readonly topic: string;
  /**
   * By partition, the timestamp and a hash of the key and value of the first record that was applied to the state.
   * An equal record in a recreated topic shows that the topic holds copies.
   */
  readonly firsts: Record<number, readonly [timestamp: number, hash: number]>;
  /** The highest timestamp among this input topic's records that were applied to the pipeline's state. */
  newestMs: number;
  /**
   * If this input topic was recreated: the highest timestamp that was applied from earlier topics of its name.
   * Only records up to this time can be copies of records that the state already includes.
   */
  readonly replacedMs: number | undefined;
}

/** State values that stay parsed until the transaction ends, to avoid serializing them after each record. */
export interface DeferredValues {
  /**
   * Whether handling the current record may have mutated a state value that is cached as a parsed
   * object. If the handler then fails, that change can be rolled back only by aborting the whole
   * transaction.
   */
  isChanged: boolean;
  /**
   * Serializes the values that were kept parsed, and writes them to the state before the commit.
   * @returns false if a value is invalid or would be changed by JSON. The transaction's records must
   * then be handled again.
   */
  settle(): boolean;
  end(isCommitted: boolean): void;
}

/**
 * One full read of a join's table topic. The table is read again if the state may have missed a
 * tombstone.
 */
export interface TablePass {
  readonly topicId: string;
  /**
   * Counts how often a join has started to read its table topic from the beginning. Rows are stored
   * with this number, so that rows which a later read no longer finds can be ignored.
   */
  readonly pass: number;
  /**
   * The table topic's end offset when a join began to reread it from the start. Once the join reaches
   * this offset, stored rows that it has not seen again count as deleted.
   */
  readonly passEnd: number;
  /**
   * The oldest scan of a join's table topic whose rows are still valid. Scans are numbered, and a row
   * last seen by an older scan counts as deleted.
   */
  readonly passMin: number;
}

/**
 * A pending call of the application's handler that belongs to no single input record, as for a
 * closed window or a timer.
 */
export interface Result {
  /** The result's key, which is also the key of its dead letter if the handler fails. */
  readonly key: string;
  /** The result as JSON, which is the value of its dead letter if the handler fails. */
  readonly json: string;
  emit(tx: TypedPipelineTransaction): unknown;
}

export class PartitionState {
  readonly store: Store;
  header: StateHeader;
  /** The total length of the state keys and values that the open transaction has changed, in UTF-16 units. */
  changedLength = 0;
  /** The number of late records in the open transaction. */
  lateCount = 0;
  /** The aggregate updates that the handler will get just before the commit, by state key. */
  readonly updates: Map<string, Result> = new Map();
  deferred: DeferredValues | undefined;
  /** Scratch space for the aggregate or join that owns this state. It is cleared when the transaction ends. */
  operatorCache: unknown;
  /**
   * The partition's timers and expiries in time order, including uncommitted ones. Set only if the
   * pipeline uses timers.
   */
  due: DueEntries | undefined;
  /**
   * After `ttlMs` is added to a pipeline, its existing keys get an expiry over several transactions.
   * This iterates over the keys that are left. An aborted transaction restarts the iteration.
   */
  sweeping: AsyncGenerator<string, void> | undefined;
  readonly #signature: string;
  /**
   * The number and total size of the stored keys and values, counted at startup if the state's
   * metadata lacks these totals.
   */
  readonly #measured = { entries: 0, size: 0 };
  /**
   * The key that was last read from the state store. Its value is cached in `#readEntry`, because a
   * `put` of the same key usually follows and needs the old value too.
   */
  #readKey: string | undefined;
  #readEntry: Entry | undefined;
  #changes = new Map<string, Entry | null>();
  /**
   * What `undo` restores if the handler fails on the current record. Undefined unless `save` was
   * called in this transaction.
   */
  #savepoint: Savepoint | undefined;
  #writtenEnd: number | undefined;
  #table: TablePass | undefined;
  /** The event time up to which windows counted as closed at the last commit. */
  #storedClosedMs: number;

  constructor(store: Store, signature: string) {
    this.store = store;
    this.#signature = signature;
    this.header = this.#storedHeader();
    this.#storedClosedMs = this.header.closedMs;
  }

  /** Whether no transaction has committed in this partition. */
  get isNew(): boolean {
    return this.store.get(headerKey) === undefined;
  }

  /** The state keys that the open transaction has changed, each with its new value, or null if deleted. */
  get changes(): Changes {
    return this.#changes;
  }

  get(key: string): Entry | undefined {
    const changed = this.#changes.get(key);
    return changed === undefined ? this.#read(key) : (changed ?? undefined);
  }

  /** Lists the state's keys with this prefix, as the open transaction sees them, in no particular order. */
  async keys(prefix: string): Promise<string[]> {
    const keys: string[] = [];
    for await (const key of this.store.keys(prefix)) if (!this.#changes.has(key)) keys.push(key);
    for (const [key, entry] of this.#changes) if (entry !== null && key.startsWith(prefix)) keys.push(key);
    return keys;
  }

  /**
   * Counts the keys in the partition's state store, and the total size of its keys and values. Does
   * nothing if the state's metadata already has these totals, which SDKs up to 0.3.0 did not store.
   */
  async measure(): Promise<void> {
    if (this.header.entries > 0) return;
    for await (const key of this.store.keys("")) {
      if (key === headerKey) continue;
      this.#measured.entries += 1;
      this.#measured.size += key.length + this.store.get(key)!.length;
    }
    Object.assign(this.header, this.#measured);
  }

  /**
   * Starts ordering the open transaction's changes by due time, so that a timer can fire in the
   * transaction that set it. Call it before the first change, since earlier ones would be missed.
   */
  trackDue(): void {
    this.due ??= new DueEntries(this.store, (key) => this.get(key));
  }

  /**
   * Sets a state key's value in the open transaction.
   * @param entry `null` deletes the key.
   * @throws {ClusterError} MESSAGE_TOO_LARGE
   */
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

  /** Notes that all records below `offset` in the input partition `source` have been applied to the state. */
  include(source: string, offset: number): void {
    const { offsets } = this.header;
    if (this.#savepoint !== undefined) this.#savepoint.offsets[source] ??= offsets[source] ?? 0;
    offsets[source] = offset;
  }

  /**
   * Records that a join has begun to read its table topic again from the start. Aborting the
   * transaction does not undo this, because it does not undo the consumer's seek either.
   */
  setTable(table: TablePass): void {
    this.header.table = this.#table = table;
  }

  /** Sets a savepoint, to which `undo` returns if the handler fails. */
  save(): void {
    const { closedMs, entries, size } = this.header;
    const fields = { ...copyClock(this.header), closedMs, entries, size };
    if (this.deferred !== undefined) this.deferred.isChanged = false;
    this.#savepoint = { replaced: [], offsets: {}, fields, lateCount: this.lateCount };
  }

  undo(): void {
    invariant(this.#savepoint !== undefined, "a failed attempt is undone without a savepoint");
    const { replaced, offsets, fields, lateCount } = this.#savepoint;
    for (const [key, before] of replaced.reverse()) {
      if (before === undefined) this.#changes.delete(key);
      else this.#changes.set(key, before);
    }
    Object.assign(this.header, fields);
    Object.assign(this.header.offsets, offsets);
    this.lateCount = lateCount;
  }

  /**
   * Writes the transaction's state changes to the changelog: one record per changed key, and last a
   * record with the state's metadata.
   */
  async write(tx: OpenTransaction, topic: string, partition: number): Promise<void> {
    invariant(!this.#changes.has(headerKey), "a transaction writes a partition's state twice");
    const hasReopened = this.header.closedMs < this.#storedClosedMs;
    invariant(!hasReopened, "a transaction opens windows again that were closed");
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

  /** Applies the transaction's changes to the store, after the transaction has committed. */
  async commit(wallMs: number): Promise<void> {
    invariant(this.#changes.has(headerKey), "a store gets changes that were not written to the changelog");
    const { source, offset } = this.store.checkpoint!;
    // An older offset is safe: a restore applies the same changes again.
    await this.store.apply(this.#changes, { source, offset: this.#writtenEnd ?? offset, currentAtMs: wallMs });
    this.#storedClosedMs = this.header.closedMs;
    this.#endTransaction(true);
  }

  /** Drops the changes of a transaction that has aborted, or whose outcome is unknown. */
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
