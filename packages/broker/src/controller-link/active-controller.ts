// Finds the active controller by trying each in turn, and remembers it. Idempotent requests are
// retried; others are retried only if they definitely did not run.

import type { ControllerApi } from "@varve/api";
import { ClusterError, type ErrorCode, type NodeId } from "@varve/model";
import { type Clock, type Entropy, sleep } from "@varve/runtime";
import { attempt } from "../attempt.ts";
import type { KnownController } from "../cluster.ts";
import { Pauses } from "../pauses.ts";
import type { Controllers } from "./controllers.ts";

/** How long a request searches for the active controller. */
export const searchMsMax = 10_000;
/**
 * The timeout for idempotent remote requests. Short, since a stalled controller may have been
 * replaced.
 */
export const repeatableMsMax = 2_000;
/** The timeout for other requests, and for all in-process ones. */
export const answerMsMax = 30_000;
/** The backoff between passes over all controllers. */
const [pauseMsMin, pauseMsMax] = [20, 500];

export type Ask<Answer> = (api: ControllerApi, signal: AbortSignal, controllerId: NodeId) => Promise<Answer>;

export interface Answered<Answer> {
  readonly answer: Answer;
  readonly by: KnownController;
}

export interface ActiveControllerParts {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly controllers: Pick<Controllers, "all">;
  /** The in-process controller, if any. Requests to it cannot be lost. */
  readonly localId: NodeId | undefined;
}

/** The request did not run, so it is safe to send to another controller. */
const definite: readonly ErrorCode[] = ["NOT_CONTROLLER", "BROKER_NOT_AVAILABLE"];
/** Errors after which an idempotent request is retried, though it may have run. */
const repeatable: readonly ErrorCode[] = [...definite, "NETWORK_EXCEPTION", "REQUEST_TIMED_OUT", "THROTTLING_QUOTA_EXCEEDED"];

/** Whether the failed request did not run and never will. */
export function isDefinite(error: unknown): boolean {
  return isOneOf(error, definite);
}

export class ActiveController {
  readonly #parts: ActiveControllerParts;
  #guess: KnownController;

  constructor(parts: ActiveControllerParts) {
    this.#parts = parts;
    const { all } = parts.controllers;
    const local = all.find(({ nodeId }) => nodeId === parts.localId);
    this.#guess = local ?? all[parts.entropy.u32() % all.length]!;
  }

  /** The controller that last responded, or the next to try. */
  get guess(): KnownController {
    return this.#guess;
  }

  /**
   * Retries until a controller responds.
   * @throws {ClusterError} the request's error, or the last error after `searchMsMax`; the signal's
   * reason.
   */
  repeat<Answer>(ask: Ask<Answer>, signal: AbortSignal): Promise<Answered<Answer>> {
    return this.#search(repeatable, signal, (controller) => {
      return this.#askOnce(this.#isLocal(controller) ? answerMsMax : repeatableMsMax, controller, ask, signal);
    });
  }

  /**
   * Runs a request at most once.
   * @throws as `sendIdempotent`; NETWORK_EXCEPTION or REQUEST_TIMED_OUT if the outcome is unknown.
   */
  change<Answer>(ask: Ask<Answer>, signal: AbortSignal): Promise<Answered<Answer>> {
    return this.#search(definite, signal, async (controller) => {
      if (!this.#isLocal(controller)) await this.#reach(controller, signal);
      return this.#askOnce(answerMsMax, controller, ask, signal);
    });
  }

  /** Tests the connection with a read, because a write on a dead connection has an unknown outcome. */
  async #reach(controller: KnownController, signal: AbortSignal): Promise<void> {
    try {
      await this.#askOnce(repeatableMsMax, controller, (api, within) => api.committedIndex(within), signal);
    } catch (error) {
      if (signal.aborted || !isOneOf(error, repeatable)) throw error;
      throw new ClusterError("BROKER_NOT_AVAILABLE", `controller ${controller.nodeId} is asked for nothing: ${error.message}`, {
        cause: error,
      });
    }
  }

  #isLocal({ nodeId }: KnownController): boolean {
    return nodeId === this.#parts.localId;
  }

  #askOnce<Answer>(timeoutMs: number, { api, nodeId }: KnownController, ask: Ask<Answer>, signal: AbortSignal): Promise<Answer> {
    return attempt(this.#parts.clock, timeoutMs, signal, (within) => ask(api, within, nodeId));
  }

  async #search<Answer>(
    passing: readonly ErrorCode[],
    signal: AbortSignal,
    ask: (controller: KnownController) => Promise<Answer>,
  ): Promise<Answered<Answer>> {
    const { clock, entropy, controllers } = this.#parts;
    const untilMs = clock.monotonicMs() + searchMsMax;
    const pauses = new Pauses(entropy, pauseMsMin, pauseMsMax);
    for (let refusals = 1; ; refusals += 1) {
      const by = this.guess;
      try {
        const answer = await ask(by);
        this.#answered(by);
        return { answer, by };
      } catch (error) {
        if (signal.aborted) throw error;
        const isActive = !isOneOf(error, repeatable) || error.code === "THROTTLING_QUOTA_EXCEEDED";
        if (isActive) this.#answered(by);
        else this.#refused(by);
        if (!isOneOf(error, passing)) throw error;
        if (clock.monotonicMs() >= untilMs) throw nobodyAnswers(error);
        if (isActive || refusals % controllers.all.length === 0) await sleep(clock, pauses.next(), signal);
      }
    }
  }

  #answered(controller: KnownController): void {
    this.#guess = controller;
  }

  /** Others may have found the next one meanwhile. */
  #refused(controller: KnownController): void {
    if (this.guess !== controller) return;
    const { all } = this.#parts.controllers;
    const at = all.findIndex(({ nodeId }) => nodeId === controller.nodeId);
    this.#guess = all[(at + 1) % all.length]!;
  }
}

function isOneOf(error: unknown, codes: readonly ErrorCode[]): error is ClusterError {
  return error instanceof ClusterError && codes.includes(error.code);
}

function nobodyAnswers(last: ClusterError): ClusterError {
  return new ClusterError("NOT_CONTROLLER", `no controller has taken the request for ${searchMsMax} ms; the last one: ${last.message}`, {
    cause: last,
  });
}
