// A state machine loaded from its partition, for the duration of one leader epoch.
//
// Records are applied as soon as they are accepted, so decisions pipeline. Each response is held
// until everything it could have observed is committed. There is no rollback: if a write fails,
// the state is closed and its owner loads it again from the log.

import { ClusterError, failureOf, invariant } from "@varve/model";
import { BatchBuilder, batchHeaderBytes, recordBytesBound } from "@varve/record";
import { Fifo, type Timer } from "@varve/runtime";
import { type CoordinatorPorts, replayLog } from "./replay-log.ts";
import type { CoordinatorLog, Decision, StateMachine, StoredRecord } from "./state-machine.ts";

/** The size up to which a coordinator's writes of one event loop turn share a record batch. */
const batchBytesTarget = 262_144;
/** The size of the largest atomic decision, which must fit into one replication message. */
const batchBytesMax = 8_000_000;
/** New writes to a coordinator's log are rejected while this much is uncommitted. */
export const uncommittedBytesMax = 16_777_216;
/**
 * How long a coordinator's write may take to commit before its state closes. It is long enough for a stalled
 * follower to leave the ISR.
 */
export const commitTimeoutMs = 30_000;
/** The longest step of a load. Clients retry until a load ends, so with short steps their calls would starve it. */
const loadStepMsMax = 50;

interface PendingBatch {
  readonly outcome: PromiseWithResolvers<void>;
  readonly deadlineMs: number;
}

export class ReplicatedState<State, Record> {
  /** The coordinator's state, including accepted records that are not yet committed. Only `accept` changes it. */
  readonly state: State;
  readonly #ports: CoordinatorPorts;
  readonly #log: CoordinatorLog;
  readonly #machine: StateMachine<State, Record>;
  readonly #builder: BatchBuilder;
  readonly #lifetime = new AbortController();
  /** Uncommitted batches, oldest first. The last is still open if the builder has records. */
  readonly #pending = new Fifo<PendingBatch>();
  #uncommittedBytes = 0;
  /**
   * The timer that detects a commit which takes too long. It is due no later than the oldest pending batch, and a
   * commit leaves it running.
   */
  #timeout: Timer | undefined;

  private constructor(
    ports: CoordinatorPorts,
    log: CoordinatorLog,
    machine: StateMachine<State, Record>,
    state: State,
  ) {
    this.#ports = ports;
    this.#log = log;
    this.#machine = machine;
    this.state = state;
    this.#builder = new BatchBuilder({ bytesTarget: batchBytesMax, bytesMax: batchBytesMax }, ports.compression);
  }

  /**
   * Rebuilds a coordinator's state by replaying its log.
   * @throws {ClusterError} if the log cannot be read or decoded.
   */
  static async load<State, Record>(
    ports: CoordinatorPorts,
    log: CoordinatorLog,
    machine: StateMachine<State, Record>,
  ): Promise<ReplicatedState<State, Record>> {
    const state = machine.initial();
    await replayLog(ports, log, loadStepMsMax, (record) => {
      if (!machine.defers?.(state, record)) machine.replay(state, machine.decode(record));
    });
    return new ReplicatedState(ports, log, machine, state);
  }

  /** Aborts with a NOT_COORDINATOR error when the state closes. */
  get signal(): AbortSignal {
    return this.#lifetime.signal;
  }

  /**
   * Runs `decide` on the coordinator's state at once, and applies and writes the records that it returns. Its
   * response or error is held until the records are committed.
   */
  execute<Response>(decide: (state: State) => Decision<Record, Response>): Promise<Response> {
    try {
      const { records, response, canSplit } = decide(this.state);
      this.accept(records, canSplit);
      return this.committed().then(() => response);
    } catch (error) {
      return this.committed().then(() => {
        throw error;
      });
    }
  }

  /**
   * Runs a query at once, and holds its response until the state that it saw is committed. `query` must return a
   * copy of any mutable state.
   */
  read<Response>(query: (state: State) => Response): Promise<Response> {
    return this.execute((state) => ({ records: [], response: query(state) }));
  }

