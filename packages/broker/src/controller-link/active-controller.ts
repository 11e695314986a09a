// Finds the active controller by trying each in turn, and remembers it. Idempotent requests are
// retried; others are retried only if they definitely did not run.

import { type ControllerApi, lostLeadershipMessage } from "@varve/api";
import { ClusterError, type ErrorCode, type NodeId } from "@varve/model";
import { Backoff, type Clock, type Entropy, shorteningJitter, sleep } from "@varve/runtime";
import { type AttemptWatcher, attempt } from "../calls/attempt.ts";
import type { KnownController } from "../cluster.ts";
import type { Controllers } from "../metadata/controllers.ts";
import { SuccessorSearch } from "./successor-search.ts";

/** How long a request searches for the active controller. */
export const searchMsMax = 10_000;
/**
 * The timeout for idempotent requests to a remote controller. It is short, since a stalled controller may have
 * been replaced.
 */
export const idempotentTimeoutMs = 2_000;
/** The timeout for controller requests that are not idempotent, and for all requests to the in-process controller. */
export const requestTimeoutMs = 30_000;
/** The range of the backoff after a request has tried every controller without success. */
const [backoffMsMin, backoffMsMax] = [20, 500];

export type ControllerCall<Result> = (api: ControllerApi, signal: AbortSignal, controllerId: NodeId) => Promise<Result>;

export interface ControllerResponse<Result> {
  readonly response: Result;
  readonly by: KnownController;
}

export interface ActiveControllerOptions {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly controllers: Pick<Controllers, "all"> & Partial<Pick<Controllers, "endpoints">>;
  /** The id of the in-process controller, if any. Requests to it cannot be lost. */
  readonly localId: NodeId | undefined;
  /** Whether an overdue idempotent request moves to a new active controller without waiting for its timeout. */
  readonly seeksSuccessor?: boolean;
}

/** The errors which prove that a request did not run, so that it is safe to send to another controller. */
const notExecutedCodes: readonly ErrorCode[] = ["NOT_CONTROLLER", "BROKER_NOT_AVAILABLE"];
/** Errors after which an idempotent request is retried, though it may have run. */
const retriableCodes: readonly ErrorCode[] = [
  ...notExecutedCodes,
  "NETWORK_EXCEPTION",
  "REQUEST_TIMED_OUT",
  "THROTTLING_QUOTA_EXCEEDED",
];

/** Whether the failed request did not run and never will. */
export function wasNotExecuted(error: unknown): boolean {
  return isOneOf(error, notExecutedCodes);
}

/** Whether a controller proposed the failed request and was then deposed. Transports prefix the message. */
export function lostLeadership(error: unknown): boolean {
  return isOneOf(error, ["REQUEST_TIMED_OUT"]) && error.message.endsWith(lostLeadershipMessage);
}

export class ActiveController {
  readonly #options: ActiveControllerOptions;
  readonly #successors: SuccessorSearch;
  #guess: KnownController;

