// Sends fetches on one stream per leader and dispatches the responses. The stream's window bounds
// prefetching: a response counts against it until all its batches are consumed.

import type { FetchEntry, FetchResult, Isolation } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Backoff } from "@varve/runtime";
import { entriesMax, type FetchCall, isAccessError } from "@varve/transport-grpc";
import type { ClientContext } from "../client-context.ts";
import type { TopicMetadata } from "../metadata/topic-metadata.ts";
import type { consumerBounds, Values } from "../options/options.ts";
import { Alarm } from "../retries/alarm.ts";
import { silentMsMax } from "../retries/retry-state.ts";
import { StreamRoute } from "../routing/stream-route.ts";
import { FetchOutcomes, type OutcomeOwner, type ResponseLease } from "./fetch-outcomes.ts";
import { FetchSize } from "./fetch-size.ts";
import { FetchWaits } from "./fetch-waits.ts";
import type { PartitionPosition } from "./position.ts";

/**
 * Metadata of an idle partition is refreshed this often. Its leader may have been partitioned from
 * the cluster and replaced, while still reachable from this client.
 */
export const quietMsMax = 10_000;

/** A response of this size suggests a backlog. */
const backlogBytesMin = 524_288;
const backlogRequestsMax = 8;

export interface FetcherOwner extends OutcomeOwner {
  readonly positions: readonly PartitionPosition[];
  readonly isolation: Isolation;
}

interface Route {
  readonly stream: StreamRoute<FetchCall>;
  readonly size: FetchSize;
  /** Bytes received but not yet consumed. */
  heldBytes: number;
  lastResponseBytes: number;
}

interface PartitionFetch {
  readonly position: PartitionPosition;
  readonly entry: FetchEntry;
}

export class Fetcher {
  readonly #context: ClientContext;
  readonly #settings: Values<typeof consumerBounds>;
  readonly #backoff: Backoff;
  readonly #owner: FetcherOwner;
  readonly #outcomes: FetchOutcomes;
  readonly #waits: FetchWaits;
  readonly #alarm: Alarm;
  readonly #routes = new Map<string, Route>();
  #isScheduled = false;
  #isSuspended = false;
  #isClosed = false;
  /** Rotates the partition order for fairness, since brokers fill a response in request order. */
  #rotation = 0;

  constructor(context: ClientContext, settings: Values<typeof consumerBounds>, backoff: Backoff, owner: FetcherOwner) {
    this.#context = context;
    this.#settings = settings;
    this.#backoff = backoff;
    this.#owner = owner;
    this.#outcomes = new FetchOutcomes(context.ports.compression, owner.isolation, owner);
    this.#waits = new FetchWaits(context, owner.isolation);
    this.#alarm = new Alarm(context.ports.clock, () => this.schedule());
  }

