// Bounds the memory that all requests hold together.

import type { FastifyInstance } from "fastify";
import { HttpError } from "./problem.ts";

/** One request's part of the budget, given back when it is disposed. */
export interface Reservation extends Disposable {
  /** @throws {HttpError} 429 if the budget is used up. */
  grow(bytes: number): void;
}

/** Large requests leave this part of the budget to small ones, so that uploads cannot block logins and changes. */
const smallShare = 0.1;
const smallRequestBytes = 65_536;

export class MemoryBudget {
  heldBytes = 0;
  readonly #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  reserve(): Reservation {
    let held = 0;
    return {
      grow: (bytes) => {
        const bytesMax = held + bytes > smallRequestBytes ? this.#bytesMax * (1 - smallShare) : this.#bytesMax;
        if (this.heldBytes + bytes > bytesMax) {
          const advice = "Nothing was changed. Retry shortly, with fewer or smaller requests at a time.";
          throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", "this node's memory for HTTP requests is in use", { advice });
        }
        this.heldBytes += bytes;
        held += bytes;
      },
      [Symbol.dispose]: () => {
        this.heldBytes -= held;
        held = 0;
      },
    };
  }
}

/** Counts a large response to a GET until the client has read it. Other responses report changes, so they are never dropped. */
export function holdResponses(app: FastifyInstance, memory: MemoryBudget): void {
  app.addHook("onSend", (request, _reply, payload, done) => {
    if (typeof payload !== "string" || payload.length <= smallRequestBytes || request.method !== "GET" || !request.caller) return done();
    const { signal } = request.caller;
    const reservation = memory.reserve();
    if (!signal.aborted) reservation.grow(payload.length);
    signal.addEventListener("abort", () => reservation[Symbol.dispose]());
    done();
  });
}
