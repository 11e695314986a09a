// Decides whether to restart a node that has exited, and after what backoff.

import { exitCodes } from "@varve/server";

export type ProcessExit =
  | { readonly kind: "exit"; readonly code: number }
  | { readonly kind: "signal"; readonly signal: string }
  | { readonly kind: "unstartable"; readonly message: string };

export type RestartDecision =
  | { readonly kind: "again"; readonly pauseMs: number }
  /** The node is not restarted, since an operator must first fix the problem in `why`. */
  | { readonly kind: "down"; readonly why: string };

export const backoffMsMin = 200;
export const backoffMsMax = 30_000;
/** A node's restart backoff resets once it has served for this long. */
export const steadyMs = 60_000;
/** A node stays down after this many disk failures within `diskFailuresWithinMs`. */
export const diskFailuresMax = 3;
export const diskFailuresWithinMs = 600_000;

/**
 * The exit codes of `varve server` for a command line that it rejects. A test of the CLI checks that they match
 * the CLI's own table of exit codes.
 */
export const commandExitCodes = {
  usage: { code: 2, about: "Invalid arguments, flags or environment variables; all problems are printed." },
  notFound: { code: 3, about: "The topic, group, node, file or other resource does not exist." },
} as const;

/** Exit codes that a restart cannot fix, with their descriptions. */
const fatalExitCodes: ReadonlyMap<number, string> = new Map(
  [
    commandExitCodes.usage,
    commandExitCodes.notFound,
    exitCodes.unreachable,
    exitCodes.dataDirectory,
    exitCodes.corrupt,
    exitCodes.config,
  ].map(({ code, about }) => [code, about]),
);

/** Decides whether and when to restart one node after an exit. See "Exit codes" in docs/operations.md. */
export class RestartPolicy {
  #backoffMs = backoffMsMin;
  #diskFailedAtMs: readonly number[] = [];

  /**
   * Decides what to do after a node's process has exited.
   * @param servedMs how long it had served; 0 when it never did.
   */
  after(end: ProcessExit, servedMs: number, nowMs: number): RestartDecision {
    if (end.kind === "unstartable") return { kind: "down", why: end.message };
    const why = end.kind === "exit" ? fatalExitCodes.get(end.code) : undefined;
    if (why !== undefined) return { kind: "down", why };
    if (end.kind === "exit" && end.code === exitCodes.diskFailed.code) {
      this.#diskFailedAtMs = [...this.#diskFailedAtMs.filter((atMs) => nowMs - atMs < diskFailuresWithinMs), nowMs];
      if (this.#diskFailedAtMs.length >= diskFailuresMax)
        return {
          kind: "down",
          why: `Its disk has failed ${diskFailuresMax} times within ${diskFailuresWithinMs / 60_000} minutes: replace it.`,
        };
    }
    if (servedMs >= steadyMs) this.#backoffMs = backoffMsMin;
    const pauseMs = this.#backoffMs;
    this.#backoffMs = Math.min(pauseMs * 2, backoffMsMax);
    return { kind: "again", pauseMs };
  }
}