  /** Bytes received but not yet consumed. */
  get heldBytes(): number {
    let bytes = 0;
    for (const route of this.#routes.values()) bytes += route.heldBytes;
    return bytes;
  }

  /** Schedules fetches for the partitions that need one. */
  schedule(): void {
    if (this.#isScheduled || this.#isSuspended) return;
    this.#isScheduled = true;
    this.#context.ports.clock.defer(() => {
      this.#isScheduled = false;
      if (!this.#isSuspended) this.#sendFetches();
    });
  }

  /** Abandons in-flight fetches of partitions whose leader or leader epoch has changed. */
  onMetadata(topic: TopicMetadata): void {
    for (const position of this.#owner.positions) {
      if (position.topic !== topic.name || position.sentTo === undefined) continue;
      const partition = topic.partitions[position.partition];
      if (partition === position.sentTo) continue;
      position.sentTo = undefined;
      position.abandonFetch();
      const address = partition?.leader === undefined ? undefined : this.#context.brokers.addressOf(partition.leader);
      if (address !== undefined) this.#routes.get(address)?.stream.skipBackoff();
    }
  }

  /**
   * Closes all streams and stops fetching until `wake`. The caller abandons in-flight fetches
   * first.
   */
  suspend(): void {
    this.#isSuspended = true;
    this.#alarm.cancel();
    for (const { stream } of this.#routes.values()) stream.close();
    this.#routes.clear();
  }

  wake(): void {
    if (!this.#isSuspended || this.#isClosed) return;
    this.#isSuspended = false;
    this.schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.suspend();
  }

  #sendFetches(): void {
    const nowMs = this.#context.ports.clock.monotonicMs();
    const { positions } = this.#owner;
    const byLeader = new Map<string, PartitionFetch[]>();
    for (let count = 0; count < positions.length; count += 1) {
      const position = positions[(this.#rotation + count) % positions.length]!;
      if (position.fetching !== undefined) this.#checkOverdue(position, nowMs);
      else if (position.retry.retryAtMs > nowMs) this.#alarm.at(position.retry.retryAtMs);
      if (position.retry.suspectSinceMs !== undefined) this.#refreshMetadata(position, nowMs);
      if (!position.wantsFetch(nowMs, this.#settings.partitionMaxBytes)) continue;
      const prepared = this.#prepareFetch(position);
      if (prepared === undefined) {
        position.retry.suspectLeader(nowMs);
        this.#refreshMetadata(position, nowMs);
        continue;
      }
      const requested = byLeader.get(prepared.leader);
      if (requested === undefined) byLeader.set(prepared.leader, [prepared.requested]);
      else if (requested.length < entriesMax) requested.push(prepared.requested);
    }
    this.#rotation = positions.length === 0 ? 0 : (this.#rotation + 1) % positions.length;
    for (const [leader, requested] of byLeader) this.#send(leader, requested, nowMs);
  }

  /** Each refresh triggers `schedule`, so this repeats until the partition recovers. */
  #refreshMetadata(position: PartitionPosition, nowMs: number): void {
    const { topic, retry, fetching } = position;
    // A partition that is paused or has a full buffer is not waiting.
    if (fetching !== undefined || position.wantsFetch(nowMs, this.#settings.partitionMaxBytes))
      this.#waits.onSuspectLeader(position);
    void this.#context.metadata.refresh(topic, nowMs - (retry.suspectSinceMs ?? nowMs));
  }

  #refreshIfIdle({ topic, lastRecordsMs }: PartitionPosition, nowMs: number): void {
    const known = nowMs - lastRecordsMs > quietMsMax ? this.#context.metadata.get(topic) : undefined;
    if (known !== undefined) this.#context.metadata.refreshIfExpired(known, quietMsMax);
  }

  /** Suspects the leader if a fetch response is long overdue. */
  #checkOverdue(position: PartitionPosition, nowMs: number): void {
    const dueMs = position.sentMs + this.#settings.maxWaitMs;
    if (nowMs < dueMs + silentMsMax) {
      this.#alarm.at(dueMs + silentMsMax);
      return;
    }
    const route = this.#routeOf(position);
    // The broker may only be blocked by flow control.
    if (route === undefined || route.heldBytes * 2 > this.#settings.prefetchBytes) return;
    position.retry.suspectLeader(nowMs);
    route.stream.onOverdue(dueMs);
  }

  /** @returns undefined if the leader is unknown. */
  #prepareFetch(
    position: PartitionPosition,
  ): { readonly leader: string; readonly requested: PartitionFetch } | undefined {
    const topic = this.#context.metadata.get(position.topic);
    const partition = topic?.kind === "known" ? topic.partitions[position.partition] : undefined;
    if (topic?.kind !== "known" || partition?.leader === undefined) return undefined;
    // An explicit offset refers to the current incarnation of the topic.
    position.topicId ??= topic.topicId;
    if (position.topicId !== topic.topicId) return undefined;
    const leader = this.#context.brokers.addressOf(partition.leader);
    if (leader === undefined) return undefined;
    position.sentTo = partition;
    const { leaderEpoch } = partition;
    const from = position.isValidatedIn(leaderEpoch) ? position.fetchFrom : position.lastFetched!.offset;
    const id = { topicId: topic.topicId, partition: position.partition };
    const entry: FetchEntry = { id, from, maxBytes: this.#settings.partitionMaxBytes, leaderEpoch };
    return { leader, requested: { position, entry } };
  }

  #routeOf({ sentTo }: PartitionPosition): Route | undefined {
    const address = sentTo?.leader === undefined ? undefined : this.#context.brokers.addressOf(sentTo.leader);
    return address === undefined ? undefined : this.#routes.get(address);
  }

  #send(address: string, requested: readonly PartitionFetch[], nowMs: number): void {
    const route = this.#routes.get(address) ?? this.#newRoute(address, nowMs);
    const call = route.stream.call(nowMs);
    if (call === undefined) {
      // The broker is unreachable, and leadership may have moved.
      this.#alarm.at(route.stream.retryAtMs);
      for (const { position } of requested) {
        if (position.retry.suspectSinceMs !== undefined) continue;
        position.retry.suspectLeader(nowMs);
        this.#refreshMetadata(position, nowMs);
      }
      return;
    }
    const count = Math.max(1, requestsMax(route) - call.inFlight);
    const size = Math.ceil(requested.length / count);
    for (let at = 0; at < requested.length; at += size)
      this.#request(route, call, requested.slice(at, at + size), nowMs);
  }

  #request(route: Route, call: FetchCall, requested: readonly PartitionFetch[], nowMs: number): void {
    if (!call.isReady) return;
    const { maxWaitMs, minBytes } = this.#settings;
    for (const { entry, position } of requested) {
      position.fetching = entry;
      position.sentMs = nowMs;
    }
    const entries = requested.map(({ entry }) => entry);
    const maxBytes = Math.min(this.#settings.maxBytes, Math.max(2 * minBytes, route.size.bytes));
    call.send({ isolation: this.#owner.isolation, maxWaitMs, minBytes, maxBytes, entries }, (outcome, heldBytes) => {
      route.lastResponseBytes = heldBytes;
      route.size.observe(heldBytes, this.#context.ports.clock.monotonicMs() - nowMs);
      if (!this.#isClosed) this.#onResponse(route, call, requested, outcome, heldBytes);
    });
  }

  #newRoute(address: string, nowMs: number): Route {
    for (const [other, { stream }] of this.#routes) if (stream.isIdle(nowMs)) this.#routes.delete(other);
    const { brokers, ports } = this.#context;
    const stream = new StreamRoute<FetchCall>(address, {
      brokers,
      backoff: this.#backoff,
      now: () => ports.clock.monotonicMs(),
      needsProbe: false,
      open: (to, events) => brokers.openFetch(to, events, this.#settings.prefetchBytes),
      ready: () => this.schedule(),
      lost: (error) => (isAccessError(error) ? this.#owner.failed(error) : this.schedule()),
    });
    const route: Route = { stream, size: new FetchSize(), heldBytes: 0, lastResponseBytes: 0 };
    this.#routes.set(address, route);
    return route;
  }

  #onResponse(
    route: Route,
    call: FetchCall,
    requested: readonly PartitionFetch[],
    outcome: readonly FetchResult[] | ClusterError,
    heldBytes: number,
  ): void {
    const nowMs = this.#context.ports.clock.monotonicMs();
    route.heldBytes += heldBytes;
    const held = new CountedLease(() => {
      route.heldBytes -= heldBytes;
      call.release(heldBytes);
    });
    if (!(outcome instanceof ClusterError)) route.stream.onResponse();
    requested.forEach(({ entry, position }, at) => {
      if (position.fetching !== entry) return;
      position.fetching = undefined;
      // The route backs off, so the partition need not.
      if (outcome instanceof ClusterError) position.retry.suspectLeader(nowMs);
      else {
        this.#outcomes.handle(position, entry, outcome[at]!, held, nowMs);
        this.#waits.onResult(position, outcome[at]!);
        this.#refreshIfIdle(position, nowMs);
      }
    });
    held.dispatched();
    this.schedule();
  }
}

/**
 * A backlog is spread over several requests, as far as the bandwidth allows. The broker then reads
 * one while this process handles another, and small responses die in V8's young generation.
 */
function requestsMax({ lastResponseBytes, size }: Route): number {
  if (lastResponseBytes < backlogBytesMin) return 1;
  return Math.min(backlogRequestsMax, Math.max(2, Math.floor(size.bytes / backlogBytesMin)));
}

/** Returns a response's bytes to the window once all its batches are released. */
class CountedLease implements ResponseLease {
  readonly #done: () => void;
  #references = 1;

  constructor(done: () => void) {
    this.#done = done;
  }

  hold(): void {
    this.#references += 1;
  }

  release(): void {
    this.#references -= 1;
    if (this.#references === 0) this.#done();
  }

  /** Drops the initial reference, after every batch has taken its own. */
  dispatched(): void {
    this.release();
  }
}
