// Bounds the memory that all requests hold together, and shares it between their callers.

import { FairPool, PoolError } from "@varve/gateway";
import type { Allowance } from "@varve/runtime";
import type { FastifyInstance } from "fastify";

/** One request's part of the HTTP memory budget, given back when it is disposed. */
export interface Reservation extends Disposable {
  /**
   * Reserves more bytes for the request.
   * @throws {PoolError} if its user's or address's share is used up.
   */
  grow(bytes: number): void;
}

/**
 * The fraction of the memory budget that large requests leave to small ones, so that uploads cannot block logins
 * and changes.
 */
const smallShare = 0.1;
const smallRequestBytes = 65_536;

export class MemoryBudget {
  readonly #pool: FairPool;

  constructor(bytes: Allowance) {
    this.#pool = new FairPool("bytes of memory for HTTP requests", bytes);
  }

  get heldBytes(): number {
    return this.#pool.total;
  }

  reserve(holder: string): Reservation {
    let held = 0;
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
      [Symbol.dispose]: () => {
        this.#pool.release(holder, held);
        held = 0;
      },
    };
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
