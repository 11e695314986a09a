// Appends transaction markers to the partitions that this broker leads.

import type { Outcome, TransactionMarker } from "@varve/api";
import { offsetsTopicOf } from "@varve/metadata";
import { type Failure, failureOf } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { buildEndTransactionMarker, type EndTransactionMarker } from "@varve/record";
import type { BrokerContext } from "../context.ts";
import { internalTopicFailure, isInternal } from "../coordinators/internal-topic.ts";
import type { GroupCoordinator } from "../groups/group-coordinator.ts";
import { isAfter, type ProducerGuards } from "./producer-guards.ts";

/** How long a slow partition may delay the outcomes of the other markers in its request. */
const markerCommitMsMax = 1_000;
/** An upper bound on the size of a marker batch. */
const markerBytes = 128;

/** Reports a transaction that was aborted here because no coordinator would end it. */
export type OrphanListener = (partitionName: string, producerId: number) => void;

type Done = (failure: Failure | undefined) => void;

export class MarkerWriter {
  readonly #context: BrokerContext;
  readonly #groups: GroupCoordinator;
  readonly #guards: ProducerGuards;
  readonly #onOrphan: OrphanListener;

  constructor(context: BrokerContext, groups: GroupCoordinator, guards: ProducerGuards, onOrphan: OrphanListener) {
    this.#context = context;
    this.#groups = groups;
    this.#guards = guards;
    this.#onOrphan = onOrphan;
  }

