// The ledger: the job ids, outcomes and results that the coordinator of one partition of the queue topic keeps.

import type { JobClaims, JobPosition, QueueStateWrite } from "@varve/api";
import { ClusterError, type Offset, type PartitionId, partitionKey } from "@varve/model";
import type { ReplicatedState } from "../../shard/index.ts";
import { requireEpoch } from "../coordinator/decisions.ts";
import type { PartitionKey, QueueRecord } from "../coordinator/records.ts";
import type { ShardState, StoredPartition } from "../coordinator/state.ts";
import { type Head, headIndex } from "../partition/head-codec.ts";
import { type Cleanup, endDropped, forgetFrom } from "./cleanup.ts";
import { cancelledJobs, changeJobs, claimJobs } from "./decisions.ts";
import { requireOutcomes } from "./deferred-outcomes.ts";
import { LedgerView } from "./descriptions.ts";
import { ledgerBlockOf } from "./entries.ts";
import { LedgerKeeper, type LedgerOptions } from "./ledger-keeper.ts";
import { headOf, storedHead, storedPartition } from "./stored-queue.ts";

/**
 * Keeps the ids, outcomes and results of one queue coordinator's jobs, for deduplication and lookups.
 *
 * A job is *provisional* here until its leader has stored a read position beyond it. It is then
 * *unfinished*, *ended* and at last deleted. A log truncation can lose a provisional job's record. If
 * its id stayed here, every resend would be dropped as a duplicate. So a partition's provisional jobs
 * are deleted whenever a leader loads the queue's state.
 */
export class JobLedger {
  readonly #replicated: ReplicatedState<ShardState, QueueRecord>;
  readonly #options: LedgerOptions;
  readonly #keeper: LedgerKeeper;
  /**
   * The functions that wake the requests which wait for jobs to end or make progress. Keyed by group
   * id, and then by the partition and range of offsets in which an awaited job lies.
   */
  readonly #watchers = new Map<string, Map<string, Set<() => void>>>();
  /**
   * The partitions for which this coordinator knows that the job ids and outcomes it keeps agree with the
   * stored queue state. The previous coordinator may have failed between updating the two.
   */
  readonly #reconciled = new WeakSet<StoredPartition>();

  constructor(replicated: ReplicatedState<ShardState, QueueRecord>, options: LedgerOptions) {
    this.#replicated = replicated;
    this.#options = options;
    this.#keeper = new LedgerKeeper(replicated, options);
    replicated.signal.addEventListener("abort", () => this.#wakeEveryGroup());
  }

  /** How many results and errors are still being loaded. */
  get deferredCount(): number {
    return this.#replicated.state.ledger.deferred.size;
  }

  /** Lets requests read and delete the results and errors that the load had deferred. Call once they are replayed. */
  deferredLoaded(): void {
    this.#replicated.state.ledger.deferred.clear();
    this.#keeper.changed();
    this.#wakeEveryGroup();
  }

  /** The size of the job ids (`entryBytes`) and of results, progress and logs (`noteBytes`), spilled or not. */
  get usage(): { readonly entryBytes: number; readonly noteBytes: number } {
    return this.#replicated.state.ledger;
  }

  /** The bytes that count against `ledgerLimits.entryBytesMax`. */
  get limitedBytes(): number {
    return this.#keeper.limitedBytes;
  }

  /** By group id, the Unix time at which job results or outcomes were last deleted early for lack of memory. */
  get evictedAtMs(): ReadonlyMap<string, number> {
    return this.#keeper.evictedAtMs;
  }

  /**
   * Registers the ids of a leader's newly read jobs, and resolves to the offsets of those that duplicate an
   * earlier job. Implements `JobPeerApi.claimJobs`.
   */
  claim(request: JobClaims): Promise<readonly Offset[]> {
    const { groupId, id, stateEpoch } = request;
    const nowMs = this.#nowMs;
    const response = this.#replicated.execute((state) => {
      requireEpoch(state, groupId, id, stateEpoch);
      if (request.areCancels) return { records: [], response: cancelledJobs(state, request) };
      this.#keeper.requireCapacity(request, nowMs);
      return claimJobs(state, request, this.#keeper.timesOf({ groupId, ...id }), nowMs);
    });
    this.#keeper.changed();
    return response;
  }

