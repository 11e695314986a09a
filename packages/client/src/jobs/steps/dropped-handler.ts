// What is left of a handler after its delivery has ended.

import { jobStepsMax } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** A guess at a handler's closures, which cannot be measured. */
const handlerBytes = 128 * 1_024;

/** Which calls an unwinding rejects: only steps, or also sleeps and waits. */
export type Reach = "steps" | "all";

export interface PendingCall {
  /** Undefined if the call came after the handler was stopped. */
  readonly key: string | undefined;
  readonly isStep: boolean;
  readonly reject: (error: Error) => void;
}

/**
 * A handler is *dropped* if its delivery has ended while some of its calls are pending. To *unwind* it is to reject
 * those calls and its later ones, so that its `finally` blocks run. Nothing that it then does reaches the job.
 */
export class DroppedHandler {
  /** Its job's id, or else offset. */
  readonly job: string | number;
  readonly bytes: number;
  calls: PendingCall[] = [];
  /** Undefined until it is unwound. */
  reach: Reach | undefined;
  #rejections = 0;

  /** @param bytes the size of the records that the handler keeps in memory. */
  constructor(job: string | number, bytes: number) {
    this.job = job;
    this.bytes = handlerBytes + bytes;
  }

  unwind(clock: Clock, reach: Reach): void {
    this.reach = this.reach === "all" ? "all" : reach;
    const rejected = this.calls.filter(({ isStep }) => isStep || this.reach === "all");
    this.calls = this.calls.filter(({ isStep }) => !isStep && this.reach !== "all");
    // A loop that catches each error and calls again must end.
    if (this.#rejections >= jobStepsMax) return;
    this.#rejections += rejected.length;
    // The job's ack goes first, so that no `catch` can send another.
    clock.defer(() => {
      const error = new Error("this run of the handler is over, and its job goes on in a later one");
      for (const { reject } of rejected) reject(Object.assign(error, { name: "AbortError" }));
    });
  }
}
