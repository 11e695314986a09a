// Applies a connection's produce quota ahead of the publisher, so that it holds back retained copies too.

import {
  type BusCaller,
  type FairPool,
  holderOf,
  type OutgoingMessage,
  PoolError,
  quotaRecheckMs,
} from "@varve/gateway";
import type { Clock } from "@varve/runtime";
import type { RateQuota } from "@varve/security";

/** The bytes that are added for each message in memory, so that the number of tiny ones is bounded too. */
const messageOverheadBytes = 1_024;

const unlimited: RateQuota = { bytesPerSecond: Number.POSITIVE_INFINITY, charge() {}, delayMs: () => 0 };
const noQuotas = { produceQuota: unlimited, fetchQuota: unlimited };

export interface ThrottleHost {
  readonly clock: Clock;
  /**
   * The node's memory for messages that wait for a produce quota. Pausing connections would not bound it, since a
   * client can leave a message behind with each connection.
   */
  readonly throttledMemory: FairPool;
  readonly closed: AbortSignal;
}

export class Throttle {
  readonly #host: ThrottleHost;
  readonly #caller: BusCaller;
  readonly #quota: RateQuota;
  readonly #hold: () => () => void;
  /** The messages that wait for the produce quota. Undefined while there are none. */
  #waiting: (readonly [OutgoingMessage, admitted: () => void])[] | undefined;

  constructor(host: ThrottleHost, caller: BusCaller, hold: () => () => void) {
    this.#host = host;
    this.#caller = caller;
    this.#quota = caller.session.quotasOf(caller.clientId).produceQuota;
    this.#hold = hold;
  }

  /**
   * Charges a message to the produce quota, unless it has to wait.
   * @returns whether it was charged.
   */
  admit(message: OutgoingMessage): boolean {
    return this.#waiting === undefined && tryCharge(this.#quota, message);
  }

  /**
   * Pauses the connection until the produce quota allows the message, and then calls `admitted`.
   * @returns an error if too many messages wait on this node.
   */
  wait(message: OutgoingMessage, admitted: () => void): PoolError | undefined {
    try {
      this.#host.throttledMemory.take(holderOf(this.#caller.session.principal), memoryOf(message));
    } catch (error) {
      if (error instanceof PoolError) return error;
      throw error;
    }
    if (this.#waiting === undefined) this.#retryLater(this.#hold());
    this.#waiting ??= [];
    this.#waiting.push([message, admitted]);
    return undefined;
  }

  #retryLater(release: () => void): void {
    const { clock, closed, throttledMemory } = this.#host;
    clock.setTimer(Math.min(this.#quota.delayMs(), quotaRecheckMs), () => {
      const waiting = this.#waiting!;
      while (waiting.length > 0) {
        const [message, admitted] = waiting[0]!;
        if (!closed.aborted && !tryCharge(this.#quota, message)) return this.#retryLater(release);
        waiting.shift();
        throttledMemory.release(holderOf(this.#caller.session.principal), memoryOf(message));
        admitted();
      }
      this.#waiting = undefined;
      release();
    });
  }
}

/**
 * Charges a message's record, with its framing, to the quota.
 * @returns false while the quota is used up.
 */
export function tryCharge(quota: RateQuota, message: OutgoingMessage): boolean {
  if (quota.bytesPerSecond === Number.POSITIVE_INFINITY) return true;
  if (quota.delayMs() > 0) return false;
  const { subject = "", payload, replyTo = "", headers = [] } = message;
  let bytes = 8 + subject.length + payload.length + replyTo.length;
  for (const [name, value] of headers) bytes += 2 + name.length + (value?.length ?? 0);
  quota.charge(bytes);
  return true;
}

export function memoryOf({ subject = "", payload, replyTo = "", headers = [] }: OutgoingMessage): number {
  let bytes = messageOverheadBytes + subject.length + payload.length + replyTo.length;
  for (const [name, value] of headers) bytes += 64 + name.length + (value?.length ?? 0);
  return bytes;
}

/** Returns a caller without quotas, for messages that have been charged already or that no quota applies to. */
export function withoutQuotas(clientId: string, session: Omit<BusCaller["session"], "quotasOf">): BusCaller {
  return { protocol: "mqtt", clientId, session: new UnlimitedSession(session) };
}

class UnlimitedSession {
  readonly #session: Omit<BusCaller["session"], "quotasOf">;

  constructor(session: Omit<BusCaller["session"], "quotasOf">) {
    this.#session = session;
  }

  get principal() {
    return this.#session.principal;
  }

  get permissions() {
    return this.#session.permissions;
  }

  quotasOf() {
    return noQuotas;
  }
}
