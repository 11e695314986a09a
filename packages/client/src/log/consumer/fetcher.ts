// Sends fetches on one stream per broker and dispatches the responses. The stream's window bounds
// prefetching: a response counts against it until all its batches are consumed.

import type { FetchEntry, FetchResult, Isolation } from "@varve/api";
import { ClusterError } from "@varve/model";
import { type Backoff, releaseAll, retainAll } from "@varve/runtime";
import { entriesMax, type FetchCall, isAccessError } from "@varve/transport-grpc";
import type { consumerBounds, Values } from "../../base/options/options.ts";
import { Alarm } from "../../base/retries/alarm.ts";
import { silentMsMax } from "../../base/retries/retry-state.ts";
import { StreamRoute } from "../../connection/brokers/stream-route.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import { FetchOutcomes, type OutcomeOwner } from "./fetch-outcomes.ts";
import { FetchSize } from "./fetch-size.ts";
import { FetchWaits } from "./fetch-waits.ts";
import type { PartitionPosition } from "./position.ts";
import { ReadReplicas } from "./read-replicas.ts";
import { CountedLease } from "./response-lease.ts";
import { continueStanding, mayStand, type PartitionFetch } from "./standing-fetch.ts";

/**
 * Metadata of an idle partition is refreshed this often. Its leader may have been partitioned from
 * the cluster and replaced, while still reachable from this client.
 */
export const quietMsMax = 10_000;
/** How often metadata is checked for a new leader during a long poll, where a broker's silence proves nothing. */
const longPollCheckMs = 5_000;

/**
 * A fetch response of at least this size suggests that the consumer is behind, so it sends several fetches to that
 * broker at once.
 */
const backlogBytesMin = 524_288;
const backlogRequestsMax = 8;
/** The most standing fetches to one broker. They may never end, so they must leave its stream ready for others. */
const standingRequestsMax = 8;

export interface FetcherOwner extends OutcomeOwner {
  readonly positions: readonly PartitionPosition[];
  readonly isolation: Isolation;
  /** The hash of the only key that the consumer delivers, if there is one. */
  readonly keyHash?: number | undefined;
}

/** A fetch request that may still be waiting at its broker. */
interface SentFetch {
  readonly call: FetchCall;
  readonly correlation: number;
  readonly requested: readonly PartitionFetch[];
}

interface Route {
  readonly stream: StreamRoute<FetchCall>;
  readonly size: FetchSize;
  /** The bytes of this broker's fetch responses that the application has not consumed yet. */
  heldBytes: number;
  lastResponseBytes: number;
  /**
   * The monotonic time since which the fetch stream to this broker has been too full to accept a request.
   * Undefined while it accepts them.
   */
  fullSinceMs?: number | undefined;
}

