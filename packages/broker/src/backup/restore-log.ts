// Fills the log of a topic that is being restored, on its leader. Followers replicate it as usual. Every
// replica gets the same bytes at each offset, so the batches can keep the leader epochs of their source.

import type { BatchRestore } from "@varve/api";
import { detachCatalog } from "@varve/coordinators";
import { stateTopicOf } from "@varve/metadata";
import { ClusterError, catalogTopicName, type Failure, joinBytes, type Offset } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { batchHeaderBytes, batchSize, buildEndTransactionMarker, lastOffsetOf, leaderEpochOf } from "@varve/record";
import { turn, untilAborted } from "@varve/runtime";
import { manifestTable, tombstoneTable } from "@varve/tiered";
import type { BrokerContext } from "../context.ts";
import { coordinatorLog } from "../coordinators/coordinator-log.ts";

/** One append, which blocks the event loop. */
const runBytesMax = 1_048_576;
const firstHalves = new WeakMap<Partition, Uint8Array>();

export async function restoreBatches(
  context: BrokerContext,
  request: BatchRestore,
  signal: AbortSignal,
): Promise<Offset> {
  const restore = new LogRestore(context, request, signal);
  await restore.append(restore.wholeBatches(request));
  if (request.startOffset !== undefined) await restore.complete(request.startOffset);
  return restore.commit();
}

/** One request's work, within one leader epoch. */
class LogRestore {
  readonly #context: BrokerContext;
  readonly #partition: Partition;
  readonly #leadership: Leadership;
  readonly #restoreId: string;
  readonly #signal: AbortSignal;

  constructor(context: BrokerContext, { id, restoreId }: BatchRestore, signal: AbortSignal) {
    const partition = context.partitions.get(id) ?? fail(context.partitions.missing(id));
    const led = partition.led(undefined);
    this.#context = context;
    this.#partition = partition;
    this.#leadership = led.kind === "leader" ? led.leadership : fail(led.failure);
    this.#restoreId = restoreId;
    this.#signal = signal;
    this.#check();
  }

  /** Keeps a first half until the next request. */
  wholeBatches({ batches, half }: BatchRestore): Uint8Array {
    const first = firstHalves.get(this.#partition);
    if (half === 1) firstHalves.set(this.#partition, batches);
    else firstHalves.delete(this.#partition);
    if (half !== 2) return half === 1 ? new Uint8Array(0) : batches;
    return joinBytes([
      first ?? fail({ code: "NOT_LEADER_OR_FOLLOWER", message: "the first half of a batch is lost" }),
      batches,
    ]);
  }

  async append(batches: Uint8Array): Promise<void> {
    for (const run of this.#runsOf(batches)) {
      await this.#whenWritable(run.length, () => {
        let at = 0;
        while (at < run.length && lastOffsetOf(run, at) < this.#partition.log.logEnd) at += batchSize(run, at);
        if (at < run.length) this.#leadership.appendCopies(run.subarray(at));
      });
      await turn(this.#context.clock);
    }
  }

  async complete(startOffset: Offset): Promise<void> {
    const { log, id } = this.#partition;
    if (startOffset > log.logEnd) this.#reject(`its log ends at ${log.logEnd}, before its start ${startOffset}`);
    for (const { id: producerId } of [...log.openTransactions()]) await this.#abort(producerId);
    if (id.topicId === stateTopicOf(this.#context.metadata.image, catalogTopicName)?.topicId) {
      const catalog = coordinatorLog(this.#context, this.#partition, this.#leadership, this.#signal);
      // The objects that these tables name belong to the cluster of the backup.
      await detachCatalog(this.#context, catalog, [manifestTable.name, tombstoneTable.name]);
    }
    await this.commit();
    this.#check();
    await log.raiseLogStart(startOffset);
    this.#leadership.logStartRaised();
    await this.#until((done) => this.#leadership.whenDeleted(startOffset, done));
  }

  /** @returns the log's end, once it is committed. */
  async commit(): Promise<Offset> {
    this.#check();
    const end = this.#partition.log.logEnd;
    await this.#until((done) => this.#leadership.whenCommitted(end, done));
    return end;
  }

  /** Its coordinator had not decided to commit at the backup's cut, so it has committed nowhere. */
  #abort(producerId: number): Promise<void> {
    const { clock, compression } = this.#context;
    return this.#whenWritable(2 * batchHeaderBytes, () => {
      const producer = this.#partition.log.producer(producerId);
      if (producer === undefined || producer.transactionStart < 0) return;
      const coordinatorEpoch = Math.max(0, producer.coordinatorEpoch);
      const marker = { outcome: "ABORT", producerId, producerEpoch: producer.epoch, coordinatorEpoch } as const;
      const place = { baseOffset: 0, leaderEpoch: this.#leadership.leaderEpoch, timestampMs: clock.wallMs() };
      const result = this.#leadership.append(buildEndTransactionMarker(marker, place, compression), place.timestampMs);
      if (result.kind === "refused") fail(result.failure);
    });
  }

  /** Checks all sizes and epochs first. The log checks the rest as it appends. */
  #runsOf(batches: Uint8Array): Uint8Array[] {
    const bytesMax = Math.min(runBytesMax, this.#partition.config["segment.bytes"]);
    const runs: Uint8Array[] = [];
    let start = 0;
    for (let at = 0; at < batches.length; ) {
      const size = at + batchHeaderBytes <= batches.length ? batchSize(batches, at) : 0;
      if (size < batchHeaderBytes || at + size > batches.length) this.#reject("the request has an incomplete batch");
      const epoch = leaderEpochOf(batches, at);
      if (epoch < 0 || epoch >= this.#leadership.leaderEpoch) this.#reject(`a batch has the leader epoch ${epoch}`);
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
      this.#check();
      const capacity = this.#partition.log.checkCapacity(bytes);
      if (capacity === true) return write();
      await untilAborted(capacity, this.#signal);
    }
  }

  async #until(wait: (done: (failure: Failure | undefined) => void) => void): Promise<void> {
    this.#check();
    const failure = await untilAborted(new Promise<Failure | undefined>(wait), this.#signal);
    if (failure !== undefined) fail(failure);
  }

  #check(): void {
    this.#signal.throwIfAborted();
    const led = this.#partition.led(this.#leadership.leaderEpoch);
    const failure = led.kind === "failed" ? led.failure : (this.#context.link.orphaned ?? led.leadership.tooFewInSync);
    if (failure !== undefined) fail(failure);
    if (this.#restoreId === "" || this.#partition.config["restore.id"] !== this.#restoreId)
      this.#reject("it is not being restored from this backup");
  }

  #reject(problem: string): never {
    const { topicName, id } = this.#partition;
    throw new ClusterError("INVALID_REQUEST", `${topicName}-${id.partition}: ${problem}`);
  }
}

function fail({ code, message }: Failure): never {
  throw new ClusterError(code, message);
}