  /**
   * Stores a leader's changes to a queue's state together with the job outcomes that the leader reports.
   * If the changes drop jobs, as a reset does, those jobs get the outcome "removed", or are forgotten if
   * they will be read again. Resolves once all of that is committed.
   * @param store writes the queue's state, together with the given records of job outcomes.
   */
  write<T>(write: QueueStateWrite, store: (records: readonly QueueRecord[]) => Promise<T>): Promise<T> {
    const isUsed = Boolean(write.changes?.length) || this.#replicated.state.ledger.groups.has(write.groupId);
    return isUsed ? this.#write(write, store) : store([]);
  }

  async #write<T>(write: QueueStateWrite, store: (records: readonly QueueRecord[]) => Promise<T>): Promise<T> {
    const { state } = this.#replicated;
    const { groupId, id, stateEpoch, blocks, changes = [] } = write;
    const key = { groupId, ...id };
    this.#requireReconciled(write);
    const before = storedHead(state, key);
    const heads = blocks.flatMap(({ index, bytes }) => (index === headIndex ? (headOf(bytes) ?? []) : []));
    for (const { readOffset } of heads)
      if (readOffset < (before?.readOffset ?? 0)) requireOutcomes(state.ledger, key, readOffset);
    const records = changeJobs(state, key, changes, this.#keeper.keepsNotes(groupId, changes), this.#nowMs);
    const stored = store(records);
    this.#wake(records);
    this.#wakeRange(key, before?.readOffset ?? 0, heads.at(-1)?.readOffset ?? 0);
    this.#wakeRange(key, before?.floor ?? 0, heads.at(-1)?.floor ?? 0);
    this.#keeper.changed();
    const response = await stored;
    if (records.some(({ kind }) => kind === "outcome")) this.#keeper.resultsStored(key);
    if (before !== undefined && heads.length > 0) await this.#clean(key, stateEpoch, this.#follow(key, before, heads));
    return response;
  }

  /**
   * Makes the job ids and outcomes kept for a partition agree with its stored queue state. Jobs beyond
   * the read position are forgotten, since their records may have been truncated, and jobs that the queue
   * has dropped are marked as removed. Await this before responding to a leader that loads the state.
   */
  async loaded(key: PartitionKey, stateEpoch: number): Promise<void> {
    const { state } = this.#replicated;
    const partition = storedPartition(state, key);
    if (partition !== undefined) this.#reconciled.add(partition);
    if (state.ledger.partition(key) === undefined) return;
    const readOffset = storedHead(state, key)?.readOffset ?? 0;
    requireOutcomes(state.ledger, key, readOffset);
    // The records of jobs registered beyond the read position may have been truncated.
    await this.#clean(key, stateEpoch, forgetFrom(state, key, readOffset));
    await this.#clean(key, stateEpoch, endDropped(state, key, 0, readOffset, this.#nowMs));
  }

  /**
   * Runs a query on the ids, outcomes and results of a group's jobs, and resolves once all state that the
   * query saw is committed.
   */
  read<T>(groupId: string, query: (view: LedgerView) => T): Promise<T> {
    return this.#replicated.read((state) => query(new LedgerView(state, groupId, this.#options.image(), this.#nowMs)));
  }

