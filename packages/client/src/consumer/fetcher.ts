// Keeps fetches on their way for the partitions that want some, on one stream for each leader, and sorts the answers. What is held ahead of
// the user is bounded by the stream's window: an answer counts until all that it brought is done with.

import type { FetchEntry, FetchResult } from "@varve/api";
import { ClusterError } from "@varve/model";
import { entriesMax, type FetchCall } from "@varve/transport-grpc";
import { Alarm } from "../alarm.ts";
import type { Backoff } from "../backoff.ts";
import type { ClientContext } from "../client-context.ts";
import type { consumerBounds, Values } from "../options.ts";
import { StreamRoute } from "../stream-route.ts";
import type { TopicMetadata } from "../topic-metadata.ts";
import { silentMsMax } from "../trouble.ts";
import { FetchOutcomes, type HeldAnswer, type OutcomeOwner } from "./fetch-outcomes.ts";
import { FetchSize } from "./fetch-size.ts";
import type { PartitionPosition } from "./position.ts";

/**
 * A leader that has had nothing for so long may be cut off from the cluster, and not from here: others may have led since. A topic in which nothing
 * happens is looked up as often.
 */
export const quietMsMax = 10_000;

export interface FetcherOwner extends OutcomeOwner {
  /** All partitions that are read. */
  readonly positions: readonly PartitionPosition[];
}

interface Route {
  readonly stream: StreamRoute<FetchCall>;
  readonly size: FetchSize;
  /** Answers that have come and are not done with. */
  heldBytes: number;
}

/** One entry of a request on its way. */
interface Asked {
  readonly position: PartitionPosition;
  readonly entry: FetchEntry;
}

export class Fetcher {
  readonly #context: ClientContext;
  readonly #settings: Values<typeof consumerBounds>;
  readonly #backoff: Backoff;
  readonly #owner: FetcherOwner;
  readonly #outcomes: FetchOutcomes;
  readonly #alarm: Alarm;
  readonly #routes = new Map<string, Route>();
  #isPlanned = false;
  #isResting = false;
  #isClosed = false;
  /** The partition that comes first in the next request: an answer fills up from its front. */
  #turn = 0;

  constructor(context: ClientContext, settings: Values<typeof consumerBounds>, backoff: Backoff, owner: FetcherOwner) {
    this.#context = context;
    this.#settings = settings;
    this.#backoff = backoff;
    this.#owner = owner;
    this.#outcomes = new FetchOutcomes(context.ports.compression, owner);
    this.#alarm = new Alarm(context.ports.clock, () => this.kick());
  }

  /** Some partition may want a fetch. */
  kick(): void {
    if (this.#isPlanned || this.#isResting) return;
    this.#isPlanned = true;
    this.#context.ports.clock.defer(() => {
      this.#isPlanned = false;
      if (!this.#isResting) this.#ask();
    });
  }

  /** The topic was looked up: a partition that has another leader, or the same in a newer epoch, is asked for there. */
  lookedUp(topic: TopicMetadata): void {
    for (const position of this.#owner.positions) {
      if (position.topic !== topic.name || position.askedBy === undefined) continue;
      const partition = topic.partitions[position.partition];
      if (partition === position.askedBy) continue;
      position.askedBy = undefined;
      position.abandonFetch();
      const address = partition?.leader === undefined ? undefined : this.#context.brokers.addressOf(partition.leader);
      if (address !== undefined) this.#routes.get(address)?.stream.revive();
    }
  }