  /**
   * Applies records to the coordinator's state, and queues them for its log.
   * @param canSplit whether the records may be spread over several batches, so that a failover may keep only a
   * prefix of them. Otherwise they must fit into one batch, and commit atomically.
   * @throws {ClusterError} NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE or MESSAGE_TOO_LARGE; the state is then
   * unchanged.
   */
  accept(decided: readonly Record[], canSplit = false): void {
    this.signal.throwIfAborted();
    if (decided.length === 0) return;
    this.requireWritable();
    const records = this.#machine.translate?.(this.state, decided) ?? decided;
    const stored = records.map(this.#machine.encode);
    const largest = canSplit ? stored.reduce((most, record) => Math.max(most, sizeOf([record])), 0) : sizeOf(stored);
    if (batchHeaderBytes + largest > batchBytesMax) {
      throw new ClusterError("MESSAGE_TOO_LARGE", `the change does not fit into a batch of ${batchBytesMax} bytes`);
    }
    for (let at = 0; at < records.length; at += 1) this.#machine.replay(this.state, records[at]!);
    if (canSplit) for (const record of stored) this.#enqueue([record]);
    else this.#enqueue(stored);
  }

  /**
   * Checks that `accept` can take records now.
   * @throws {ClusterError} NOT_COORDINATOR or COORDINATOR_NOT_AVAILABLE
   */
  requireWritable(): void {
    this.signal.throwIfAborted();
    const problem =
      this.#uncommittedBytes > uncommittedBytesMax ? "too many writes are uncommitted" : this.#log.unwritable?.message;
    if (problem !== undefined)
      throw new ClusterError("COORDINATOR_NOT_AVAILABLE", `the coordinator cannot write: ${problem}`);
  }

  /** Resolves when all records accepted so far are committed. @throws {ClusterError} NOT_COORDINATOR */
  committed(): Promise<void> {
    if (this.signal.aborted) return Promise.reject(this.signal.reason);
    return this.#pending.at(-1)?.outcome.promise ?? Promise.resolve();
  }

  /**
   * Stops this coordinator's state machine, and rejects all responses that wait for a commit. Their writes may
   * still commit.
   */
  close(reason: string): void {
    if (this.signal.aborted) return;
    const error = new ClusterError("NOT_COORDINATOR", reason);
    this.#timeout?.cancel();
    while (this.#pending.size > 0) {
      const { outcome } = this.#pending.shift()!;
      // A batch may have no waiter.
      outcome.promise.catch(failureOf);
      outcome.reject(error);
    }
    this.#lifetime.abort(error);
  }

  /** Queues records for the coordinator's log, all in the same batch. */
  #enqueue(records: readonly StoredRecord[]): void {
    const { clock } = this.#ports;
    if (this.#builder.sizeBytes + sizeOf(records) > batchBytesTarget) this.#flush();
    this.signal.throwIfAborted();
    if (this.#builder.recordCount === 0) {
      this.#pending.push({ outcome: Promise.withResolvers(), deadlineMs: clock.monotonicMs() + commitTimeoutMs });
      this.#timeout ??= clock.setTimer(commitTimeoutMs, this.#checkTimeout);
      clock.defer(this.#flush);
    }
    const nowMs = clock.wallMs();
    for (let at = 0; at < records.length; at += 1) this.#builder.append(nowMs, records[at]!.key, records[at]!.value);
  }

  readonly #checkTimeout = (): void => {
    const { clock } = this.#ports;
    const oldest = this.#pending.at(0);
    this.#timeout = undefined;
    if (oldest === undefined) return;
    const leftMs = oldest.deadlineMs - clock.monotonicMs();
    if (leftMs > 0) this.#timeout = clock.setTimer(leftMs, this.#checkTimeout);
    else this.close(`a write did not commit within ${commitTimeoutMs} ms`);
  };

  readonly #flush = (): void => {
    if (this.signal.aborted || this.#builder.recordCount === 0) return;
    const batch = this.#builder.finish();
    this.#uncommittedBytes += batch.length;
    this.#log.append(batch, (failure) => {
      if (failure !== undefined) return this.close(failure.message);
      this.#uncommittedBytes -= batch.length;
      const committed = this.#pending.shift();
      invariant(committed !== undefined || this.signal.aborted, "a batch committed that no response waits for");
      committed?.outcome.resolve();
    });
  };
}

function sizeOf(records: readonly StoredRecord[]): number {
  return records.reduce((sum, { key, value }) => sum + recordBytesBound(key, value), 0);
}
