// One connection's subscriptions on the subject bus. It holds offsets and no records.

import { type Failure, protocols, separatorOfTopic, translateSubject } from "@varve/model";
import { type Clock, forEachInSlices, type Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { Routes } from "../subjects/routes.ts";
import { literalPrefix, type SubjectFilter } from "../subjects/subject-filter.ts";
import type { BusTopic } from "./bus-topic.ts";
import type { BusCaller, BusCursor, BusMessage, BusSubscriber } from "./contract.ts";
import { Track, type TrackEntry, type TrackOwner } from "./track.ts";

export interface ReaderHost {
  readonly clock: Clock;
  readonly routes: Routes;
  topicsOf(protocol: BusCaller["protocol"], filter: SubjectFilter): readonly BusTopic[];
}

/** An opaque handle for a subscription, to pass to `BusReader.remove`. */
export type BusSubscription = readonly TrackEntry[];

/** The longest wait before a reader checks its quota again, so that a raised quota takes effect. */
const quotaWaitMsMax = 1_000;
const noStops: BusCursor = [];

export class BusReader<Value> implements TrackOwner {
  readonly caller: BusCaller;
  readonly subscriber: BusSubscriber<Value>;
  readonly from: BusCursor | undefined;
  readonly #host: ReaderHost;
  readonly #quota: RateQuota;
  #tracks: readonly (readonly [BusTopic, Track])[] = [];
  #isPaused = false;
  #isClosed = false;
  /** The timer that resumes the reader. Set only while its fetch quota is used up. */
  #delay: Timer | undefined;
  #lastCursor: BusCursor | undefined;
  #stops: BusCursor = noStops;

  constructor(host: ReaderHost, caller: BusCaller, subscriber: BusSubscriber<Value>, from: BusCursor | undefined) {
    this.#host = host;
    this.caller = caller;
    this.subscriber = subscriber;
    this.from = from;
    this.#quota = caller.session.quotasOf(caller.clientId).fetchQuota;
  }

  /** Returns and audits a denial if the caller may read no subject that the filter matches. */
  check(filter: SubjectFilter): Failure | undefined {
    const { protocol, session, clientId } = this.caller;
    const { permissions } = session;
    const { separator } = protocols[protocol];
    const prefix = literalPrefix(filter, separator);
    const isLiteral = !filter.levels.includes(null);
    let denial: Failure | undefined;
    for (const topic of this.#host.routes.topicsOf(protocol, filter)) {
      const key = translateSubject(prefix, separator, separatorOfTopic(topic));
      if (isLiteral && filter.rest === "none") denial = permissions.checkKey("read", topic, key, clientId);
      else if (!isLiteral || filter.rest === "some" || filter.levels.length === 0)
        denial = permissions.checkKeyPrefix("read", topic, key, clientId);
      // `a/#` matches `a` and what starts with `a/`, but not `ab`.
      else if (permissions.allowsKey("read", topic, key, clientId)) denial = undefined;
      else denial = permissions.checkKeyPrefix("read", topic, key + separatorOfTopic(topic), clientId);
      if (denial === undefined) break;
    }
    return denial;
  }

  /**
   * Adds a subscription, which delivers matching records from now on and none before `start`. A restored session
   * must add all its subscriptions in one event loop turn.
   */
  add(filter: SubjectFilter, value: Value, start: BusCursor): BusSubscription {
    if (this.#isClosed) return [];
    return this.#host.topicsOf(this.caller.protocol, filter).map((topic) => {
      let track = this.#tracks.find(([tracked]) => tracked === topic)?.[1];
      if (track === undefined) {
        track = new Track(this);
        this.#tracks = [...this.#tracks, [topic, track]];
      }
      const entry = { track, filter, value, start };
      topic.add(entry);
      return entry;
    });
  }

  remove(subscription: BusSubscription): void {
    for (const entry of subscription) this.#tracks.find(([, track]) => track === entry.track)?.[0].remove(entry);
    this.#tracks = this.#tracks.filter(([, { entries }]) => entries.size > 0);
  }

  pause(): void {
    this.#isPaused = true;
  }

  /**
   * Sets offsets at which deliveries stop: no record at or after them is delivered. To continue, call this again
   * without `stops`, and then call `resume`.
   */
  stopAt(stops: BusCursor = noStops): void {
    this.#stops = stops;
  }

  resume(): void {
    this.#isPaused = false;
    for (const [topic, track] of this.#tracks) topic.resume(track);
  }

  /**
   * Returns the offsets from which a later reader with the same subscriptions should continue. They lie after the
   * last delivered message, and after any records that did not match. They no longer change after `close`.
   */
  cursor(): BusCursor {
    if (this.#lastCursor !== undefined) return this.#lastCursor;
    const placed = this.#tracks.flatMap(([topic, track]) => topic.cursorOf(track) ?? []);
    if (placed.length > 0 && placed.length === this.#tracks.length) return placed;
    const stored = (this.from ?? []).filter(({ topicId }) => placed.every((topic) => topic.topicId !== topicId));
    return [...placed, ...stored];
  }

  /** Whether the reader waits for its subscriber or its fetch quota, and not for the log. */
  get isWaiting(): boolean {
    return this.#isPaused || this.#delay !== undefined;
  }

  /** The reader's lag in offsets, summed over its topics. Records that match no subscription count too. */
  lag(): number {
    return this.#tracks.reduce((sum, [topic, track]) => sum + topic.lagOf(track), 0);
  }

  /**
   * Stops all deliveries and removes the subscriptions, in steps if there are very many. Idempotent.
   * @param removed is called once the subscriptions that this call removes are gone.
   */
  close(removed?: () => void): void {
    this.#lastCursor = this.cursor();
    this.#isClosed = true;
    this.#delay?.cancel();
    const removals = this.#tracks.map(([topic, { entries }]) =>
      forEachInSlices(this.#host.clock, entries, (entry) => topic.remove(entry)),
    );
    this.#tracks = [];
    if (removed !== undefined) void Promise.all(removals).then(removed);
  }

  /**
   * Whether `close` has been called. @internal
   */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Whether the reader can receive this message now. It must be open, not paused and within its fetch quota, and
   * the message must come before the offsets given to `stopAt`. @internal
   */
  isReady(message: BusMessage): boolean {
    if (this.#isPaused || this.#isClosed || this.#delay !== undefined) return false;
    for (const { topicId, offsets } of this.#stops) {
      const { position } = message;
      if (topicId === position.topicId && position.offset >= (offsets[position.partition] ?? 0)) return false;
    }
    const delayMs = this.#quota.delayMs();
    if (delayMs === 0) return true;
    this.#delay = this.#host.clock.setTimer(Math.min(delayMs, quotaWaitMsMax), () => {
      this.#delay = undefined;
      if (!this.#isPaused) this.resume();
    });
    return false;
  }

  /**
   * Charges a delivered message to the fetch quota, and pauses the reader unless `wantsMore`. @internal
   */
  took(bytes: number, wantsMore: boolean): void {
    this.#quota.charge(bytes);
    if (!wantsMore) this.#isPaused = true;
  }
}
