// Keeps one peer's copy of this node's interest current, with one call in flight.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** What the receiver's memory budget rejects for the owner `gateways`. */
export const peerPressures = { none: 0, rejectsGrowth: 1, rejectsEssential: 2 } as const;

/**
 * Sent as JSON. The first byte of the response is 1 if the update was applied. The second is one of
 * `peerPressures`; releases up to 0.4.0 omit it.
 */
export interface InterestUpdate {
  readonly sender: string;
  /** One more than that of the previous update, unless `isFirst`. */
  readonly sequence: number;
  /** Replaces everything that this node has sent. */
  readonly isFirst: boolean;
  /** Further changes follow at once. */
  readonly hasMore?: boolean;
  /** The new count of each key; 0 removes it. */
  readonly counts: readonly (readonly [key: string, count: number])[];
}

type Send = (request: Uint8Array, signal: AbortSignal) => Promise<Uint8Array | undefined>;

export const updateTimeoutMs = 1_000;
/** Of the keys in one update. JSON takes up to six bytes for a character. */
const updateLengthMax = 262_144;
const entryLength = 8;
const changedSlack = 100_000;

/** Sequence numbers start at the time, so that an updater's are higher than those of the one that it replaces. */
const sequencesPerMs = 1_000;

export class InterestUpdater {
  /** False while the peer does not serve the protocol. */
  isServed = true;
  /** One of `peerPressures`, from the peer's response to the last update. */
  pressure: number = peerPressures.none;
  readonly #clock: Clock;
  readonly #sender: string;
  readonly #counts: ReadonlyMap<string, number>;
  readonly #send: Send;
  /** Undefined if the peer needs everything. */
  #changed: Set<string> | undefined;
  #sequence: number;
  #isFailing = false;
  #isClosed = false;
  #running: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  /** @param counts this node's, which change over time. */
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

  /** Waits for the changes so far, but not for a peer that did not respond the last time. */
  flush(): Promise<void> | undefined {
    if (this.#isFailing) return undefined;
    return this.#changed?.size === 0 ? (this.#next ?? this.#running) : this.probe();
  }

  /** Sends an update that starts after this call, even an empty one. Concurrent callers share it. */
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
    const deadline = new AbortController();
    const timer = this.#clock.setTimer(updateTimeoutMs, () =>
      deadline.abort(new ClusterError("REQUEST_TIMED_OUT", "the peer did not respond")),
    );
    try {
      if (!(await this.#sendChanges(deadline.signal))) {
        this.#changed = undefined;
        if (this.isServed) await this.#sendChanges(deadline.signal);
      }
      this.#isFailing = false;
    } catch {
      this.#isFailing = true;
    } finally {
      timer.cancel();
    }
  }

  /** @returns whether the peer applied them. */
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

  /** If the call fails, the peer lacks this sequence number or has the update, so the next one shows which. */
  #call(update: InterestUpdate, signal: AbortSignal): Promise<Uint8Array | undefined> {
    if (this.#isClosed) throw new ClusterError("BROKER_NOT_AVAILABLE", "the peer is fenced, or this node is stopping");
    return this.#send(new TextEncoder().encode(JSON.stringify(update)), signal);
  }
}
