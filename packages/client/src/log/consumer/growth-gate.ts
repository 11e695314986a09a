// Keeps each key in order across a topic's growth: stops reading a partition at a record whose key has moved there,
// until the key's former partition is finished up to its growth point.

import {
  areSameGrowths,
  ClusterError,
  type Growth,
  type Offset,
  rethrowInvariantError,
  type TopicId,
} from "@varve/model";
import { formerPlaces, growthsPassed } from "@varve/record";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { Alarm } from "../../base/retries/alarm.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import type { ConsumedBatch } from "./consumed-batch.ts";
import type { PartitionPosition } from "./position.ts";

/** A held partition is checked again after a tenth of its wait so far, within these bounds. */
const checkMsMin = 10;
const checkMsMax = 500;
/** An awaited offset that has not moved for this long may have no record left before the growth point. */
const stalledMs = 3_000;

/** An old partition's records from before one growth. */
export interface TopicPlace extends TopicPartition {
  /** The growth point, or a lower offset from which there is no record up to that point. */
  end: Offset;
  /** While the place is awaited: how far it was finished, and when to probe it unless that moves (monotonic). */
  stall?: { readonly offset: number; probeAtMs: number };
}

interface Hold {
  readonly place: TopicPlace;
  readonly sinceMs: number;
}

/** Tells how far a reader, or its group, has got in the partitions of a topic that has grown. */
export interface ReadProgress {
  /** The offset below which the place's records need no more handling. It may start a lookup, and lag until that ends. */
  finishedBelow(place: TopicPlace): number;
  /** Whether the application has taken the order into its own hands, so that no record waits for the place now. */
  isExempt?(place: TopicPlace): boolean;
  /** Called repeatedly while a partition waits for a place, and once without a place when that ends. */
  onWait?(position: PartitionPosition, place?: TopicPlace): void;
  /** Forgets what was finished, since a partition may be read again. */
  reset?(): void;
}

export interface GateOwner {
  /** Called when a held partition may be fetched again. */
  released(): void;
  /** Looks up how far a place must be finished: to its end, unless no record is left there after the offset `from`. */
  probeEnd(place: TopicPlace, from: number): Promise<number>;
}

export class GrowthGate {
  readonly #context: ClientContext;
  readonly #progress: ReadProgress;
  readonly #owner: GateOwner;
  readonly #alarm: Alarm;
  /** By topic, the places that are not known to be finished, by partition and point. */
  readonly #unfinished = new Map<TopicId, { growths: readonly Growth[]; places: Map<string, TopicPlace> }>();
  readonly #holds = new Map<PartitionPosition, Hold>();

  constructor(context: ClientContext, progress: ReadProgress, owner: GateOwner) {
    this.#context = context;
    this.#progress = progress;
    this.#owner = owner;
    this.#alarm = new Alarm(context.ports.clock, () => this.#checkHolds());
  }

