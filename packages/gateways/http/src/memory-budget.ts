// Bounds the memory that all requests hold together, and shares it between their callers.

import { FairPool, PoolError } from "@varve/gateway";
import { type Allowance, type Clock, sleep } from "@varve/runtime";
import type { FastifyInstance } from "fastify";

/** One request's part of the HTTP memory budget, given back when it is disposed. */
export interface Reservation extends Disposable {
  /**
   * Reserves more bytes for the request.
   * @throws {PoolError} if its user's or address's share is used up.
   */
  grow(bytes: number): void;
  /**
   * Waits until an upload of this size fits beside the other uploads, within the limits of `uploadWait`. It reserves
   * nothing, so `grow` may still throw.
   */
  waitToUpload(bytes: number): Promise<void>;
}

/**
 * The fraction of the memory budget that large requests leave to small ones, so that uploads cannot block logins
 * and changes.
 */
const smallShare = 0.1;
const smallRequestBytes = 65_536;

/**
 * A large upload waits for at most `msMax`, and only for uploads that began less than `claimMs` ago, so that slow
 * senders delay no others for long. Each waiting request keeps a socket's buffer, so only `requestsMax` wait.
 */
const uploadWait = { msMax: 30_000, claimMs: 5_000, pollMs: 20, requestsMax: 64 };

/** An upload in progress. */
interface Claim {
  readonly untilMs: number;
  /** The bytes of its body that have not arrived yet. */
  missingBytes(): number;
}

export class MemoryBudget {
  readonly #bytes: Allowance;
  readonly #clock: Clock;
  readonly #pool: FairPool;
  readonly #claims = new Set<Claim>();
  #waitingCount = 0;

  constructor(bytes: Allowance, clock: Clock) {
    this.#bytes = bytes;
    this.#clock = clock;
    this.#pool = new FairPool("bytes of memory for HTTP requests", bytes);
  }

  get heldBytes(): number {
    return this.#pool.total;
  }

  reserve(holder: string): Reservation {
    let held = 0;
    let claim: Claim | undefined;
    return {
      grow: (bytes) => {
        const share = held + bytes > smallRequestBytes ? 1 - smallShare : 1;
        try {
          this.#pool.take(holder, bytes, share);
        } catch (error) {
          throw error instanceof PoolError ? new PoolError(error.message, `Nothing was changed. ${error.help}`) : error;
        }
        held += bytes;
      },
      waitToUpload: async (bytes) => {
        if (bytes <= smallRequestBytes) return;
        const clock = this.#clock;
        // Chunks and parsed records cost a little more than the body.
        const neededBytes = 1.1 * bytes;
        const mayWaitMs = this.#waitingCount < uploadWait.requestsMax ? uploadWait.msMax : 0;
        const endMs = clock.monotonicMs() + mayWaitMs;
        this.#waitingCount += 1;
        while (clock.monotonicMs() < endMs && this.#mustWait(neededBytes)) await sleep(clock, uploadWait.pollMs);
        this.#waitingCount -= 1;
        claim = {
          untilMs: clock.monotonicMs() + uploadWait.claimMs,
          missingBytes: () => Math.max(0, neededBytes - held),
        };
        this.#claims.add(claim);
      },
      [Symbol.dispose]: () => {
        this.#pool.release(holder, held);
        held = 0;
        if (claim !== undefined) this.#claims.delete(claim);
      },
    };
  }

  #mustWait(bytes: number): boolean {
    let promisedBytes = this.#pool.total + bytes;
    for (const claim of this.#claims) {
      if (claim.untilMs <= this.#clock.monotonicMs()) this.#claims.delete(claim);
      else promisedBytes += claim.missingBytes();
    }
    return this.#claims.size > 0 && promisedBytes > (1 - smallShare) * this.#bytes.max;
  }
}

/**
 * Counts a large response to a GET until the client has read it. Other responses report changes, so
 * they are never dropped.
 */
export function holdResponses(app: FastifyInstance, memory: MemoryBudget): void {
  app.addHook("onSend", (request, _reply, payload, done) => {
    if (
      typeof payload !== "string" ||
      payload.length <= smallRequestBytes ||
      request.method !== "GET" ||
      !request.caller
    )
      return done();
    const { signal } = request.caller;
    const reservation = memory.reserve(request.holder);
    if (!signal.aborted) reservation.grow(payload.length);
    signal.addEventListener("abort", () => reservation[Symbol.dispose]());
    done();
  });
}
