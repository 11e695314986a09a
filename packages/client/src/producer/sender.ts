// Takes the batches that may go from their queues to the leaders of their partitions, several in one request, over one stream for each
// broker; and brings the answers back. Order, numbers and retries are the queues'; time is watched here.

import type { Acks, ProduceEntry, ProduceResult } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { entriesMax, type ProduceCall } from "@varve/transport-grpc";
import { Alarm } from "../alarm.ts";
import type { Backoff } from "../backoff.ts";
import type { Brokers } from "../brokers.ts";
import type { MetadataCache } from "../metadata-cache.ts";
import { StreamRoute } from "../stream-route.ts";
import type { Accumulator } from "./accumulator.ts";
import type { BatchQueue } from "./batch-queue.ts";
import type { Attempt, PendingBatch } from "./pending-batch.ts";
import type { ProducerId } from "./producer-id.ts";
import { sharedBatchBytesMax, TopicLimits } from "./topic-limits.ts";

export interface SenderOptions {
  readonly clock: Clock;
  readonly backoff: Backoff;
  readonly brokers: Brokers;
  readonly metadata: MetadataCache;
  readonly accumulator: Accumulator;
  readonly acks: Acks;
  readonly requestTimeoutMs: number;
  readonly requestBytes: number;
  /** Undefined when the producer is not idempotent. */
  readonly producerId: ProducerId | undefined;
  /** A large request may still be uploading on a live connection. */
  readonly onUploading: () => void;
  /** Called when time has passed that somebody may have waited for. @returns when to call it again at the latest. */
  readonly onTime: (nowMs: number) => number | undefined;
}

/** Shorter uploads are not worth extending a delivery timeout for. */
const longUploadMs = 5_000;

/** The way to one broker. */
interface Route {
  readonly stream: StreamRoute<ProduceCall>;
  /** Queues that may have something for it; those that were served last are at the end. */
  readonly queues: Set<BatchQueue>;
}

/** A request on its way: one batch of each queue. */
interface Request extends Attempt {
  readonly route: Route;
  readonly queues: BatchQueue[];
  readonly batches: PendingBatch[];
}

