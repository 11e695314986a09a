// Finishes the work of a connection's frames (steps) in their order, so that a receipt covers every earlier frame.

import type { Connection } from "@varve/listener";
import { stompStepBytesMax } from "./limits.ts";

export interface StepOwner {
  receipt(id: string): void;
  /** Reports that a frame's work has failed. No later frame is reported. */
  fail(error: unknown, receipt: string | undefined): void;
  /** Reports that the work of all frames has ended. */
  idle(): void;
}

/** The callback that reports the end of one STOMP frame's work, with its error if it failed. Call it once. */
export type Finish = (error?: unknown) => void;

interface Step {
  readonly receipt: string | undefined;
  /** The function that starts this frame's work once that of the earlier frames has ended. */
  start: (() => void) | undefined;
  isDone: boolean;
  error: unknown;
  next: Step | undefined;
}

const stepBytes = ({ receipt }: Step) => 128 + (receipt?.length ?? 0);

export class Steps {
  /** Whether a frame's work has failed, so that no further frame may be handled. */
  hasFailed = false;
  readonly #connection: Pick<Connection, "hold">;
  readonly #owner: StepOwner;
  #first: Step | undefined;
  #last: Step | undefined;
  #bytes = 0;
  #resume: (() => void) | undefined;

  constructor(connection: Pick<Connection, "hold">, owner: StepOwner) {
    this.#connection = connection;
    this.#owner = owner;
  }

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  /**
   * Registers a frame's work that may overlap with that of the frames around it.
   * @returns the function that ends it.
   */
  add(receipt: string | undefined): Finish {
    const step = this.#append(receipt);
    return (error) => this.#finish(step, error);
  }

  /** Runs a frame's work (`task`) after that of all earlier frames, and pauses the input until it has ended. */
  alone(receipt: string | undefined, task: () => Promise<void> | void): void {
    const release = this.#connection.hold();
    const step = this.#append(receipt);
    step.start = async () => {
      let error: unknown;
      try {
        await task();
      } catch (thrown) {
        error = thrown;
      }
      this.#finish(step, error);
      release();
    };
    if (step === this.#first) this.#advance();
  }

  #append(receipt: string | undefined): Step {
    const step: Step = { receipt, start: undefined, isDone: false, error: undefined, next: undefined };
    if (this.#last === undefined) this.#first = step;
    else this.#last.next = step;
    this.#last = step;
    this.#bytes += stepBytes(step);
    if (this.#bytes > stompStepBytesMax) this.#resume ??= this.#connection.hold();
    return step;
  }

  #finish(step: Step, error: unknown): void {
    step.isDone = true;
    step.error = error;
    this.hasFailed ||= error !== undefined;
    if (step === this.#first) this.#advance();
  }

  #advance(): void {
    for (let step = this.#first; step !== undefined; step = this.#first) {
      const { start, receipt } = step;
      step.start = undefined;
      if (!step.isDone) return start?.();
      // The step stays, so that no later one ends.
      if (step.error !== undefined) return this.#owner.fail(step.error, receipt);
      this.#first = step.next;
      if (step.next === undefined) this.#last = undefined;
      this.#bytes -= stepBytes(step);
      if (this.#bytes <= stompStepBytesMax / 2) {
        this.#resume?.();
        this.#resume = undefined;
      }
      if (receipt !== undefined) this.#owner.receipt(receipt);
    }
    this.#owner.idle();
  }
}