export class Fetcher {
  /** Whether a response's buffer is reused once its batches have been consumed. Once true, it must stay true. */
  reusesBuffers = false;
  readonly #context: ClientContext;
  readonly #settings: Values<typeof consumerBounds>;
  readonly #backoff: Backoff;
  readonly #owner: FetcherOwner;
  readonly #outcomes: FetchOutcomes;
  readonly #waits: FetchWaits;
  readonly #alarm: Alarm;
  readonly #replicas = new ReadReplicas();
  readonly #routes = new Map<string, Route>();
  #sent: SentFetch[] = [];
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
    this.#outcomes = new FetchOutcomes(context.ports.compression, owner.isolation, owner, (position) =>
      this.#leaveFollower(position),
    );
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

  /** Abandons the in-flight fetches of those of a topic's `positions` whose leader or leader epoch has changed. */
  onMetadata(topic: TopicMetadata, positions: readonly PartitionPosition[]): void {
    for (const position of positions) {
      if (position.sentTo === undefined) continue;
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
    this.#sent = [];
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

  /** Ends the wait of the chosen fetches, which frees their places on their streams. */
  #stopFetches(isChosen: (fetch: SentFetch) => boolean): void {
    this.#sent = this.#sent.filter((fetch) => !(isChosen(fetch) && fetch.call.stop(fetch.correlation)));
  }

  #sendFetches(): void {
    this.#stopFetches(({ requested }) => requested.every(({ position, entry }) => position.fetching !== entry));
    const nowMs = this.#context.ports.clock.monotonicMs();
    const { positions } = this.#owner;
    const byBroker = new Map<string, PartitionFetch[]>();
    for (let count = 0; count < positions.length; count += 1) {
      const position = positions[(this.#rotation + count) % positions.length]!;
      if (position.fetching !== undefined) this.#checkOverdue(position, nowMs);
      else if (position.retry.retryAtMs > nowMs) this.#alarm.at(position.retry.retryAtMs);
      if (position.retry.suspectSinceMs !== undefined) this.#refreshMetadata(position, nowMs);
      if (!position.wantsFetch(nowMs, this.#settings.partitionMaxBytes)) continue;
      const prepared = this.#prepareFetch(position, nowMs);
      if (prepared === undefined) {
        position.retry.suspectLeader(nowMs);
        this.#refreshMetadata(position, nowMs);
        continue;
      }
      const requested = byBroker.get(prepared.address);
      if (requested === undefined) byBroker.set(prepared.address, [prepared.requested]);
      else requested.push(prepared.requested);
    }
    this.#rotation = positions.length === 0 ? 0 : (this.#rotation + 1) % positions.length;
    for (const [address, requested] of byBroker) this.#send(address, requested, nowMs);
  }

  /**
   * Asks for fresh metadata of a partition that may have a new leader. Each refresh triggers `schedule`, so this
   * repeats until the partition recovers.
   */
  #refreshMetadata(position: PartitionPosition, nowMs: number): void {
    const { topic, retry, fetching } = position;
    // A partition that is paused or has a full buffer is not waiting.
    if (fetching !== undefined || position.wantsFetch(nowMs, this.#settings.partitionMaxBytes))
      this.#waits.onSuspectLeader(position);
    void this.#context.metadata.refresh(topic, nowMs - (retry.suspectSinceMs ?? nowMs));
  }

  #refreshIfIdle({ topic, lastRecordsMs }: PartitionPosition, nowMs: number, maxAgeMs = quietMsMax): void {
    const known = nowMs - lastRecordsMs >= maxAgeMs ? this.#context.metadata.get(topic) : undefined;
    if (known !== undefined) this.#context.metadata.refreshIfExpired(known, maxAgeMs);
  }

  /**
   * Handles a fetch whose response is long overdue. If it went to a follower, the partition is read from its
   * leader again. Otherwise the leader may be down, so the metadata gets refreshed.
   */
  #checkOverdue(position: PartitionPosition, nowMs: number): void {
    const dueMs = position.sentMs + this.#settings.maxWaitMs;
    if (nowMs < dueMs + silentMsMax) {
      this.#armOverdueCheck(position.sentMs, nowMs);
      if (nowMs - position.sentMs >= longPollCheckMs) this.#refreshIfIdle(position, nowMs, longPollCheckMs);
      return;
    }
    const route = this.#routeOf(position);
    if (route === undefined || this.#isBackpressured(route)) return;
    if (!this.#leaveFollower(position)) position.retry.suspectLeader(nowMs);
  }

  #armOverdueCheck(sentMs: number, nowMs: number): void {
    this.#alarm.at(Math.min(sentMs + this.#settings.maxWaitMs + silentMsMax, nowMs + longPollCheckMs));
  }

  /**
   * Goes back to reading a partition from its leader.
   * @returns false if it was not read from a follower.
   */
  #leaveFollower(position: PartitionPosition): boolean {
    if (!this.#replicas.returnToLeader(position, this.#context.ports.clock.monotonicMs())) return false;
    position.abandonFetch();
    // The follower may have failed because there is a new leader.
    void this.#context.metadata.refresh(position.topic);
    this.schedule();
    return true;
  }

  /**
   * Builds a partition's part of a fetch, and picks the broker to ask.
   * @returns undefined if the leader is unknown.
   */
  #prepareFetch(
    position: PartitionPosition,
    nowMs: number,
  ): { readonly address: string; readonly requested: PartitionFetch } | undefined {
    const topic = this.#context.metadata.get(position.topic);
    const partition = topic?.kind === "known" ? topic.partitions[position.partition] : undefined;
    if (topic?.kind !== "known" || partition?.leader === undefined) return undefined;
    // An explicit offset refers to the current incarnation of the topic.
    position.topicId ??= topic.topicId;
    if (position.topicId !== topic.topicId) return undefined;
    position.sentTo = partition;
    const address =
      this.#addressOf(position) ?? (this.#leaveFollower(position) ? this.#addressOf(position) : undefined);
    if (address === undefined) return undefined;
    const { leaderEpoch } = partition;
    const from = position.isValidatedIn(leaderEpoch) ? position.fetchFrom : position.lastFetched!.offset;
    const id = { topicId: topic.topicId, partition: position.partition };
    const whole: FetchEntry = { id, from, maxBytes: this.#settings.partitionMaxBytes, leaderEpoch };
    const { keyHash } = this.#owner;
    // A check for truncation needs the batch at its offset.
    const entry = keyHash === undefined || from < position.fetchFrom ? whole : { ...whole, keyHash };
    const isLeaderOnly = this.#replicas.isLeaderOnly(position, nowMs);
    return { address, requested: { position, entry: isLeaderOnly ? { ...entry, isLeaderOnly } : entry } };
  }

  #addressOf(position: PartitionPosition): string | undefined {
    const broker = this.#replicas.followerOf(position) ?? position.sentTo?.leader;
    return broker === undefined ? undefined : this.#context.brokers.addressOf(broker);
  }

  #routeOf(position: PartitionPosition): Route | undefined {
    const address = this.#addressOf(position);
    return address === undefined ? undefined : this.#routes.get(address);
  }

  #send(address: string, requested: readonly PartitionFetch[], nowMs: number): void {
    const route = this.#routes.get(address) ?? this.#newRoute(address, nowMs);
    const call = route.stream.call(nowMs);
    if (call === undefined) {
      this.#alarm.at(route.stream.retryAtMs);
      return this.#onUnreachable(requested, nowMs);
    }
    if (!call.isReady) {
      // The stream may be full of long polls for single partitions. Once ended, they are sent again together.
      this.#stopFetches((fetch) => fetch.call === call);
      // A hung broker never drains its stream, and no fetch of these partitions becomes overdue.
      route.fullSinceMs ??= nowMs;
      const overdueMs = route.fullSinceMs + this.#settings.maxWaitMs + silentMsMax;
      if (nowMs < overdueMs) this.#alarm.at(overdueMs);
      else if (!this.#isBackpressured(route)) this.#onUnreachable(requested, nowMs);
      return;
    }
    route.fullSinceMs = undefined;
    const count = Math.max(1, requestsMax(route) - call.inFlight);
    const size = Math.min(entriesMax, Math.ceil(requested.length / count));
    for (let at = 0; at < requested.length; at += size)
      this.#request(route, call, requested.slice(at, at + size), nowMs);
  }

  /** Handles partitions whose broker cannot be reached, since their leadership may have moved. */
  #onUnreachable(requested: readonly PartitionFetch[], nowMs: number): void {
    for (const { position } of requested) {
      if (this.#leaveFollower(position) || position.retry.suspectSinceMs !== undefined) continue;
      position.retry.suspectLeader(nowMs);
      this.#refreshMetadata(position, nowMs);
    }
  }

  /**
   * Whether the consumer holds so much unconsumed data from this broker that flow control may explain a missing
   * response, rather than a broker failure.
   */
  #isBackpressured(route: Route): boolean {
    return route.heldBytes * 2 > this.#settings.prefetchBytes;
  }

  #request(route: Route, call: FetchCall, requested: readonly PartitionFetch[], nowMs: number): void {
    if (!call.isReady) return;
    const { maxWaitMs, minBytes } = this.#settings;
    for (const { entry, position } of requested) {
      position.fetching = entry;
      position.sentMs = nowMs;
    }
    this.#armOverdueCheck(nowMs, nowMs);
    const entries = requested.map(({ entry }) => entry);
    const maxBytes = Math.min(this.#settings.maxBytes, Math.max(2 * minBytes, route.size.bytes));
    const request = {
      isolation: this.#owner.isolation,
      rack: this.#context.rack,
      maxWaitMs,
      minBytes,
      maxBytes,
      entries,
    };
    let askedMs = nowMs;
    const onResponse = (outcome: readonly FetchResult[] | ClusterError, heldBytes: number): void => {
      const respondedMs = this.#context.ports.clock.monotonicMs();
      route.lastResponseBytes = heldBytes;
      route.size.observe(heldBytes, respondedMs - askedMs);
      askedMs = respondedMs;
      if (!this.#isClosed) this.#onResponse(route, call, requested, outcome, heldBytes, respondedMs);
    };
    const onPush = (results: readonly FetchResult[], heldBytes: number): boolean => {
      const isCurrent = requested.every(({ position, entry }) => position.fetching === entry);
      onResponse(results, heldBytes);
      return isCurrent && !this.#isClosed && continueStanding(requested, askedMs, this.#settings.partitionMaxBytes);
    };
    const isStanding = minBytes === 1 && call.inFlight < standingRequestsMax && requested.every(mayStand);
    const correlation = call.send(request, onResponse, isStanding ? onPush : undefined);
    this.#sent.push({ call, correlation, requested });
  }

  #newRoute(address: string, nowMs: number): Route {
    for (const [other, { stream }] of this.#routes) if (stream.isIdle(nowMs)) this.#routes.delete(other);
    const { brokers, ports } = this.#context;
    const stream = new StreamRoute<FetchCall>(address, {
      brokers,
      backoff: this.#backoff,
      now: () => ports.clock.monotonicMs(),
      open: (to, events) =>
        brokers.openFetch(to, { ...events, borrowsMessages: this.reusesBuffers }, this.#settings.prefetchBytes),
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
    nowMs: number,
  ): void {
    route.heldBytes += heldBytes;
    const borrowed = this.reusesBuffers && !(outcome instanceof ClusterError) ? outcome.flatMap(chunksOf) : [];
    retainAll(borrowed);
    const held = new CountedLease(() => {
      releaseAll(borrowed);
      route.heldBytes -= heldBytes;
      call.release(heldBytes);
    });
    if (!(outcome instanceof ClusterError)) route.stream.onResponse();
    for (const [at, { entry, position }] of requested.entries()) {
      if (position.fetching !== entry) continue;
      position.fetching = undefined;
      const result = outcome instanceof ClusterError ? undefined : outcome[at]!;
      if (result?.kind !== "batches" && this.#leaveFollower(position)) continue;
      if (result === undefined) {
        // The route backs off, so the partition need not.
        position.retry.suspectLeader(nowMs);
        continue;
      }
      if (result.kind === "batches" && result.preferredReplica !== undefined)
        this.#replicas.redirect(position, result.preferredReplica);
      this.#outcomes.handle(position, entry, result, held, nowMs);
      this.#waits.onResult(position, result);
      this.#refreshIfIdle(position, nowMs);
    }
    held.dispatched();
    this.schedule();
  }
}

/**
 * How many fetch requests may be in flight to one broker. A backlog is spread over several requests, as far as the
 * bandwidth allows. The broker then reads one while this process handles another, and small responses die in V8's
 * young generation.
 */
function requestsMax({ lastResponseBytes, size }: Route): number {
  if (lastResponseBytes < backlogBytesMin) return 1;
  return Math.min(backlogRequestsMax, Math.max(2, Math.floor(size.bytes / backlogBytesMin)));
}

/**
 * The bytes of a fetch result's batches. An empty result gives none, because it may be repeated from an earlier
 * response whose buffer has been released.
 */
function chunksOf(result: FetchResult): readonly Uint8Array[] {
  return result.kind === "batches" && result.byteLength > 0 ? result.chunks : [];
}
