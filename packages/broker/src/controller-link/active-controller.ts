// Finds the controller that is active by asking one after the other, and remembers it. A request that may be carried out twice is asked again
// until it is answered; any other is sent once, and whoever sent it learns when nobody can say what became of it.

import type { ControllerApi } from "@varve/api";
import { ClusterError, type ErrorCode, type NodeId } from "@varve/model";
import { type Clock, type Entropy, sleep } from "@varve/runtime";
import { attempt } from "../attempt.ts";
import type { KnownController } from "../cluster.ts";
import { Pauses } from "../pauses.ts";
import type { Controllers } from "./controllers.ts";

/** How long a request looks for somebody who takes it. */
export const searchMsMax = 10_000;
/** How long a controller on another node may take over a request that may be repeated: it may stand still, and another one lead. */
export const repeatableMsMax = 2_000;
/** How long a controller may take over any other request, and the one in this process over all of them. */
export const answerMsMax = 30_000;
/** Between two rounds through all controllers. */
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
  /** The controller that is asked by a call: no message to it can be lost. */
  readonly localId: NodeId | undefined;
}

/** It was not carried out, and another controller may do it. */
const definite: readonly ErrorCode[] = ["NOT_CONTROLLER", "BROKER_NOT_AVAILABLE"];
/** It may have been carried out, or there is too much to do: who may repeat it, does. */
const repeatable: readonly ErrorCode[] = [...definite, "NETWORK_EXCEPTION", "REQUEST_TIMED_OUT", "THROTTLING_QUOTA_EXCEEDED"];

/** Whether a request that ended so was not carried out, and will not be. */
export function isDefinite(error: unknown): boolean {
  return isOneOf(error, definite);
}

export class ActiveController {
  readonly #parts: ActiveControllerParts;
  /** Who has answered last, or is asked next; it may be none any more, and refuse. */
  #guess: KnownController;

  constructor(parts: ActiveControllerParts) {
    this.#parts = parts;
    const { all } = parts.controllers;
    const local = all.find(({ nodeId }) => nodeId === parts.localId);
    this.#guess = local ?? all[parts.entropy.u32() % all.length]!;
  }

  /** The controller that answered last, or the next guess. */
  get guess(): KnownController {
    return this.#guess;
  }

  /** Asks until there is an answer. @throws {ClusterError} of the request; the last refusal past `searchMsMax`; the signal's reason. */
  repeat<Answer>(ask: Ask<Answer>, signal: AbortSignal): Promise<Answered<Answer>> {
    return this.#search(repeatable, signal, (controller) => {
      return this.#askOnce(this.#isLocal(controller) ? answerMsMax : repeatableMsMax, controller, ask, signal);
    });
  }

  /**
   * Asks once, whoever is active. @throws as `repeat`; NETWORK_EXCEPTION and REQUEST_TIMED_OUT when the outcome is unknown.
   */
  change<Answer>(ask: Ask<Answer>, signal: AbortSignal): Promise<Answered<Answer>> {
    return this.#search(definite, signal, async (controller) => {
      if (!this.#isLocal(controller)) await this.#reach(controller, signal);
      return this.#askOnce(answerMsMax, controller, ask, signal);
    });
  }

  /** Nobody knows of a lost connection whether a request had left before: so it is tried with a question that changes nothing. */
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