  /**
   * Calls `wake` when one of these jobs may have ended or made progress, and when the shard closes. Jobs
   * at nearby offsets cause spurious calls.
   * @returns a function that stops watching.
   */
  watch(groupId: string, positions: readonly JobPosition[], wake: () => void): () => void {
    const ofGroup = this.#watchers.get(groupId) ?? new Map<string, Set<() => void>>();
    const names = new Set(positions.map(({ id, offset }) => nameOf(id, ledgerBlockOf(offset))));
    for (const name of names) ofGroup.set(name, (ofGroup.get(name) ?? new Set()).add(wake));
    if (names.size > 0) this.#watchers.set(groupId, ofGroup);
    return () => {
      for (const name of names)
        if (ofGroup.get(name)?.delete(wake) && ofGroup.get(name)?.size === 0) ofGroup.delete(name);
      if (ofGroup.size === 0 && this.#watchers.get(groupId) === ofGroup) this.#watchers.delete(groupId);
    };
  }

  /**
   * Wakes all requests that wait for the group's jobs. Call when the group, or some of its topics, were
   * deleted.
   */
  wakeAll(groupId: string): void {
    for (const watchers of this.#watchers.get(groupId)?.values() ?? []) for (const wake of watchers) wake();
  }

  #wakeEveryGroup(): void {
    for (const groupId of this.#watchers.keys()) this.wakeAll(groupId);
  }

  get #nowMs(): number {
    return Math.floor(this.#options.clock.wallMs());
  }

  /**
   * Rejects a leader's retried write of queue state if the previous coordinator has already stored it.
   * That coordinator may have crashed before the second step, which updates the job ids and outcomes
   * that are kept for lookups.
   * @throws {ClusterError} FENCED_STATE_EPOCH, which makes the leader load the queue again. The load
   *   performs the missing step.
   */
  #requireReconciled({ groupId, id, blocks }: QueueStateWrite): void {
    const partition = storedPartition(this.#replicated.state, { groupId, ...id });
    if (partition === undefined || this.#reconciled.has(partition)) return;
    const stored = partition.blocks.peek(headIndex);
    const written = blocks.findLast(({ index }) => index === headIndex)?.bytes;
    if (written !== undefined && written.length === stored?.length && written.every((byte, at) => byte === stored[at]))
      throw new ClusterError("FENCED_STATE_EPOCH", "the previous coordinator has stored this write");
    this.#reconciled.add(partition);
  }

  /**
   * Updates the kept job ids and outcomes after a state write has moved the queue's position. Jobs that
   * will be read again are forgotten, and unfinished jobs that were skipped get the outcome "removed".
   * @param heads the positions in that write, in order. A reset writes two.
   */
  *#follow(key: PartitionKey, before: Head, heads: readonly Head[]): Cleanup {
    const { state } = this.#replicated;
    const lowest = Math.min(...heads.map(({ readOffset }) => readOffset));
    const { floor, readOffset } = heads.at(-1)!;
    if (lowest < before.readOffset) yield* forgetFrom(state, key, lowest);
    yield* endDropped(state, key, before.floor, floor, this.#nowMs);
    yield* endDropped(state, key, before.readOffset, readOffset, this.#nowMs);
  }

  #clean(key: PartitionKey, stateEpoch: number, cleanup: Cleanup): Promise<void> {
    const isCurrent = () => storedPartition(this.#replicated.state, key)?.epochs?.stateEpoch === stateEpoch;
    return this.#keeper.run(cleanup, isCurrent, (records) => this.#wake(records));
  }

  /** Wakes the requests that wait for the offsets [start, end), which the leader has now read or dropped. */
  #wakeRange(key: PartitionKey, start: number, end: number): void {
    const ofGroup = this.#watchers.get(key.groupId);
    if (ofGroup === undefined || start >= end) return;
    const [first, count] = [ledgerBlockOf(start), ledgerBlockOf(end - 1) - ledgerBlockOf(start) + 1];
    const names =
      count > ofGroup.size ? ofGroup.keys() : Array.from({ length: count }, (_, at) => nameOf(key, first + at));
    for (const name of names) for (const wake of ofGroup.get(name) ?? []) wake();
  }

  #wake(records: readonly QueueRecord[]): void {
    if (this.#watchers.size === 0) return;
    for (const { kind, key } of records) {
      if (kind !== "entries" && kind !== "progress") continue;
      const name = nameOf(key, kind === "entries" ? key.index : ledgerBlockOf(key.offset));
      for (const wake of this.#watchers.get(key.groupId)?.get(name) ?? []) wake();
    }
  }
}

function nameOf(id: PartitionId, block: number): string {
  return `${partitionKey(id)} ${block}`;
}