export class Sender {
  readonly #options: SenderOptions;
  readonly #alarm: Alarm;
  readonly #limits: TopicLimits;
  readonly #routes = new Map<string, Route>();
  /** To be looked at in the next turn. */
  readonly #ready = new Set<BatchQueue>();
  /** Hold something that has no outcome. */
  readonly #active = new Set<BatchQueue>();
  #isPlanned = false;
  #isClosed = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, () => this.#ring());
    this.#limits = new TopicLimits(options.clock, options.brokers, () => this.wakeAll());
  }

  /** The queue may have something to send. */
  wake(queue: BatchQueue): void {
    this.#ready.add(queue);
    this.#plan();
  }

  /** All queues that wait for the producer's id may go on. */
  wakeAll(): void {
    for (const queue of this.#active) this.#ready.add(queue);
    this.#plan();
  }

  /** The queue's partition has another leader, or the same in a newer epoch: whoever it is was there a moment ago. */
  moved(queue: BatchQueue): void {
    const leader = this.#options.accumulator.placeOf(queue)?.leader;
    if (leader !== undefined) this.#routes.get(leader)?.stream.revive();
    this.wake(queue);
  }

  /** Whether the broker was lost, as far as this producer has noticed. */
  isAway(address: string): boolean {
    return this.#routes.get(address)?.stream.isAway ?? false;
  }

  /** `onTime` is wanted at this time at the latest. */
  watch(timeMs: number): void {
    this.#alarm.at(timeMs);
  }

  /** Nobody waits for anything: an idle producer leaves no timer behind. */
  rest(): void {
    this.#alarm.cancel();
  }

  /** Gives up all streams; nothing is sent any more. */
  close(): void {
    this.#isClosed = true;
    this.#alarm.cancel();
    for (const { stream } of this.#routes.values()) stream.close();
    this.#routes.clear();
  }

  /** Records of one turn of the loop go together: what a turn produces is known at its end. */
  #plan(): void {
    if (this.#isPlanned || this.#isClosed) return;
    this.#isPlanned = true;
    this.#options.clock.defer(() => {
      this.#isPlanned = false;
      this.#drain();
    });
  }

  #drain(): void {
    if (this.#isClosed) return;
    const { accumulator, clock, producerId } = this.#options;
    const nowMs = clock.monotonicMs();
    const hasId = producerId === undefined || producerId.identity !== undefined;
    if (!hasId) producerId.ask();
    for (const queue of this.#ready) {
      this.#track(queue, nowMs);
      if (!queue.isActive || !hasId) continue;
      const place = accumulator.placeOf(queue);
      if (place === undefined) this.#withoutLeader(queue, nowMs);
      else this.#route(place.leader, nowMs).queues.add(queue);
      this.#lookForLeader(queue, nowMs, place?.leader);
    }
    this.#ready.clear();
    for (const route of this.#routes.values()) if (route.queues.size > 0) this.#fill(route, nowMs);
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
    const message = `partition ${queue.partition} of topic ${queue.topic} has no leader that is known`;
    queue.unreachable(nowMs, { code: "LEADER_NOT_AVAILABLE", message });
  }

  /** While its leader does not do what it should, the metadata is looked up again and again: the queue is woken after each look-up. */
  #lookForLeader(queue: BatchQueue, nowMs: number, leader: string | undefined): void {
    const sinceMs = queue.troubledSinceMs(nowMs);
    if (sinceMs === undefined) return;
    void this.#options.metadata.refresh(queue.topic, nowMs - sinceMs);
    const { unansweredSinceMs } = queue;
    if (leader !== undefined && unansweredSinceMs !== undefined) this.#routes.get(leader)?.stream.missed(unansweredSinceMs);
  }

  #route(address: string, nowMs: number): Route {
    const known = this.#routes.get(address);
    if (known !== undefined) return known;
    // Brokers come and go with new addresses.
    for (const [other, { queues, stream }] of this.#routes) if (queues.size === 0 && stream.isAtRest(nowMs)) this.#routes.delete(other);
    const { backoff, brokers, clock } = this.#options;
    const now = () => clock.monotonicMs();
    const route: Route = {
      queues: new Set(),
      stream: new StreamRoute(address, {
        brokers,
        backoff,
        now,
        isBlind: this.#options.acks === "none",
        open: (to, events) => brokers.openProduce(to, events),
        ready: () => this.#fill(route, now()),
        lost: () => this.#fill(route, now()),
      }),
    };
    this.#routes.set(address, route);
    return route;
  }

  /** Sends what may be sent, a batch of each partition in turn, as long as the stream takes it. */
  #fill(route: Route, nowMs: number): void {
    const { acks, accumulator, producerId, requestBytes, requestTimeoutMs } = this.#options;
    const { queues, stream } = route;
    const producer = producerId?.identity;
    if (producerId !== undefined && producer === undefined) {
      // The cluster is another one than it was, and has not given an id yet.
      for (const queue of queues) this.wake(queue);
      queues.clear();
    }
    const call = queues.size === 0 ? undefined : stream.call(nowMs);
    if (call === undefined) {
      this.#postpone(route, nowMs);
      return;
    }
    while (queues.size > 0 && call.isReady) {
      const entries: ProduceEntry[] = [];
      const request: Request = { stream: call, route, queues: [], batches: [] };
      let bytes = 0;
      for (const queue of [...queues]) {
        if (bytes >= requestBytes || entries.length === entriesMax) break;
        if (bytes > 0 && queue.nextBytes > sharedBatchBytesMax) break;
        queues.delete(queue);
        const place = accumulator.placeOf(queue);
        if (place?.leader !== stream.address) {
          this.wake(queue);
          continue;
        }
        const batch = this.#limits.prepare(queue, acks !== "none") ? queue.next(nowMs, place.log, request, producer) : undefined;
        if (batch === undefined) {
          this.#track(queue, nowMs);
          continue;
        }
        queues.add(queue);
        entries.push({ id: { topicId: place.log, partition: queue.partition }, leaderEpoch: place.leaderEpoch, batch: batch.bytes! });
        request.batches.push(batch);
        request.queues.push(queue);
        bytes += batch.bytes!.length;
      }
      if (entries.length === 0) return;
      call.send({ acks, timeoutMs: requestTimeoutMs, entries }, (outcome) => this.#answered(request, outcome));
    }
  }

  /** The broker cannot be reached for the moment. Those that wait for it look whether their partitions have another leader. */
  #postpone({ queues, stream }: Route, nowMs: number): void {
    if (queues.size === 0) return;
    this.#alarm.at(stream.retryAtMs);
    for (const queue of queues) {
      const isNews = queue.unreachable(nowMs, { code: "NETWORK_EXCEPTION", message: `${stream.address} cannot be reached` });
      if (isNews) this.wake(queue);
    }
  }

  #answered(request: Request, outcome: readonly ProduceResult[] | ClusterError): void {
    const { batches, queues, route } = request;
    const nowMs = this.#options.clock.monotonicMs();
    if (!(outcome instanceof ClusterError)) route.stream.heard();
    for (let at = 0; at < queues.length; at += 1) {
      const queue = queues[at]!;
      const batch = batches[at]!;
      if (this.#options.acks === "none") queue.handedOver(batch);
      else if (outcome instanceof ClusterError) queue.lost(nowMs, batch, { code: outcome.code, message: outcome.message }, request);
      else queue.answered(nowMs, batch, outcome[at]!, request);
      if (!this.#isClosed) this.wake(queue);
    }
  }

  #ring(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const { stream } of this.#routes.values()) if ((stream.current?.uploadMsMax ?? 0) > longUploadMs) this.#options.onUploading();
    for (const queue of this.#active) {
      queue.expire(nowMs);
      this.wake(queue);
    }
    const nextMs = this.#options.onTime(nowMs);
    if (nextMs !== undefined) this.#alarm.at(nextMs);
  }
}
