// Paces the catch-up reads that a leader sends to throttled replicas. One instance serves all of a
// broker's replication streams, and has no timer while nothing is throttled.

import { getOrInsert, type NodeId } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

/**
 * The throttle rates for copying a partition to a new replica, in bytes per second; `Infinity` for no limit. All
 * copies with the same rate share it.
 */
export interface CopyRates {
  /** The rate for everything that this leader sends. */
  readonly outgoing: number;
  /** The rate for what this leader sends to one follower. */
  readonly incoming: number;
}

/** The copying of one partition to one follower that is catching up, as the replication throttle sees it. */
export interface Copy {
  readonly follower: NodeId;
  /** The copy's throttle rates; undefined while it is not throttled. */
  readonly rates: CopyRates | undefined;
  /** The bytes that producers have added to the partition since the follower began to copy it. */
  readonly appendedBytes: number;
  /** Called when the replication throttle lets this partition be read again, after `admit` has returned 0. */
  resume(): void;
}

/**
 * The partitions that are being copied to one follower and fall further behind, because producers write faster
 * than the replication throttle allows.
 */
export interface OutpacedCopies {
  readonly follower: NodeId;
  readonly partitions: number;
  readonly copiedBytesPerSecond: number;
  readonly writtenBytesPerSecond: number;
}

/** The time whose worth of bytes one throttled replication read may take. An unused rate saves up no more than that. */
const sliceMs = 100;
/** How soon a throttled partition that waits to be copied notices that its rate has changed. */
export const recheckMs = 500;
/** The time over which a throttled copy's progress is compared with what producers write. */
export const progressWindowMs = 30_000;

/** Enforces a rate, by tracking the time at which the bytes charged so far are paid off. */
class Pace {
  readonly rate: number;
  dueMs: number;

  constructor(rate: number, nowMs: number) {
    this.rate = rate;
    this.dueMs = nowMs;
  }

  /** Counts bytes against the rate. A negative number is a refund. */
  charge(bytes: number, nowMs: number): void {
    this.dueMs = Math.max(this.dueMs, nowMs - sliceMs) + (bytes * 1000) / this.rate;
  }
}

/** The throttled partitions that are being copied to one follower at the same rates. They are served round-robin. */
interface Lane {
  readonly follower: NodeId;
  readonly paces: readonly [outgoing: Pace, incoming: Pace];
  readonly waiting: Set<Entry>;
  copies: number;
  /**
   * The bytes that were copied to the follower, and written by producers, since `startMs`. `heldMs` is the
   * approximate time in that period for which a partition waited for the throttle.
   */
  window: { readonly startMs: number; copiedBytes: number; writtenBytes: number; heldMs: number };
  outpaced: OutpacedCopies | undefined;
}

interface Entry {
  readonly copy: Copy;
  readonly lane: Lane;
  /** The bytes charged in advance for the read in progress; 0 without one. */
  grantBytes: number;
  /**
   * The part of `copy.appendedBytes` that has already been counted in comparing the copy's progress with what
   * producers write.
   */
  countedBytes: number;
}

export interface CopyThrottleOptions {
  readonly clock: Clock;
  readonly readBytesMax: number;
  readonly onCopied: (bytes: number) => void;
  /**
   * Called when throttled partitions start to fall further behind, because producers write faster than they are
   * copied.
   */
  readonly onOutpaced: (copies: OutpacedCopies) => void;
}

export class CopyThrottle {
  readonly #options: CopyThrottleOptions;
  readonly #entries = new Map<Copy, Entry>();
  /** The groups of copies that share a follower and rates, in round-robin order. */
  readonly #lanes = new Map<string, Lane>();
  readonly #outgoing = new Map<number, Pace>();
  #grantTimer: Timer | undefined;
  #recheckTimer: Timer | undefined;

  constructor(options: CopyThrottleOptions) {
    this.#options = options;
  }

  get copies(): number {
    return this.#entries.size;
  }

  get outpaced(): readonly OutpacedCopies[] {
    return [...this.#lanes.values()].flatMap(({ copies, outpaced }) => (copies > 0 && outpaced ? [outpaced] : []));
  }

  /**
   * Asks the replication throttle how many bytes a partition may read for its follower now. After the read, the
   * caller reports its size to `settle`. With 0, the caller waits for `copy.resume`, which may be called before
   * this returns.
   */
  admit(copy: Copy): number {
    const granted = this.#entries.get(copy)?.grantBytes ?? 0;
    if (granted > 0) return granted;
    const entry = this.#entryOf(copy);
    if (entry === undefined) return Number.POSITIVE_INFINITY;
    entry.lane.waiting.add(entry);
    this.#grant();
    return 0;
  }

  /** Charges the bytes that a read allowed by `admit` has returned, which is at least one batch, to the throttle. */
  settle(copy: Copy, bytes: number): void {
    const entry = this.#entries.get(copy);
    if (entry === undefined || entry.grantBytes === 0) return;
    const nowMs = this.#options.clock.monotonicMs();
    for (const pace of entry.lane.paces) pace.charge(bytes - entry.grantBytes, nowMs);
    entry.grantBytes = 0;
    entry.lane.window.copiedBytes += bytes;
    this.#options.onCopied(bytes);
  }

  forget(copy: Copy): void {
    const entry = this.#entries.get(copy);
    if (entry === undefined) return;
    this.settle(copy, 0);
    this.#entries.delete(copy);
    entry.lane.waiting.delete(entry);
    entry.lane.copies -= 1;
  }

  close(): void {
    this.#grantTimer?.cancel();
    this.#recheckTimer?.cancel();
  }

  /**
   * Files a partition's copy with the other copies that have its follower and current rates, and returns its
   * throttle state; undefined if it is not throttled.
   */
  #entryOf(copy: Copy): Entry | undefined {
    const { rates } = copy;
    const lane = rates && this.#laneOf(copy.follower, rates);
    const known = this.#entries.get(copy);
    if (known?.lane === lane) return known;
    this.forget(copy);
    if (lane === undefined) return undefined;
    const entry: Entry = { copy, lane, grantBytes: 0, countedBytes: copy.appendedBytes };
    this.#entries.set(copy, entry);
    lane.copies += 1;
    return entry;
  }

