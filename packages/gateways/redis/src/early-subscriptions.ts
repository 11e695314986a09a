// Makes this node's publishers wait for a connection's subscriptions from the moment that their commands arrive.
// Redis runs commands in that order, and clients such as redis-py rely on it instead of the confirmation.

import { runBytesMax, type StartingSubscriptions, type SubjectFilter, subscriptionRunMax } from "@varve/gateway";
import { FrameError } from "@varve/listener";
import { CommandParser } from "./codec.ts";
import { changeOf, type Step } from "./command-run.ts";
import { ReplyError } from "./errors.ts";
import { filterOfKey, interestKeyOf } from "./mapping.ts";

export class EarlySubscriptions {
  readonly #starting: StartingSubscriptions;
  /** The functions that end publishers' waits for subscribe commands that the session has yet to read. */
  #unread: (() => void)[] = [];

  constructor(starting: StartingSubscriptions) {
    this.#starting = starting;
  }

  /**
   * Makes publishers wait for the subscriptions that these pipelined commands (`steps`) add.
   * @returns a function to call once those have started or failed.
   */
  add(steps: readonly Step[]): () => void {
    const filters: SubjectFilter[] = [];
    for (const step of steps) {
      if (typeof step === "function" || !step.isAdding) continue;
      for (const name of step.names.slice(0, subscriptionRunMax - filters.length))
        ignoringErrors(() => filters.push(filterOfKey(interestKeyOf(step.kind, name))));
    }
    return filters.length === 0 ? () => {} : this.#starting.add(filters);
  }

  /**
   * Looks ahead in input that waits behind another command, and makes publishers wait for the subscriptions that
   * it will add. `input` must start at a command.
   */
  peek(input: Uint8Array): void {
    if (this.#unread.length >= subscriptionRunMax) return;
    const bytes = input.subarray(0, runBytesMax);
    const parser = new CommandParser();
    const steps: Step[] = [];
    ignoringErrors(() => {
      for (let at = 0; at < bytes.length && parser.parse(bytes, at); at += parser.frameBytes) {
        const name = parser.length > 1 && parser.size(0) <= "psubscribe".length ? parser.text(0).toLowerCase() : "";
        if (/^[ps]?subscribe$/.test(name)) steps.push(changeOf(name, parser));
      }
    });
    if (steps.length > 0) this.#unread.push(this.add(steps));
  }

  /** Ends the waits that `peek` has started, because the session reads its input again or has closed. */
  forgetUnread(): void {
    if (this.#unread.length > 0) for (const end of this.#unread.splice(0)) end();
  }
}

/**
 * Runs an action on commands that were read ahead, and ignores errors. An invalid command's error is reported
 * later, when the command is handled.
 */
function ignoringErrors(action: () => void): void {
  try {
    action();
  } catch (error) {
    if (!(error instanceof ReplyError || error instanceof FrameError)) throw error;
  }
}
