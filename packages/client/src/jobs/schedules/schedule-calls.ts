// Sends a client's schedule calls, a few at a time. A call's timeout starts when it is sent.

import { ClusterError } from "@varve/model";
import { anySignal, Semaphore } from "@varve/runtime";
import { ChangeError } from "../../base/errors/errors.ts";
import { type BrokerCall, isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";

/**
 * How many schedule calls a client sends at once. All schedules are stored in one partition, so more
 * calls would only wait there.
 */
const callsMax = 16;
const inDoubtNote = "the change may or may not have taken effect";

/**
 * Sends a client's admin requests about schedules, at most `callsMax` at a time. Further requests wait
 * for their turn. A request's timeout starts only when it is sent, so that a burst of requests does
 * not time out while waiting.
 */
export class ScheduleCalls {
  readonly #context: ClientContext;
  readonly #limiter = new Semaphore(callsMax);
  #successes = 0;
  /**
   * The error of the last schedule call that timed out while no other call succeeded. That suggests an
   * outage, so the calls that were waiting for their turn fail with it too.
   */
  #stall: ClusterError | undefined;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /** Sends a schedule call that is safe to repeat, and retries it across brokers for up to `requestTimeoutMs`. */
  read<T>(what: string, call: BrokerCall<T>, signal: AbortSignal | undefined): Promise<T> {
    return this.#withSlot(what, () => this.#context.brokers.lookUp(what, call, signal), signal);
  }

  /**
   * Retries a change that is safe to repeat.
   * @throws {ChangeError} with the outcome `unknown` if an attempt may have taken effect; otherwise as `read`.
   */
  async changeWithRetries<T>(what: string, change: BrokerCall<T>, signal: AbortSignal | undefined): Promise<T> {
    let attemptsInDoubt = 0;
    const attempt: BrokerCall<T> = (connection, within) => {
      attemptsInDoubt += 1;
      return change(connection, within).catch((error: unknown) => {
        if (!within.aborted && isRejection(error)) attemptsInDoubt -= 1;
        throw error;
      });
    };
    try {
      return await this.read(what, attempt, signal);
    } catch (error) {
      throw attemptsInDoubt === 0 || signal?.aborted || !(error instanceof ClusterError) ? error : inDoubt(error);
    }
  }

  /**
   * Sends a schedule change that is not safe to repeat.
   * @throws {ChangeError} whose `outcome` says whether the change may have applied; the signal's reason.
   */
  async changeOnce<T>(what: string, change: BrokerCall<T>, signal: AbortSignal | undefined): Promise<T> {
    try {
      return await this.#withSlot(what, () => this.#context.brokers.change(what, change, signal), signal);
    } catch (error) {
      if (signal?.aborted || !(error instanceof ClusterError)) throw error;
      if (error instanceof ChangeError) throw error.outcome === "unknown" ? inDoubt(error) : error;
      throw new ChangeError(error.code, error.message, "refused", { cause: error });
    }
  }

  /**
   * Runs `send` once fewer than `callsMax` calls are in flight. In an outage each waiting call would sit
   * out a timeout of its own, so all of them fail when a call times out while none succeeds.
   */
  #withSlot<T>(what: string, send: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const { brokers, ports } = this.#context;
    const earlierStall = this.#stall;
    const run = async () => {
      const stall = this.#stall;
      if (stall !== undefined && stall !== earlierStall) {
        const message = `${what}: not sent, because an earlier call failed: ${stall.message}`;
        throw new ClusterError(stall.code, message, { cause: stall });
      }
      const startMs = ports.clock.monotonicMs();
      const successes = this.#successes;
      try {
        const result = await send();
        this.#successes += 1;
        return result;
      } catch (error) {
        const hasStalled = this.#successes === successes && ports.clock.monotonicMs() - startMs >= brokers.attemptMsMax;
        if (hasStalled && !signal?.aborted && isTransient(error)) this.#stall = error;
        throw error;
      }
    };
    // A derived signal keeps thousands of listeners off the caller's and the client's own.
    return this.#limiter.run(run, anySignal(signal === undefined ? [brokers.signal] : [signal, brokers.signal]));
  }
}

/**
 * Whether an error shows that the broker changed nothing. That holds for all but transient errors and
 * UNKNOWN_SERVER_ERROR.
 */
function isRejection(error: unknown): boolean {
  return !(error instanceof ClusterError) || !(error.code === "UNKNOWN_SERVER_ERROR" || isTransient(error));
}

function inDoubt(error: ClusterError): ChangeError {
  return new ChangeError(error.code, `${error.message}; ${inDoubtNote}`, "unknown", { cause: error });
}