  /** Appends transaction markers to partitions that this broker leads. Implements `TransactionPeerApi.writeMarkers`. */
  write(markers: readonly TransactionMarker[]): Promise<Outcome<void>[]> {
    const failure: Failure = {
      code: "REQUEST_TIMED_OUT",
      message: `the marker did not commit within ${markerCommitMsMax} ms`,
    };
    const outcomes = markers.map((): Outcome<void> => ({ kind: "failed", failure }));
    const waits: { cancel(): void }[] = [];
    return new Promise((resolve) => {
      const finish = () => {
        for (const wait of waits) wait.cancel();
        resolve([...outcomes]);
      };
      const timer = this.#context.clock.setTimer(markerCommitMsMax, finish);
      let remaining = markers.length + 1;
      const countDown = () => {
        if (--remaining > 0) return;
        timer.cancel();
        resolve(outcomes);
      };
      for (const [at, marker] of markers.entries()) {
        this.#writeOne(marker, waits, (failure) => {
          outcomes[at] = failure === undefined ? { kind: "ok", value: undefined } : { kind: "failed", failure };
          countDown();
        });
      }
      countDown();
    });
  }

  /**
   * Aborts a producer's open transaction, which no coordinator will end: its marker was lost with
   * unsynced records, or the coordinator lost its state.
   * @param isOrphan checked just before the append.
   */
  abortOrphan(partition: Partition, leadership: Leadership, producerId: number, isOrphan: () => boolean): void {
    partition.whenWritable(markerBytes, () => {
      const led = partition.led(undefined);
      const producer = partition.log.producer(producerId);
      if (
        led.kind === "failed" ||
        led.leadership !== leadership ||
        producer === undefined ||
        producer.transactionStart < 0
      )
        return;
      if (!isOrphan()) return;
      const { epoch: producerEpoch, coordinatorEpoch } = producer;
      const marker = {
        outcome: "ABORT",
        producerId,
        producerEpoch,
        coordinatorEpoch: Math.max(0, coordinatorEpoch),
      } as const;
      if (this.#append(leadership, marker) !== undefined) return;
      const guard = this.#guards.of(leadership, producerId);
      if (guard.verified?.producerEpoch === producerEpoch) guard.verified = undefined;
      // A deposed leader also takes for orphans the transactions that have ended at its successor, but commits nothing.
      leadership.whenCommitted(partition.log.logEnd, (failure) => {
        if (failure === undefined) this.#onOrphan(nameOf(partition), producerId);
      });
    });
  }

  #writeOne(marker: TransactionMarker, waits: { cancel(): void }[], done: Done): void {
    const { partitions, metadata } = this.#context;
    const led = partitions.led(marker.id, marker.leaderEpoch);
    if (led.kind === "failed") return done(led.failure);
    const { partition } = led;
    if (marker.id.topicId === offsetsTopicOf(metadata.image)?.topicId) return void this.#endOffsets(marker).then(done);
    if (isInternal(metadata.image, partition.topicName)) return done(internalTopicFailure(partition.topicName));
    const admission = partition.whenWritable(markerBytes, () => {
      const current = partition.led(marker.leaderEpoch);
      if (current.kind === "failed") return done(current.failure);
      // The transaction began before this cluster returned as a mirror. The source's marker ends it.
      if (partition.config["mirror.name"] !== "") return done(undefined);
      const failure =
        this.#appendOnce(partition, current.leadership, marker) ??
        this.#unsyncedAbort(partition, current.leadership, marker);
      if (failure !== undefined) return done(failure);
      const wait = current.leadership.whenCommitted(partition.log.logEnd, done);
      if (wait !== undefined) waits.push(wait);
    });
    if (admission.kind === "waits") waits.push(admission);
    if (admission.kind === "refused")
      done({ code: "THROTTLING_QUOTA_EXCEEDED", message: "too many writes are waiting for the disk" });
  }

  /**
   * Appends a transaction marker unless it was appended before. It does so even if no transaction is open here: a
   * deposed leader may lack the batches, and only a commit proves that this one is current.
   */
  #appendOnce(partition: Partition, leadership: Leadership, marker: TransactionMarker): Failure | undefined {
    const { producerId, producerEpoch, coordinatorEpoch, transactionNumber } = marker;
    const guard = this.#guards.of(leadership, producerId);
    const isObsolete =
      !isAfter(marker, guard.ended) || (guard.verified !== undefined && isAfter(guard.verified, marker));
    if (isObsolete) return undefined;
    const producer = partition.log.producer(producerId);
    const openEpoch = producer !== undefined && producer.transactionStart >= 0 ? producer.epoch : undefined;
    // A reservation lets the next transaction write before this one's completion is stored. A new coordinator then
    // repeats the marker.
    if (marker.bumpsEpoch && openEpoch === producerEpoch) return undefined;
    // A marker's epoch is at most one above its transaction's, so an older one has lost its own marker.
    const endsOrphan = openEpoch !== undefined && openEpoch < producerEpoch - 1;
    const outcome = marker.outcome === "commit" && !endsOrphan ? "COMMIT" : "ABORT";
    const failure = this.#append(leadership, { outcome, producerId, producerEpoch, coordinatorEpoch });
    if (failure !== undefined) return failure;
    guard.ended = { coordinatorEpoch, transactionNumber, endOffset: partition.log.logEnd };
    if (endsOrphan) this.#onOrphan(nameOf(partition), producerId);
    return undefined;
  }

  /**
   * The retriable error for an abort marker that the ISR has yet to fsync. With `durability=replicated`, a
   * committed marker can be lost. If an abort keeps the producer's epoch (protocol 1), the aborted records would
   * then commit with its next transaction, and nothing could tell. The coordinator therefore retries such a marker
   * until it is fsynced.
   */
  #unsyncedAbort(
    { config, log }: Partition,
    leadership: Leadership,
    { outcome, producerId }: TransactionMarker,
  ): Failure | undefined {
    if (outcome !== "abort" || config.durability !== "replicated" || !log.producer(producerId)?.lastSequences.length)
      return undefined;
    const { ended } = this.#guards.of(leadership, producerId);
    if (ended === undefined || (leadership.durableEnd ?? 0) >= ended.endOffset) return undefined;
    return { code: "NOT_ENOUGH_REPLICAS_AFTER_APPEND", message: "the abort marker is not fsynced yet" };
  }

  #append(leadership: Leadership, marker: EndTransactionMarker): Failure | undefined {
    const { clock, compression } = this.#context;
    const timestampMs = clock.wallMs();
    const batch = buildEndTransactionMarker(
      marker,
      { baseOffset: 0, leaderEpoch: leadership.leaderEpoch, timestampMs },
      compression,
    );
    const result = leadership.append(batch, timestampMs, "state");
    return result.kind === "refused" ? result.failure : undefined;
  }

  async #endOffsets(marker: TransactionMarker): Promise<Failure | undefined> {
    try {
      await this.#groups.shard(marker.id.partition).transactions.end(marker);
      return undefined;
    } catch (error) {
      return failureOf(error);
    }
  }
}

function nameOf({ topicName, id }: Partition): string {
  return `${topicName}-${id.partition}`;
}
