// Keeps one peer's copy of this node's subscription counts current, with one call in flight.

import { ClusterError } from "@varve/model";
import { type Clock, withTimeout } from "@varve/runtime";

/** The levels of memory pressure that a peer reports: which gateway allocations its memory budget rejects. */
export const peerPressures = { none: 0, rejectsNew: 1, rejectsGrowth: 2 } as const;

/**
 * A message, sent as JSON, that tells a peer about changes in this node's subscriptions. The first byte of the
 * response is 1 if the update was applied. The second is one of `peerPressures`.
 */
export interface InterestUpdate {
  readonly sender: string;
  /** The update's sequence number: one more than that of the previous update, unless `isFirst`. */
  readonly sequence: number;
  /** Whether this update starts a full list of this node's subscriptions, which replaces all earlier updates. */
  readonly isFirst: boolean;
  /** Whether a further update follows at once. */
  readonly hasMore?: boolean;
  /** The new number of subscriptions for each changed key; 0 removes the key. */
  readonly counts: readonly (readonly [key: string, count: number])[];
}

type Send = (request: Uint8Array, signal: AbortSignal) => Promise<Uint8Array | undefined>;

export const updateTimeoutMs = 1_000;
/** The total length of the keys at which one update is full. JSON takes up to six bytes for a character. */
const updateLengthMax = 262_144;
const entryLength = 8;
const changedSlack = 100_000;

/**
 * The factor by which the current time in milliseconds is multiplied to get the first sequence number of the
 * updates to a peer. It makes a new updater's numbers exceed those of the updater that it replaces.
 */
const sequencesPerMs = 1_000;

export class InterestUpdater {
  /** Whether the peer runs this protocol's gateway, as far as this node knows. */
  isServed = true;
  /**
   * The peer's memory pressure, as reported in its response to the last subscription update. One of
   * `peerPressures`.
   */
  pressure: number = peerPressures.none;
  readonly #clock: Clock;
  readonly #sender: string;
  readonly #counts: ReadonlyMap<string, number>;
  readonly #send: Send;
  /** The keys whose counts the peer has yet to be told. Undefined if the peer needs all keys. */
  #changed: Set<string> | undefined;
  #sequence: number;
  #isFailing = false;
  #isClosed = false;
  #running: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  /**
   * Creates the updater for one peer.
   * @param counts this node's subscription counts by key, which change over time.
   */
  constructor(clock: Clock, sender: string, counts: ReadonlyMap<string, number>, send: Send) {
    this.#clock = clock;
    this.#sender = sender;
    this.#counts = counts;
    this.#send = send;
    this.#sequence = Math.floor(clock.monotonicMs()) * sequencesPerMs;
  }

  changed(key: string): void {
    // Keeps the set bounded while the peer does not respond.
    if ((this.#changed?.add(key).size ?? 0) > this.#counts.size + changedSlack) this.#changed = undefined;
    if (!this.#isFailing && this.isServed) void this.probe();
  }

  /**
   * Resolves once the peer has been sent this node's subscription changes so far. Returns undefined, without
   * waiting, if the peer did not respond the last time.
   */
  flush(): Promise<void> | undefined {
    if (this.#isFailing) return undefined;
    return this.#changed?.size === 0 ? (this.#next ?? this.#running) : this.probe();
  }

  /**
   * Sends the peer a subscription update that starts after this call, even if nothing has changed. Concurrent
   * callers share one update.
   */
  probe(): Promise<void> {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      this.#running = this.#update();
      return this.#running;
    });
    return this.#next;
  }

  close(): void {
    this.#isClosed = true;
  }

  async #update(): Promise<void> {
    try {
      await withTimeout(this.#clock, updateTimeoutMs, "the peer did not respond", undefined, async (signal) => {
        if (await this.#sendChanges(signal)) return;
        this.#changed = undefined;
        if (this.isServed) await this.#sendChanges(signal);
      });
      this.#isFailing = false;
    } catch {
      this.#isFailing = true;
    }
  }

  /**
   * Sends the pending changes.
   * @returns whether the peer applied them.
   */
  async #sendChanges(signal: AbortSignal): Promise<boolean> {
    // A peer without the protocol is only asked whether that has changed, by an update that none accepts.
    if (!this.isServed) {
      this.isServed = (await this.#call({ sender: "", sequence: 0, isFirst: false, counts: [] }, signal)) !== undefined;
      return false;
    }
    let isFirst = this.#changed === undefined;
    const changed = this.#changed ?? new Set(this.#counts.keys());
    this.#changed = changed;
    let keysLeft = changed.size;
    let hasMore: boolean;
    do {
      const counts = this.#take(changed);
      keysLeft -= counts.length;
      this.#sequence += 1;
      hasMore = keysLeft > 0 && changed.size > 0;
      const update = { sender: this.#sender, sequence: this.#sequence, isFirst, hasMore, counts };
      const response = await this.#call(update, signal);
      this.isServed = response !== undefined;
      this.pressure = response?.[1] ?? peerPressures.none;
      if (response?.[0] !== 1) return false;
      isFirst = false;
    } while (hasMore);
    return true;
  }

  #take(changed: Set<string>): InterestUpdate["counts"] {
    const counts: [string, number][] = [];
    let length = 0;
    for (const key of changed) {
      if (length >= updateLengthMax) break;
      changed.delete(key);
      counts.push([key, this.#counts.get(key) ?? 0]);
      length += key.length + entryLength;
    }
    return counts;
  }

  /** Sends one update. If the call fails, the peer may or may not have it, and the next sequence number shows which. */
  #call(update: InterestUpdate, signal: AbortSignal): Promise<Uint8Array | undefined> {
    if (this.#isClosed) throw new ClusterError("BROKER_NOT_AVAILABLE", "the peer is fenced, or this node is stopping");
    return this.#send(new TextEncoder().encode(JSON.stringify(update)), signal);
  }
}