  constructor(options: ActiveControllerOptions) {
    this.#options = options;
    const { all } = options.controllers;
    const local = all.find(({ nodeId }) => nodeId === options.localId);
    this.#guess = local ?? all[options.entropy.u32() % all.length]!;
    this.#successors = new SuccessorSearch(
      options.clock,
      () => options.controllers.all,
      (successor) => this.#remember(successor),
    );
  }

  /** The controller that is presumed active: the one that last responded, or else the next to try. */
  get guess(): KnownController {
    return this.#guess;
  }

  /**
   * Sends an idempotent request to the active controller, and retries until one responds.
   * @throws {ClusterError} the request's error, or the last error after `searchMsMax`; the signal's reason.
   */
  sendIdempotent<Result>(call: ControllerCall<Result>, signal: AbortSignal): Promise<ControllerResponse<Result>> {
    return this.#search(retriableCodes, signal, (controller) => this.#sendRepeatable(controller, call, signal));
  }

  /**
   * Sends a request to the active controller so that it runs at most once.
   * @throws as `sendIdempotent`; NETWORK_EXCEPTION or REQUEST_TIMED_OUT if the outcome is unknown.
   */
  sendAtMostOnce<Result>(call: ControllerCall<Result>, signal: AbortSignal): Promise<ControllerResponse<Result>> {
    return this.#search(notExecutedCodes, signal, async (controller) => {
      if (!this.#isLocal(controller)) await this.#probe(controller, signal);
      return this.#send(requestTimeoutMs, controller, call, signal);
    });
  }

  /** Tests the connection to a controller with a read, because a write on a dead connection has an unknown outcome. */
  async #probe(controller: KnownController, signal: AbortSignal): Promise<void> {
    try {
      await this.#sendRepeatable(controller, (api, within) => api.committedIndex(within), signal);
    } catch (error) {
      if (signal.aborted || !isOneOf(error, retriableCodes)) throw error;
      throw new ClusterError(
        "BROKER_NOT_AVAILABLE",
        `controller ${controller.nodeId} is unavailable, so the request was not sent: ${error.message}`,
        {
          cause: error,
        },
      );
    }
  }

  #isLocal({ nodeId }: KnownController): boolean {
    return nodeId === this.#options.localId;
  }

  #sendRepeatable<Result>(
    controller: KnownController,
    call: ControllerCall<Result>,
    signal: AbortSignal,
  ): Promise<Result> {
    if (this.#isLocal(controller)) return this.#send(requestTimeoutMs, controller, call, signal);
    const watcher = this.#options.seeksSuccessor ? this.#successors.watcher(controller) : undefined;
    return this.#send(idempotentTimeoutMs, controller, call, signal, watcher);
  }

  #send<Result>(
    timeoutMs: number,
    { api, nodeId }: KnownController,
    call: ControllerCall<Result>,
    signal: AbortSignal,
    watcher?: AttemptWatcher,
  ): Promise<Result> {
    return attempt(this.#options.clock, timeoutMs, signal, (within) => call(api, within, nodeId), watcher);
  }

  async #search<Result>(
    retryOn: readonly ErrorCode[],
    signal: AbortSignal,
    call: (controller: KnownController) => Promise<Result>,
  ): Promise<ControllerResponse<Result>> {
    const { clock, entropy, controllers } = this.#options;
    const untilMs = clock.monotonicMs() + searchMsMax;
    const backoff = new Backoff(entropy, backoffMsMin, backoffMsMax, shorteningJitter);
    let backoffs = 0;
    const errors = new Map<NodeId, ClusterError>();
    for (let failures = 1; ; failures += 1) {
      const by = this.guess;
      try {
        const response = await call(by);
        this.#remember(by);
        return { response, by };
      } catch (error) {
        if (signal.aborted) throw error;
        const isActive = !isOneOf(error, retriableCodes) || error.code === "THROTTLING_QUOTA_EXCEEDED";
        if (isActive) this.#remember(by);
        else this.#advancePast(by);
        if (!isOneOf(error, retryOn)) throw error;
        // A timeout says less than an earlier error, such as a failed lookup.
        if (error.code !== "REQUEST_TIMED_OUT" || !errors.has(by.nodeId)) errors.set(by.nodeId, error);
        if (clock.monotonicMs() >= untilMs) throw noControllerError(error, errors, controllers.endpoints);
        if (isActive || failures % controllers.all.length === 0)
          await sleep(clock, backoff.delayMs(++backoffs), signal);
      }
    }
  }

  #remember(controller: KnownController): void {
    this.#guess = controller;
  }

  /** Moves to the next controller, unless a concurrent request already has. */
  #advancePast(controller: KnownController): void {
    if (this.guess !== controller) return;
    const { all } = this.#options.controllers;
    const at = all.findIndex(({ nodeId }) => nodeId === controller.nodeId);
    this.#guess = all[(at + 1) % all.length]!;
  }
}

function isOneOf(error: unknown, codes: readonly ErrorCode[]): error is ClusterError {
  return error instanceof ClusterError && codes.includes(error.code);
}

function noControllerError(
  last: ClusterError,
  errors: ReadonlyMap<NodeId, ClusterError>,
  endpoints: Controllers["endpoints"] = [],
): ClusterError {
  const reasons = [...errors]
    .sort(([one], [other]) => one - other)
    .map(([id, { message }]) => {
      const address = endpoints.find(({ nodeId }) => nodeId === id)?.address;
      return `controller ${id}${address === undefined ? "" : ` at ${address}`}: ${message}`;
    });
  return new ClusterError(
    "NOT_CONTROLLER",
    `no controller accepted the request within ${searchMsMax} ms; last error of ${reasons.join("; of ")}`,
    {
      cause: last,
    },
  );
}
