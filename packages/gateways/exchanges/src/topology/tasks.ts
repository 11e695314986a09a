// Runs the model's asynchronous work: a caller's within a time limit, and the node's own until it succeeds.

import type { GatewayPorts } from "@varve/gateway";
import { ClusterError, type ErrorCode } from "@varve/model";
import { retryUntilAborted, ThrottledLogger, type Timer, untilAborted } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import { operationMsMax, retryMs } from "../limits.ts";

const limitCodes: readonly ErrorCode[] = ["POLICY_VIOLATION", "THROTTLING_QUOTA_EXCEEDED"];
const warningIntervalMs = 30_000;

/**
 * Converts an error to an `ExchangeError`.
 * @throws the error itself if it is a bug.
 */
export function exchangeErrorOf(error: unknown): ExchangeError {
  if (error instanceof ExchangeError) return error;
  if (!(error instanceof ClusterError)) throw error;
  return new ExchangeError(limitCodes.includes(error.code) ? "limit" : "unavailable", error.message);
}

export class Tasks {
  /** Aborts when the node shuts down. */
  readonly closing: AbortSignal;
  readonly #ports: GatewayPorts;
  /**
   * The controllers of the running tasks. One shutdown listener serves them all, since adding a listener costs
   * more the more a signal has.
   */
  readonly #running = new Set<AbortController>();
  readonly #timers = new Set<Timer>();
  readonly #restarts = new WeakMap<AbortSignal, () => number>();
  readonly #warnings: ThrottledLogger;

  constructor(ports: GatewayPorts, closing: AbortSignal) {
    this.#ports = ports;
    this.#warnings = new ThrottledLogger(ports, { intervalMs: warningIntervalMs });
    this.closing = closing;
    closing.addEventListener("abort", () => {
      for (const running of this.#running) running.abort(closing.reason);
      for (const timer of this.#timers) timer.cancel();
    });
  }

  /**
   * Runs work under a time limit, and aborts it at shutdown.
   * @param goal completes "could not" in an error.
   * @throws {ExchangeError}
   */
  async run<Result>(
    goal: string,
    work: (signal: AbortSignal) => Promise<Result>,
    limitMs: number = operationMsMax,
  ): Promise<Result> {
    if (this.closing.aborted) throw exchangeErrorOf(this.closing.reason);
    const running = new AbortController();
    const { clock } = this.#ports;
    const expire = () => {
      const restartMs = this.#restarts.get(running.signal)?.() ?? Number.NEGATIVE_INFINITY;
      const leftMs = restartMs + limitMs - clock.monotonicMs();
      if (leftMs > 0) {
        timer = clock.setTimer(Math.ceil(leftMs), expire);
        return;
      }
      const message = `could not ${goal} within ${limitMs / 1_000} s; is a majority of the nodes up?`;
      running.abort(new ExchangeError("unavailable", message));
    };
    let timer = clock.setTimer(limitMs, expire);
    this.#running.add(running);
    try {
      return await untilAborted(work(running.signal), running.signal);
    } catch (error) {
      throw exchangeErrorOf(error);
    } finally {
      timer.cancel();
      this.#running.delete(running);
    }
  }

  /**
   * Lets the time limit of the task with this `signal` restart, so that it counts from a later time.
   * @param restartMs returns that monotonic time. It is called whenever the limit would end.
   */
  restartLimit(signal: AbortSignal, restartMs: () => number): void {
    this.#restarts.set(signal, restartMs);
  }

  /** Sets a timer whose callback does not run after the shutdown. */
  after(delayMs: number, callback: () => void): Timer {
    const timer = this.#ports.clock.setTimer(delayMs, () => {
      this.#timers.delete(handle);
      callback();
    });
    const handle = {
      cancel: () => {
        timer.cancel();
        this.#timers.delete(handle);
      },
    };
    this.#timers.add(handle);
    if (this.closing.aborted) handle.cancel();
    return handle;
  }

  /** Repeats `work` until it succeeds or the node shuts down. */
  async runWithRetries(goal: string, work: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const { closing: signal } = this;
    const shouldRetry = (error: unknown) => {
      if (!signal.aborted) this.warn(goal, error);
      return true;
    };
    await retryUntilAborted(() => this.run(goal, work), {
      clock: this.#ports.clock,
      signal,
      backoff: retryMs,
      shouldRetry,
    });
  }

  /** Logs a failure that will be retried, unless another was logged lately. */
  warn(goal: string, error: unknown): void {
    this.#warnings.warn("retrying a change to AMQP declarations", { goal, cause: exchangeErrorOf(error).message });
  }
}