  /** Nothing is asked, and no stream is held, until `wake`. The caller has abandoned what is on its way. */
  rest(): void {
    this.#isResting = true;
    this.#alarm.cancel();
    for (const { stream } of this.#routes.values()) stream.close();
    this.#routes.clear();
  }

  wake(): void {
    if (!this.#isResting || this.#isClosed) return;
    this.#isResting = false;
    this.kick();
  }

  close(): void {
    this.#isClosed = true;
    this.rest();
  }

  #ask(): void {
    const nowMs = this.#context.ports.clock.monotonicMs();
    const { positions } = this.#owner;
    const byLeader = new Map<string, Asked[]>();
    for (let count = 0; count < positions.length; count += 1) {
      const position = positions[(this.#turn + count) % positions.length]!;
      if (position.fetching !== undefined) this.#watch(position, nowMs);
      else if (position.trouble.retryAtMs > nowMs) this.#alarm.at(position.trouble.retryAtMs);
      if (position.trouble.sinceMs !== undefined) this.#lookUp(position, nowMs);
      if (!position.wantsFetch(nowMs, this.#settings.partitionMaxBytes)) continue;
      const place = this.#placeOf(position);
      if (place === undefined) {
        position.trouble.begin(nowMs);
        this.#lookUp(position, nowMs);
        continue;
      }
      const asked = byLeader.get(place.leader);
      if (asked === undefined) byLeader.set(place.leader, [place.asked]);
      else if (asked.length < entriesMax) asked.push(place.asked);
    }
    this.#turn = positions.length === 0 ? 0 : (this.#turn + 1) % positions.length;
    for (const [leader, asked] of byLeader) this.#send(leader, asked, nowMs);
  }

  /** Who leads is looked up until all is well: every look-up is followed by another kick. */
  #lookUp({ topic, trouble }: PartitionPosition, nowMs: number): void {
    void this.#context.metadata.refresh(topic, nowMs - (trouble.sinceMs ?? nowMs));
  }

  #doubt({ topic, newsMs }: PartitionPosition, nowMs: number): void {
    const known = nowMs - newsMs > quietMsMax ? this.#context.metadata.get(topic) : undefined;
    if (known !== undefined) this.#context.metadata.used(known, quietMsMax);
  }

  /** An answer that is long overdue: the leader may be gone without a word. */
  #watch(position: PartitionPosition, nowMs: number): void {
    const dueMs = position.askedMs + this.#settings.maxWaitMs;
    if (nowMs < dueMs + silentMsMax) {
      this.#alarm.at(dueMs + silentMsMax);
      return;
    }
    const route = this.#routeOf(position);
    // While much is held here the broker may have nothing to send with.
    if (route === undefined || route.heldBytes * 2 > this.#settings.prefetchBytes) return;
    position.trouble.begin(nowMs);
    route.stream.missed(dueMs);
  }

  /** @returns undefined while nobody is known to lead the partition. */
  #placeOf(position: PartitionPosition): { readonly leader: string; readonly asked: Asked } | undefined {
    const topic = this.#context.metadata.get(position.topic);
    const partition = topic?.kind === "known" ? topic.partitions[position.partition] : undefined;
    if (topic?.kind !== "known" || partition?.leader === undefined) return undefined;
    // An offset that the user has named is one of the log that is there now.
    position.topicId ??= topic.topicId;
    if (position.topicId !== topic.topicId) return undefined;
    const leader = this.#context.brokers.addressOf(partition.leader);
    if (leader === undefined) return undefined;
    position.askedBy = partition;
    const { leaderEpoch } = partition;
    const from = position.isContinuedIn(leaderEpoch) ? position.fetchFrom : position.readEnd!.offset;
    const id = { topicId: topic.topicId, partition: position.partition };
    const entry: FetchEntry = { id, from, maxBytes: this.#settings.partitionMaxBytes, leaderEpoch };
    return { leader, asked: { position, entry } };
  }

  #routeOf({ askedBy }: PartitionPosition): Route | undefined {
    const address = askedBy?.leader === undefined ? undefined : this.#context.brokers.addressOf(askedBy.leader);
    return address === undefined ? undefined : this.#routes.get(address);
  }

  #send(address: string, asked: readonly Asked[], nowMs: number): void {
    const { maxWaitMs, minBytes } = this.#settings;
    const route = this.#routes.get(address) ?? this.#newRoute(address, nowMs);
    const call = route.stream.call(nowMs);
    if (call === undefined) {
      // The broker cannot be reached for the moment; another one may lead by now.
      this.#alarm.at(route.stream.retryAtMs);
      for (const { position } of asked) {
        if (position.trouble.sinceMs !== undefined) continue;
        position.trouble.begin(nowMs);
        this.#lookUp(position, nowMs);
      }
      return;
    }
    if (!call.isReady) return;
    for (const { entry, position } of asked) {
      position.fetching = entry;
      position.askedMs = nowMs;
    }
    const entries = asked.map(({ entry }) => entry);
    const maxBytes = Math.min(this.#settings.maxBytes, Math.max(2 * minBytes, route.size.bytes));
    call.send({ maxWaitMs, minBytes, maxBytes, entries }, (outcome, heldBytes) => {
      route.size.observe(heldBytes, this.#context.ports.clock.monotonicMs() - nowMs);
      if (!this.#isClosed) this.#answered(route, call, asked, outcome, heldBytes);
    });
  }

  #newRoute(address: string, nowMs: number): Route {
    for (const [other, { stream }] of this.#routes) if (stream.isAtRest(nowMs)) this.#routes.delete(other);
    const { brokers, ports } = this.#context;
    const stream = new StreamRoute<FetchCall>(address, {
      brokers,
      backoff: this.#backoff,
      now: () => ports.clock.monotonicMs(),
      isBlind: false,
      open: (to, events) => brokers.openFetch(to, events, this.#settings.prefetchBytes),
      ready: () => this.kick(),
      lost: () => this.kick(),
    });
    const route: Route = { stream, size: new FetchSize(), heldBytes: 0 };
    this.#routes.set(address, route);
    return route;
  }

  #answered(
    route: Route,
    call: FetchCall,
    asked: readonly Asked[],
    outcome: readonly FetchResult[] | ClusterError,
    heldBytes: number,
  ): void {
    const nowMs = this.#context.ports.clock.monotonicMs();
    route.heldBytes += heldBytes;
    const held = new CountedAnswer(() => {
      route.heldBytes -= heldBytes;
      call.release(heldBytes);
    });
    if (!(outcome instanceof ClusterError)) route.stream.heard();
    asked.forEach(({ entry, position }, at) => {
      if (position.fetching !== entry) return;
      position.fetching = undefined;
      // The way has a pause of its own.
      if (outcome instanceof ClusterError) position.trouble.begin(nowMs);
      else {
        this.#outcomes.take(position, entry, outcome[at]!, held, nowMs);
        this.#doubt(position, nowMs);
      }
    });
    held.begun();
    this.kick();
  }
}

/** Gives an answer's bytes back once all its parts are done with. */
class CountedAnswer implements HeldAnswer {
  readonly #done: () => void;
  #open = 1;

  constructor(done: () => void) {
    this.#done = done;
  }

  hold(): void {
    this.#open += 1;
  }

  release(): void {
    this.#open -= 1;
    if (this.#open === 0) this.#done();
  }

  /** All parts are known. */
  begun(): void {
    this.release();
  }
}
