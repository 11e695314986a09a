// Appends another log's batches on a leader, for a restore or a mirror. Followers replicate them as usual. Every
// replica gets the same bytes at each offset, so the batches can keep the leader epochs of their source.

import { detachCatalog, lastingTablesOf } from "@varve/coordinators";
import { stateTopicOf } from "@varve/metadata";
import { ClusterError, catalogTopicName, type Failure, type Offset } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { batchHeaderBytes, batchSize, buildEndTransactionMarker, lastOffsetOf, leaderEpochOf } from "@varve/record";
import { TimeSlicer, untilAborted } from "@varve/runtime";
import { manifestTable, tombstoneTable } from "@varve/tiered";
import type { BrokerContext } from "./context.ts";
import { coordinatorLog } from "./coordinators/coordinator-log.ts";
import { unreadable } from "./local-logs/unreadable.ts";

/** The most bytes of copied batches in one append, which blocks the event loop. */
const runBytesMax = 1_048_576;

/**
 * Appends another log's batches to a partition that this broker leads, for a restore or a mirror. An instance
 * lasts for one leader epoch. Its methods throw `ClusterError`, or the signal's reason.
 */
export class LogCopy {
  readonly partition: Partition;
  readonly leadership: Leadership;
  readonly #context: BrokerContext;
  readonly #problem: () => string | undefined;
  readonly #signal: AbortSignal;

  /**
   * Starts copying into a partition that this broker leads.
   * @param problem is called before every change, and returns why the partition accepts no copied batches, if so.
   */
  constructor(context: BrokerContext, partition: Partition, problem: () => string | undefined, signal: AbortSignal) {
    const led = partition.led(undefined);
    this.#context = context;
    this.partition = partition;
    this.leadership = led.kind === "leader" ? led.leadership : fail(led.failure);
    this.#problem = problem;
    this.#signal = signal;
  }

