// Grants pool memory to large incomplete frames in order of arrival, and takes it back from stalled senders.

import type { Clock, MemoryPool, MemoryShare, Timer } from "@varve/runtime";
import type { CloseReason } from "./contract.ts";
import {
  contendedStallMsMax,
  contendedUploadMsMax,
  framePoolShareMax,
  memoryWaitMsMax,
  stallMsMax,
  transferBytesPerMsMin,
} from "./limits.ts";

export interface FrameOwner {
  /** How long the peer has sent nothing although it could. */
  silentMs(nowMs: number): number;
  /** Called when a `reserve` that returned false has been granted. */
  memoryGranted(): void;
  /** Closes the connection, which must then call `release`. */
  fail(reason: CloseReason): void;
}

interface Reservation {
  readonly share: MemoryShare;
  wantedBytes: number;
  sinceMs: number;
}

/**
 * How often connections that wait for memory retry. They poll, because another transport may be the one that frees
 * it.
 */
const retryMs = 5;

/**
 * The time limit for a frame of this size to arrive. Without it, a byte now and then would keep the memory for
 * good, and shrink the shares of other clients.
 */
const uploadMsMax = (bytes: number): number => stallMsMax + bytes / transferBytesPerMsMin;

export class FrameMemory {
  readonly #clock: Clock;
  readonly #pool: MemoryPool;
  readonly #reservations = new Map<FrameOwner, Reservation>();
  /** The connections that wait for memory, in order of arrival. */
  readonly #waiting = new Map<FrameOwner, Reservation>();
  readonly #stopWatching: () => void;
  #heldBytes = 0;
  #wasShort = false;
  #timer: Timer | undefined;

  constructor(clock: Clock, pool: MemoryPool) {
    this.#clock = clock;
    this.#pool = pool;
    this.#stopWatching = pool.onShortage(() => {
      this.#wasShort = true;
    });
  }

  /** Raises the owner's reservation to `bytes`. @returns false if it must wait. */
  reserve(owner: FrameOwner, bytes: number): boolean {
    const reservation = this.#reservations.get(owner) ?? {
      share: this.#pool.join(),
      wantedBytes: bytes,
      sinceMs: this.#clock.monotonicMs(),
    };
    this.#reservations.set(owner, reservation);
    reservation.wantedBytes = bytes;
    // A frame that already holds memory goes first, since only its completion frees that.
    const isNext = this.#waiting.size === 0 || reservation.share.heldBytes > 0;
    if (isNext && this.#grant(reservation)) return true;
    reservation.sinceMs = this.#clock.monotonicMs();
    this.#waiting.set(owner, reservation);
    this.#scheduleRetry();
    return false;
  }

  release(owner: FrameOwner): void {
    const share = this.#reservations.get(owner)?.share;
    if (share === undefined) return;
    this.#reservations.delete(owner);
    this.#waiting.delete(owner);
    this.#heldBytes -= share.heldBytes;
    share.give(share.heldBytes);
    share.rest();
  }

  checkDeadlines(nowMs: number): void {
    const isContended = this.#wasShort || this.#waiting.size > 0;
    this.#wasShort = false;
    for (const [owner, { share, sinceMs }] of this.#reservations) {
      if (this.#waiting.has(owner)) {
        const waitMsMax = share.heldBytes > 0 ? contendedStallMsMax : memoryWaitMsMax;
        if (nowMs - sinceMs > waitMsMax)
          owner.fail({ kind: "overloaded", message: "the node has no memory for a frame of this size" });
      } else if (owner.silentMs(nowMs) > (isContended ? contendedStallMsMax : stallMsMax))
        owner.fail({ kind: "overloaded", message: "the rest of a large frame did not arrive" });
      else if (nowMs - sinceMs > (isContended ? contendedUploadMsMax : uploadMsMax(share.heldBytes)))
        owner.fail({ kind: "overloaded", message: "a large frame arrived too slowly" });
    }
  }

  close(): void {
    this.#stopWatching();
    this.#timer?.cancel();
  }

  #grant(reservation: Reservation): boolean {
    const { share, wantedBytes } = reservation;
    const bytes = wantedBytes - share.heldBytes;
    const isAlone = this.#heldBytes === share.heldBytes;
    if (!isAlone && this.#heldBytes + bytes > framePoolShareMax * this.#pool.limits.poolBytesMax) return false;
    if (!share.take(bytes)) return false;
    this.#heldBytes += bytes;
    return true;
  }

  #scheduleRetry(): void {
    this.#timer ??= this.#clock.setTimer(retryMs, () => {
      this.#timer = undefined;
      let isBlocked = false;
      for (const [owner, reservation] of this.#waiting) {
        if (isBlocked && reservation.share.heldBytes === 0) continue;
        if (this.#grant(reservation)) {
          reservation.sinceMs = this.#clock.monotonicMs();
          this.#waiting.delete(owner);
          owner.memoryGranted();
        } else isBlocked = true;
      }
      if (this.#waiting.size > 0) this.#scheduleRetry();
    });
  }
}