  #laneOf(follower: NodeId, { outgoing, incoming }: CopyRates): Lane {
    const key = `${follower} ${outgoing} ${incoming}`;
    const { clock } = this.#options;
    const known = this.#lanes.get(key);
    if (known !== undefined) return known;
    const nowMs = clock.monotonicMs();
    const shared = getOrInsert(this.#outgoing, outgoing, () => new Pace(outgoing, nowMs));
    const lane: Lane = {
      follower,
      paces: [shared, new Pace(incoming, nowMs)],
      waiting: new Set(),
      copies: 0,
      window: { startMs: nowMs, copiedBytes: 0, writtenBytes: 0, heldMs: 0 },
      outpaced: undefined,
    };
    this.#lanes.set(key, lane);
    this.#recheckTimer ??= clock.setTimer(recheckMs, () => this.#recheck());
    return lane;
  }

  /** Resumes the throttled partitions whose rates allow another read now, and sets a timer for the next one. */
  #grant(): void {
    const { clock, readBytesMax } = this.#options;
    const nowMs = clock.monotonicMs();
    let nextMs = Number.POSITIVE_INFINITY;
    // A lane that is served moves to the end, where this loop visits it again.
    for (const [key, lane] of this.#lanes) {
      const [entry] = lane.waiting;
      if (entry === undefined) continue;
      const [outgoing, incoming] = lane.paces;
      const dueMs = Math.max(outgoing.dueMs, incoming.dueMs);
      if (dueMs > nowMs) {
        nextMs = Math.min(nextMs, dueMs);
        continue;
      }
      lane.waiting.delete(entry);
      entry.grantBytes = Math.min(readBytesMax, Math.ceil((Math.min(outgoing.rate, incoming.rate) * sliceMs) / 1000));
      for (const pace of lane.paces) pace.charge(entry.grantBytes, nowMs);
      this.#lanes.delete(key);
      this.#lanes.set(key, lane);
      entry.copy.resume();
    }
    this.#grantTimer?.cancel();
    // A longer wait is resumed by the recheck.
    if (nextMs - nowMs <= recheckMs) this.#grantTimer = clock.setTimer(Math.ceil(nextMs - nowMs), () => this.#grant());
  }

  #recheck(): void {
    const { clock } = this.#options;
    for (const entry of [...this.#entries.values()]) {
      const { copy, lane } = entry;
      lane.window.writtenBytes += copy.appendedBytes - entry.countedBytes;
      entry.countedBytes = copy.appendedBytes;
      if (entry.grantBytes > 0) continue;
      const wasWaiting = lane.waiting.has(entry);
      if (this.#entryOf(copy) !== entry && wasWaiting) copy.resume();
    }
    const nowMs = clock.monotonicMs();
    for (const [key, lane] of this.#lanes) {
      if (lane.waiting.size > 0) lane.window.heldMs += recheckMs;
      // An empty lane keeps its debt, or a stream that reconnects would exceed the rate.
      if (lane.copies === 0 && lane.paces.every(({ dueMs }) => dueMs <= nowMs)) this.#lanes.delete(key);
      else if (nowMs - lane.window.startMs >= progressWindowMs) this.#closeWindow(lane, nowMs);
    }
    const used = new Set([...this.#lanes.values()].map(({ paces }) => paces[0]));
    for (const [rate, pace] of this.#outgoing) if (!used.has(pace)) this.#outgoing.delete(rate);
    this.#recheckTimer = this.#lanes.size === 0 ? undefined : clock.setTimer(recheckMs, () => this.#recheck());
    this.#grant();
  }

  #closeWindow(lane: Lane, nowMs: number): void {
    const { startMs, copiedBytes, writtenBytes, heldMs } = lane.window;
    const perSecond = (bytes: number) => Math.round((bytes * 1000) / (nowMs - startMs));
    const wasOutpaced = lane.outpaced !== undefined;
    lane.window = { startMs: nowMs, copiedBytes: 0, writtenBytes: 0, heldMs: 0 };
    // Copies that seldom wait are slow for another reason, such as a stalled follower.
    lane.outpaced =
      writtenBytes > copiedBytes && heldMs > progressWindowMs / 2 && lane.copies > 0
        ? {
            follower: lane.follower,
            partitions: lane.copies,
            copiedBytesPerSecond: perSecond(copiedBytes),
            writtenBytesPerSecond: perSecond(writtenBytes),
          }
        : undefined;
    if (lane.outpaced !== undefined && !wasOutpaced) this.#options.onOutpaced(lane.outpaced);
  }
}
