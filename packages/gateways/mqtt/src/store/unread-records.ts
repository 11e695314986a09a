// Works out which records retention must keep, because they have not been read for this node's offline sessions.

import type { HeldOffsets } from "@varve/api";
import type { Clock } from "@varve/runtime";
import type { OfflineQueue } from "./offline-queue.ts";
import { type LogBounds, type Need, visitSessions } from "./reader-rounds.ts";
import { lowerTo, tighterOf, type UnreadFloor } from "./unread-offsets.ts";

/**
 * How long retention still keeps a session's unread records after its client has returned, if they were not yet
 * read on its behalf. The connection then reads them itself.
 */
const returnedHoldMs = 60_000;

export class UnreadRecords {
  readonly #clock: Clock;
  readonly #offline: ReadonlyMap<string, Need | undefined>;
  readonly #queues: ReadonlyMap<string, OfflineQueue>;
  /**
   * The unread offsets that retention must still keep for sessions whose clients have just returned, by the
   * monotonic second until which it must.
   */
  readonly #returned = new Map<number, UnreadFloor>();
  /** Whether the last call of `find` told retention to keep any records. */
  #isHolding = false;

  /**
   * @param offline the caller's live map of offline sessions, in the order in which they get a log reader.
   * @param queues the caller's live map of the running readers.
   */
  constructor(clock: Clock, offline: ReadonlyMap<string, Need | undefined>, queues: ReadonlyMap<string, OfflineQueue>) {
    this.#clock = clock;
    this.#offline = offline;
    this.#queues = queues;
  }

  /** Keeps the unread records of a session for a while after its client has returned. */
  holdForReturn(key: string): void {
    if (this.#offline.get(key) === undefined || (this.#queues.has(key) && !this.#isHolding)) return;
    const second = Math.ceil((this.#clock.monotonicMs() + returnedHoldMs) / 1_000);
    if (!this.#returned.has(second)) this.#returned.set(second, new Map());
    lowerTo(this.#returned.get(second)!, this.of(key));
  }

  /**
   * Returns the offsets from which retention must keep records for this node's offline sessions. While any session
   * waits for a log reader, that covers all of them, since any reader may be stopped to make space. Otherwise it
   * covers only the readers that have yet to catch up, and only if retention is already keeping records
   * (`isHeld`).
   */
  async find(isHeld: boolean, recentBounds: readonly LogBounds[], signal: AbortSignal): Promise<HeldOffsets> {
    const floors = new Set<HeldOffsets>();
    const noteWaiting = ([key, need]: [string, Need | undefined]) => {
      if (need !== undefined && !this.#queues.has(key)) floors.add(need.unread);
    };
    const unread: UnreadFloor = new Map();
    await visitSessions(this.#clock, this.#offline, noteWaiting, signal);
    const coversAll = floors.size > 0;
    // A turn that ends meanwhile moves its session to the end of the map, so the loop still sees it.
    const note = ([key, need]: [string, Need | undefined]) => {
      const queue = this.#queues.get(key);
      if (queue === undefined) return noteWaiting([key, need]);
      if (coversAll || !hasCaughtUp(queue, recentBounds)) lowerTo(unread, this.of(key));
    };
    if (coversAll || isHeld) await visitSessions(this.#clock, this.#offline, note, signal);
    for (const [second, floor] of this.#returned) {
      if (second * 1_000 > this.#clock.monotonicMs()) floors.add(floor);
      else this.#returned.delete(second);
    }
    for (const floor of floors) lowerTo(unread, floor);
    this.#isHolding = unread.size > 0;
    return unread;
  }

  /**
   * Returns the offsets from which retention must keep records for one offline session. It takes the later of the
   * running reader's stored position and the bound known from earlier reads. The stored position can be the
   * earlier one, since it stays behind if the session has lost messages or has found one.
   */
  of(key: string): HeldOffsets {
    const { unread } = this.#offline.get(key)!;
    const queue = this.#queues.get(key);
    return queue === undefined ? unread : tighterOf(queue.unread(), unread);
  }
}

/**
 * Whether an offline session's reader has reached recent log ends. One that has only just started may not have
 * entered its topics yet.
 */
function hasCaughtUp(queue: OfflineQueue, recentBounds: readonly LogBounds[]): boolean {
  const isPlaced = queue.startedAtMs < (recentBounds[0]?.atMs ?? 0);
  const hasReached = ({ isComplete, ends }: LogBounds) => isComplete && queue.hasFinished(ends);
  return isPlaced && queue.isSaved && recentBounds.some(hasReached);
}
