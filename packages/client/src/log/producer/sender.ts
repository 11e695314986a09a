// Groups ready batches into produce requests, on one stream per leader, and runs the producer's
// timer. The batch queues decide ordering, sequence numbers and retries.

import type { Acks, ProduceEntry, ProduceResult } from "@varve/api";
import { ClusterError, type Failure, renewedSet } from "@varve/model";
import type { Backoff, Clock } from "@varve/runtime";
import { entriesMax, isAccessError, type ProduceCall } from "@varve/transport-grpc";
import { Alarm } from "../../base/retries/alarm.ts";
import { silentMsMax } from "../../base/retries/retry-state.ts";
import type { Brokers } from "../../connection/brokers/brokers.ts";
import { StreamRoute } from "../../connection/brokers/stream-route.ts";
import type { MetadataCache } from "../../connection/metadata/metadata-cache.ts";
import type { StartHolds } from "../../connection/start-holds.ts";
import type { Accumulator } from "./accumulator.ts";
import type { BatchQueue } from "./batch-queue.ts";
import type { Attempt, PendingBatch } from "./pending-batch.ts";
import type { ProducerId } from "./producer-id.ts";
import { sharedBatchBytesMax, TopicLimits } from "./topic-limits.ts";
import type { TransactionLink } from "./transaction-link.ts";

export interface SenderOptions {
  readonly clock: Clock;
  readonly backoff: Backoff;
  readonly brokers: Brokers;
  readonly metadata: MetadataCache;
  readonly startHolds: StartHolds;
  readonly accumulator: Accumulator;
  readonly requestTimeoutMs: number;
  readonly requestBytes: number;
  /**
   * Obtains the producer's id. Undefined when the producer is not idempotent, or a transaction supplies its
   * identity.
   */
  readonly producerId: ProducerId | undefined;
  readonly transaction: TransactionLink | undefined;
  /** Called while a large request may still be uploading on a live connection. */
  readonly onUploading: () => void;
}

/**
 * While a produce request may take longer than this to upload, the upload counts as progress and extends the
 * records' delivery timeout.
 */
const longUploadMs = 5_000;

interface Route {
  readonly stream: StreamRoute<ProduceCall>;
  /** The batch queues of the partitions that may have a batch to send to this broker, least recently served first. */
  queues: Set<BatchQueue>;
  /**
   * With acks "none": the access error with which the broker closed the last stream, if no record has failed with
   * it yet. The next records for this broker report it.
   */
  denial?: ClusterError | undefined;
}

/** A produce request in flight, with at most one batch per partition. */
interface Request extends Attempt {
  readonly route: Route;
  /** The acks of all its batches. Undefined while it has none. */
  acks: Acks | undefined;
  readonly queues: BatchQueue[];
  readonly batches: PendingBatch[];
}