  /**
   * Appends whole batches of earlier leader epochs, and skips those that the log has already. The buffer is only
   * borrowed.
   */
  async append(batches: Uint8Array): Promise<void> {
    const slicer = new TimeSlicer(this.#context.clock);
    for (const run of this.#runsOf(batches)) {
      await this.#whenWritable(run.length, () => {
        let at = 0;
        while (at < run.length && lastOffsetOf(run, at) < this.partition.log.logEnd) at += batchSize(run, at);
        if (at < run.length) this.leadership.appendCopies(run.subarray(at));
      });
      if (slicer.shouldYield) await slicer.yieldNow();
    }
  }

  /**
   * Makes the copied log independent of its source cluster: aborts its open transactions, and removes the catalog
   * state that only the source could use. Resolves once that is committed. Idempotent.
   */
  async detach(): Promise<void> {
    const { log, id } = this.partition;
    for (const { id: producerId } of [...log.openTransactions()]) await this.#abort(producerId);
    if (id.topicId === stateTopicOf(this.#context.metadata.image, catalogTopicName)?.topicId) {
      this.check();
      const catalog = coordinatorLog(this.#context, this.partition, this.leadership, this.#signal);
      // The objects that these tables name belong to the source.
      await detachCatalog(this.#context, catalog, [manifestTable.name, tombstoneTable.name]);
    }
    await this.commit();
  }

  /**
   * Lists the tables of the catalog (the internal key-value store) in which applications have stored something
   * from the offset `start` on. The partition must belong to the catalog's topic.
   */
  lastingTablesFrom(start: Offset): Promise<string[]> {
    const { partition, leadership } = this;
    return lastingTablesOf(this.#context, coordinatorLog(this.#context, partition, leadership, this.#signal, start));
  }

  /** Reads the log's last batch, or returns undefined if it is corrupt. The log must not be empty. */
  async lastBatch(): Promise<Uint8Array | undefined> {
    return (await this.read((this.partition.log.logEnd - 1) as Offset, 1))[0];
  }

  /** Returns chunks of whole batches, or none if the log is corrupt at `from`. */
  async read(from: Offset, bytesMax: number): Promise<readonly Uint8Array[]> {
    const { log } = this.partition;
    const read = await Promise.resolve(log.read(from, bytesMax, log.logEnd)).catch(failOnDisk);
    return read.kind === "batches" ? read.chunks : [];
  }

  async hasRecordsSince(timestampMs: number): Promise<boolean> {
    const { log } = this.partition;
    return (await log.findByTime(timestampMs, log.logEnd).catch(failOnDisk)) !== undefined;
  }

  /** Deletes the records below the offset `start`, which must be at most the high watermark. */
  async raiseStart(start: Offset): Promise<void> {
    this.check();
    await this.partition.log.raiseLogStart(start);
    this.leadership.logStartRaised();
  }

  /** Resolves when the ISR has deleted the records below `start`. */
  whenDeleted(start: Offset): Promise<void> {
    return this.#until((done) => this.leadership.whenDeleted(start, done));
  }

  /**
   * Waits until the records below `end`, by default all, are committed.
   * @returns that end offset.
   */
  async commit(end: Offset = this.partition.log.logEnd): Promise<Offset> {
    await this.#until((done) => this.leadership.whenCommitted(end, done));
    return end;
  }

  check(): void {
    this.#signal.throwIfAborted();
    const led = this.partition.led(this.leadership.leaderEpoch);
    const failure = led.kind === "failed" ? led.failure : (this.#context.link.orphaned ?? led.leadership.tooFewInSync);
    if (failure !== undefined) fail(failure);
    if (led.kind === "leader" && led.leadership !== this.leadership)
      fail({ code: "NOT_LEADER_OR_FOLLOWER", message: "the leadership was interrupted" });
    const problem = this.#problem();
    if (problem !== undefined) this.reject(problem);
  }

  reject(problem: string): never {
    const { topicName, id } = this.partition;
    throw new ClusterError("INVALID_REQUEST", `${topicName}-${id.partition}: ${problem}`);
  }

  #abort(producerId: number): Promise<void> {
    const { clock, compression } = this.#context;
    return this.#whenWritable(2 * batchHeaderBytes, () => {
      const producer = this.partition.log.producer(producerId);
      if (producer === undefined || producer.transactionStart < 0) return;
      // After a promotion, the source's coordinators fence none of this cluster's.
      const coordinatorEpoch =
        this.partition.config["mirror.name"] === "" ? Math.max(0, producer.coordinatorEpoch) : -1;
      const marker = { outcome: "ABORT", producerId, producerEpoch: producer.epoch, coordinatorEpoch } as const;
      const place = { baseOffset: 0, leaderEpoch: this.leadership.leaderEpoch, timestampMs: clock.wallMs() };
      const batch = buildEndTransactionMarker(marker, place, compression);
      const result = this.leadership.append(batch, place.timestampMs, "state");
      if (result.kind === "refused") fail(result.failure);
    });
  }

  /**
   * Splits batches into groups for one append each, after checking all their sizes and epochs. The log checks the
   * rest as it appends.
   */
  #runsOf(batches: Uint8Array): Uint8Array[] {
    const bytesMax = Math.min(runBytesMax, this.partition.config["segment.bytes"]);
    const runs: Uint8Array[] = [];
    let start = 0;
    for (let at = 0; at < batches.length;) {
      const size = at + batchHeaderBytes <= batches.length ? batchSize(batches, at) : 0;
      if (size < batchHeaderBytes || at + size > batches.length) this.reject("the request has an incomplete batch");
      const epoch = leaderEpochOf(batches, at);
      if (epoch < 0 || epoch >= this.leadership.leaderEpoch) this.reject(`a batch has the leader epoch ${epoch}`);
      if (at > start && at + size - start > bytesMax) {
        runs.push(batches.subarray(start, at));
        start = at;
      }
      at += size;
    }
    return start < batches.length ? [...runs, batches.subarray(start)] : runs;
  }

  async #whenWritable(bytes: number, write: () => void): Promise<void> {
    for (;;) {
      this.check();
      const capacity = this.partition.log.checkCapacity(bytes);
      if (capacity === true) return write();
      await untilAborted(capacity.catch(failOnDisk), this.#signal);
    }
  }

  async #until(wait: (done: (failure: Failure | undefined) => void) => void): Promise<void> {
    this.check();
    const failure = await untilAborted(new Promise<Failure | undefined>(wait), this.#signal);
    if (failure !== undefined) fail(failure);
  }
}

function failOnDisk(error: unknown): never {
  return fail(unreadable(error));
}

export function fail({ code, message }: Failure): never {
  throw new ClusterError(code, message);
}