  /**
   * Finds the first fetched record that must wait, and holds the partition until it need not.
   * @param decode returns the fetched records.
   * @returns that record's offset, from which the caller must fetch again. Undefined if none waits.
   */
  firstHeld(position: PartitionPosition, nextOffset: Offset, decode: () => ConsumedBatch): Offset | undefined {
    const known = this.#context.metadata.get(position.topic);
    if (known?.kind !== "known" || known.growths === undefined) return undefined;
    const { topicId, growths, partitions } = known;
    const { partition, topic } = position;
    if (growthsPassed(growths, partition, nextOffset - 1) === 0) return undefined;
    const places = this.#unfinishedPlaces(topic, topicId, growths);
    const isAwaited = (name: string, place: TopicPlace) => {
      if (place.partition === partition) return false;
      if (this.#progress.finishedBelow(place) < place.end) return !this.#progress.isExempt?.(place);
      places.delete(name);
      return false;
    };
    const mayWait = () => {
      for (const [name, place] of places) if (isAwaited(name, place)) return true;
      return false;
    };
    if (!mayWait()) return undefined;
    const grown = { growths, partitionCount: partitions.length };
    for (const { key, offset } of decodable(decode())) {
      for (const former of key === null ? [] : formerPlaces(grown, partition, offset, key)) {
        const name = `${former.partition} ${former.end}`;
        const place = places.get(name);
        if (place === undefined || !isAwaited(name, place)) continue;
        const sinceMs = this.#context.ports.clock.monotonicMs();
        this.#holds.set(position, { place, sinceMs });
        position.isHeld = true;
        this.#alarm.at(sinceMs + checkMsMin);
        return offset;
      }
    }
    return undefined;
  }

  /** Forgets which places were finished. Call it when a partition is added or moved. */
  reset(): void {
    this.#unfinished.clear();
    this.#progress.reset?.();
  }

  /** Ends all holds. Their records are checked again when they are fetched again. */
  releaseAll(): void {
    this.#alarm.cancel();
    for (const position of this.#holds.keys()) this.#release(position);
  }

  #unfinishedPlaces(topic: string, topicId: TopicId, growths: readonly Growth[]): Map<string, TopicPlace> {
    const entry = this.#unfinished.get(topicId);
    // Points can change without a growth, as when a mirror is promoted.
    const isCurrent = entry !== undefined && (entry.growths === growths || areSameGrowths(entry.growths, growths));
    const places = isCurrent ? entry.places : new Map<string, TopicPlace>();
    for (const { points } of isCurrent ? [] : growths)
      for (const [partition, end] of points.entries())
        if (end > 0) places.set(`${partition} ${end}`, { topic, partition, end });
    this.#unfinished.set(topicId, { growths, places });
    return places;
  }

  #checkHolds(): void {
    const nowMs = this.#context.ports.clock.monotonicMs();
    const progress = this.#progress;
    for (const [position, { place, sinceMs }] of this.#holds) {
      const offset = progress.finishedBelow(place);
      if (position.isHeld && offset < place.end && !progress.isExempt?.(place)) {
        progress.onWait?.(position, place);
        void this.#probeIfStalled(place, offset, nowMs);
        this.#alarm.at(nowMs + Math.min(checkMsMax, Math.max(checkMsMin, (nowMs - sinceMs) / 10)));
      } else {
        this.#release(position);
        this.#owner.released();
      }
    }
  }

  /** Progress need not pass records that were deleted or aborted, or that an unclean election has lost. */
  async #probeIfStalled(place: TopicPlace, offset: number, nowMs: number): Promise<void> {
    if (place.stall?.offset !== offset) place.stall = { offset, probeAtMs: nowMs + stalledMs };
    const { stall } = place;
    if (nowMs < stall.probeAtMs) return;
    stall.probeAtMs = Number.POSITIVE_INFINITY;
    const end = await this.#owner.probeEnd(place, offset).catch(rethrowInvariantError);
    place.end = Math.min(place.end, end ?? place.end) as Offset;
    stall.probeAtMs = this.#context.ports.clock.monotonicMs() + stalledMs;
  }

  #release(position: PartitionPosition): void {
    this.#holds.delete(position);
    position.isHeld = false;
    this.#progress.onWait?.(position);
  }
}

/** Yields the records that this process can decode. The application gets the error for the rest. */
function* decodable(batch: ConsumedBatch): Iterable<ConsumerRecord> {
  try {
    yield* batch;
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
  }
}

/** The progress of a consumer without a group. It waits only for the partitions that it reads, and has not paused. */
export function ownProgress(positions: readonly PartitionPosition[]): ReadProgress {
  const find = ({ topic, partition }: TopicPlace) =>
    positions.find((position) => position.partition === partition && position.topic === topic);
  return {
    finishedBelow(place) {
      const position = find(place);
      if (position === undefined || position.hasDelivered(place.end)) return place.end;
      return position.state === "reading" ? position.next : 0;
    },
    isExempt(place) {
      const position = find(place);
      return position !== undefined && (position.isPaused || (position.startsAtEnd && !position.hasStarted));
    },
  };
}