export class Sender {
  readonly #options: SenderOptions;
  readonly #alarm: Alarm;
  readonly #limits: TopicLimits;
  readonly #routes = new Map<string, Route>();
  /**
   * The batch queues of the partitions that the sender will check for sendable batches at the end of this event
   * loop turn.
   */
  #ready = new Set<BatchQueue>();
  /** The batch queues of the partitions that have batches which are neither acknowledged nor failed. */
  #active = new Set<BatchQueue>();
  /** Whether a batch with acks "none" has come up, whose loss no response would report. */
  #sendsUnacked = false;
  #isScheduled = false;
  #isClosed = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#onAlarm());
    this.#limits = new TopicLimits(options.clock, options.brokers, () => this.wakeAll());
  }

  /** Schedules a check of one partition's queue for batches to send. */
  wake(queue: BatchQueue): void {
    this.#ready.add(queue);
    this.#scheduleDrain();
  }

  /**
   * Schedules a check of all partitions with pending batches, as when the producer id or a topic's size limit
   * becomes known.
   */
  wakeAll(): void {
    for (const queue of this.#active) this.#ready.add(queue);
    this.#scheduleDrain();
  }

  /**
   * Schedules sending for a partition whose leader has changed. Skips the reconnect backoff for the new leader,
   * since it was alive a moment ago.
   */
  leaderChanged(queue: BatchQueue): void {
    const leader = this.#options.accumulator.destinationOf(queue)?.leader;
    if (leader !== undefined) this.#routes.get(leader)?.stream.skipBackoff();
    this.wake(queue);
  }

  /** Fails the batches that wait for a producer id. */
  denyAll(failure: Failure): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const queue of [...this.#active]) {
      queue.deny(failure);
      this.#track(queue, nowMs);
    }
  }

  forget(topic: string): void {
    this.#limits.forget(topic);
  }

  isDisconnected(address: string): boolean {
    return this.#routes.get(address)?.stream.isDisconnected ?? false;
  }

  /** Makes the waiting lines check their timeouts no later than this monotonic time. */
  setDeadline(timeMs: number): void {
    this.#alarm.at(timeMs);
  }

  /** Cancels the timer, since an idle producer must not keep the process alive. */
  cancelTimer(): void {
    this.#alarm.cancel();
  }

  /** Cancels all streams and stops sending. */
  close(): void {
    this.#isClosed = true;
    this.#alarm.cancel();
    for (const { stream } of this.#routes.values()) stream.close();
    this.#routes.clear();
  }

  /**
   * Schedules the sending of all batches that are ready. It is deferred, so that records from one event loop turn
   * are sent together.
   */
  #scheduleDrain(): void {
    if (this.#isScheduled || this.#isClosed) return;
    this.#isScheduled = true;
    this.#options.clock.defer(() => {
      this.#isScheduled = false;
      this.#drain();
    });
  }

  #drain(): void {
    if (this.#isClosed) return;
    const { accumulator, clock, producerId } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const queue of this.#ready) if (queue.isOutgrown) accumulator.placeOutgrown(queue);
    for (const queue of this.#ready) {
      this.#track(queue, nowMs);
      if (!queue.isActive) continue;
      if (this.#lacksId(queue)) {
        producerId!.request();
        continue;
      }
      this.#sendsUnacked ||= queue.firstWaiting?.format.acks === "none";
      const destination = accumulator.destinationOf(queue);
      if (destination === undefined) this.#withoutLeader(queue, nowMs);
      else this.#route(destination.leader, nowMs).queues.add(queue);
      this.#lookForLeader(queue, nowMs, destination?.leader);
    }
    this.#ready = new Set();
    this.#active = renewedSet(this.#active);
    for (const route of this.#routes.values()) {
      if (route.queues.size === 0) continue;
      this.#fill(route, nowMs);
      route.queues = renewedSet(route.queues);
    }
  }

  /** Whether the partition's next batch needs a producer id that the cluster has not assigned yet. */
  #lacksId(queue: BatchQueue): boolean {
    const { producerId } = this.#options;
    return producerId !== undefined && producerId.identity === undefined && queue.nextAcks !== "none";
  }

  #track(queue: BatchQueue, nowMs: number): void {
    const wakeMs = queue.wakeMs(nowMs);
    if (wakeMs !== undefined) {
      this.#active.add(queue);
      this.#alarm.at(wakeMs);
    } else {
      this.#active.delete(queue);
    }
  }

  #withoutLeader(queue: BatchQueue, nowMs: number): void {
    const message = `partition ${queue.partition} of topic ${queue.topic} has no known leader`;
    queue.unreachable(nowMs, { code: "LEADER_NOT_AVAILABLE", message });
  }

  /**
   * Refreshes a partition's metadata if its leader seems down or replaced. Each refresh leads here again, so the
   * polling continues until the partition recovers.
   */
  #lookForLeader(queue: BatchQueue, nowMs: number, leader: string | undefined): void {
    const sinceMs = queue.suspectSinceMs(nowMs);
    if (sinceMs === undefined) return this.#refreshIfSilent(queue, leader);
    void this.#options.metadata.refresh(queue.topic, nowMs - sinceMs);
    const { inFlightSinceMs } = queue;
    if (leader === undefined || inFlightSinceMs === undefined) return;
    if (nowMs - inFlightSinceMs >= silentMsMax) this.#options.brokers.onSilent(leader);
  }

  /**
   * Refreshes metadata if another request has found the leader silent since the last lookup, as it may have been
   * replaced.
   */
  #refreshIfSilent({ topic }: BatchQueue, leader: string | undefined): void {
    const { brokers, metadata } = this.#options;
    const silentAtMs = leader === undefined ? undefined : brokers.silentAtMs(leader);
    if (silentAtMs === undefined) return;
    const known = metadata.get(topic);
    if (known !== undefined && known.fetchedAtMs < silentAtMs) void metadata.refresh(topic);
  }

  #route(address: string, nowMs: number): Route {
    const known = this.#routes.get(address);
    if (known !== undefined) return known;
    // Prune idle routes, since brokers may change addresses.
    for (const [other, { queues, stream }] of this.#routes)
      if (queues.size === 0 && stream.isIdle(nowMs)) this.#routes.delete(other);
    const { backoff, brokers, clock } = this.#options;
    const now = () => clock.monotonicMs();
    const route: Route = {
      queues: new Set(),
      stream: new StreamRoute(address, {
        brokers,
        backoff,
        now,
        needsProbe: () => this.#sendsUnacked,
        open: (to, events) => brokers.openProduce(to, events),
        ready: () => this.#fill(route, now()),
        lost: (error) => (isAccessError(error) ? this.#deny(route, error) : this.#fill(route, now())),
      }),
    };
    this.#routes.set(address, route);
    return route;
  }

  /** Sends batches round-robin across partitions until the stream applies backpressure. */
  #fill(route: Route, nowMs: number): void {
    const { accumulator, producerId, requestBytes, requestTimeoutMs, transaction } = this.#options;
    const { queues, stream } = route;
    const producer = (transaction ?? producerId)?.identity;
    // The cluster may have been replaced by one that has not assigned a producer id yet.
    for (const queue of producer === undefined ? queues : [])
      if (this.#lacksId(queue) && queues.delete(queue)) this.wake(queue);
    if (route.denial !== undefined && queues.size > 0) this.#deny(route, route.denial);
    const call = queues.size === 0 ? undefined : stream.call(nowMs);
    if (call === undefined) {
      this.#postpone(route, nowMs);
      return;
    }
    while (queues.size > 0 && call.isReady) {
      const entries: ProduceEntry[] = [];
      const request: Request = { stream: call, route, acks: undefined, queues: [], batches: [] };
      let bytes = 0;
      for (const queue of [...queues]) {
        if (bytes >= requestBytes || entries.length === entriesMax) break;
        if (bytes > 0 && queue.nextBytes > sharedBatchBytesMax) break;
        if (bytes > 0 && (queue.nextAcks ?? request.acks) !== request.acks) continue;
        queues.delete(queue);
        const destination = accumulator.destinationOf(queue);
        if (destination?.leader !== stream.address || (producer === undefined && this.#lacksId(queue))) {
          this.wake(queue);
          continue;
        }
        const heldUntilMs = this.#options.startHolds.retryAtMs(queue.topic, queue.partition, destination.leaderEpoch);
        if (heldUntilMs !== undefined) this.#alarm.at(heldUntilMs);
        const batch =
          heldUntilMs === undefined && this.#limits.prepare(queue)
            ? queue.next(nowMs, destination.topicId, request, producer)
            : undefined;
        if (batch === undefined) {
          this.#track(queue, nowMs);
          continue;
        }
        queues.add(queue);
        request.acks ??= batch.format.acks;
        batch.leaderEpoch = destination.leaderEpoch;
        if (batch.isPlacedByKey) batch.placedUnder ??= destination.partitionCount;
        entries.push({
          id: { topicId: destination.topicId, partition: queue.partition },
          leaderEpoch: destination.leaderEpoch,
          batch: batch.bytes!,
          placedUnder: batch.placedUnder,
        });
        request.batches.push(batch);
        request.queues.push(queue);
        bytes += batch.bytes!.length;
      }
      const { acks } = request;
      if (acks === undefined) return;
      if (transaction !== undefined) for (const { id } of entries) transaction.sending(id);
      call.send({ acks, timeoutMs: requestTimeoutMs, entries, transaction: transaction?.write }, (outcome) =>
        this.#onResponse(request, outcome),
      );
    }
  }

  /**
   * Fails the batches that are waiting for a broker which has denied this client access. A later record tries the
   * broker again.
   */
  #deny(route: Route, error: ClusterError): void {
    const { queues, stream } = route;
    const denied = [...queues];
    route.denial = this.#sendsUnacked && denied.length === 0 ? error : undefined;
    queues.clear();
    for (const queue of denied) {
      if (this.#options.accumulator.destinationOf(queue)?.leader === stream.address) queue.deny(error);
      this.wake(queue);
    }
  }

  /**
   * Schedules a reconnect to an unreachable broker, and makes the partitions that wait for it check for a new
   * leader.
   */
  #postpone({ queues, stream }: Route, nowMs: number): void {
    if (queues.size === 0) return;
    this.#alarm.at(stream.retryAtMs);
    for (const queue of queues) {
      const isNew = queue.unreachable(nowMs, {
        code: "NETWORK_EXCEPTION",
        message: `${stream.address} cannot be reached`,
      });
      if (isNew) this.wake(queue);
    }
  }

  #onResponse(request: Request, outcome: readonly ProduceResult[] | ClusterError): void {
    const { batches, queues, route } = request;
    const nowMs = this.#options.clock.monotonicMs();
    if (!(outcome instanceof ClusterError)) route.stream.onResponse();
    const isDenied: boolean = isAccessError(outcome);
    for (let at = 0; at < queues.length; at += 1) {
      const queue = queues[at]!;
      const batch = batches[at]!;
      if (request.acks === "none") queue.handedOver(batch);
      else if (!(outcome instanceof ClusterError)) queue.onResponse(nowMs, batch, outcome[at]!, request);
      else if (isDenied) {
        // `#deny` follows, when the stream has closed.
        queue.notExecuted(batch, request);
        route.queues.add(queue);
      } else queue.lost(nowMs, batch, { code: outcome.code, message: outcome.message }, request);
      if (!this.#isClosed) this.wake(queue);
    }
  }

  #onAlarm(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const { stream } of this.#routes.values())
      if ((stream.current?.uploadMsMax ?? 0) > longUploadMs) this.#options.onUploading();
    for (const queue of this.#active) {
      queue.expire(nowMs);
      this.wake(queue);
    }
    const nextMs = this.#options.accumulator.lines.expire(nowMs);
    if (nextMs !== undefined) this.#alarm.at(nextMs);
  }
}
