// Sends single requests to the object store, with a deadline and metrics, and none while the store asks for a pause.

import { type Clock, type Counter, ObjectStoreError, type Ports, type Timer } from "@varve/runtime";

export type Operation = "put" | "get" | "list" | "delete";

/** The requests of one process to one store. Its clients share an instance, so that a pause holds for all. */
export class StoreRequests {
  readonly bytes: Counter<"operation">;
  readonly #url: string;
  readonly #clock: Clock;
  readonly #requests: Counter<"operation" | "outcome">;
  /** The latest-ending pause that the store has asked for: its length, and its end in monotonic time. */
  #pause = { lengthMs: 0, untilMs: Number.NEGATIVE_INFINITY };

  constructor({ clock, metrics }: Pick<Ports, "clock" | "metrics">, url: string) {
    this.#url = url;
    this.#clock = clock;
    this.#requests = metrics.counter({
      name: "varve_object_store_requests_total",
      help: "Requests to the object store, including retries.",
      labels: ["operation", "outcome"],
    });
    this.bytes = metrics.counter({
      name: "varve_object_store_bytes_total",
      help: "Bytes put into and read from the object store.",
      labels: ["operation"],
    });
  }

  /** What remains of the pause that the store has asked for, or 0. */
  get pauseLeftMs(): number {
    return Math.max(0, this.#pause.untilMs - this.#clock.monotonicMs());
  }

  /** @throws {ObjectStoreError} during a pause, as if the store had throttled a request for the key. */
  throwIfPaused(key: string): void {
    if (this.pauseLeftMs === 0) return;
    // The response that asked for the pause is not quoted, since its key may be that of another topic.
    const options = { throttleMs: this.#pause.lengthMs };
    throw new ObjectStoreError("unavailable", key, `no request was sent to ${this.#url}`, options);
  }

  /**
   * Makes one attempt at a request.
   * @param call may restart its deadline with `extend`.
   * @throws {ObjectStoreError} at once during a pause. Other errors of `call` pass through.
   */
  async send<Value>(
    operation: Operation,
    key: string,
    deadlineMs: number,
    signal: AbortSignal,
    call: (deadline: AbortSignal, extend: () => void) => Promise<Value>,
  ): Promise<Value> {
    signal.throwIfAborted();
    this.throwIfPaused(key);
    const deadline = new AbortController();
    const abort = () => deadline.abort(signal.reason);
    const expire = () => {
      const problem = `${this.#url} did not respond in ${deadlineMs} ms`;
      deadline.abort(new ObjectStoreError("unavailable", key, problem, { isTransient: true }));
    };
    let timer: Timer | undefined = this.#clock.setTimer(deadlineMs, expire);
    const extend = () => {
      timer?.cancel();
      timer &&= this.#clock.setTimer(deadlineMs, expire);
    };
    signal.addEventListener("abort", abort, { once: true });
    try {
      const value = await call(deadline.signal, extend);
      this.#requests.add(1, { operation, outcome: "ok" });
      return value;
    } catch (error) {
      if (error instanceof ObjectStoreError) {
        this.#requests.add(1, { operation, outcome: error.kind });
        const lengthMs = error.throttleMs ?? 0;
        if (lengthMs > this.pauseLeftMs) this.#pause = { lengthMs, untilMs: this.#clock.monotonicMs() + lengthMs };
      }
      throw error;
    } finally {
      timer.cancel();
      timer = undefined;
      signal.removeEventListener("abort", abort);
    }
  }
}
