// Pipelined commands whose subscription changes take effect together, ahead of their messages. A change
// costs round trips in the cluster, and some clients use a reply channel for each request.

import { runBytesMax, subscriptionRunMax } from "@varve/gateway";
import type { Subject } from "@varve/model";
import type { Command } from "./codec.ts";
import type { Kind } from "./mapping.ts";
import { channelsOf } from "./queries.ts";

/** One command that subscribes or unsubscribes. */
export interface Change {
  readonly isAdding: boolean;
  readonly kind: Kind;
  readonly names: readonly Subject[];
}

/**
 * Parses a command that subscribes or unsubscribes.
 * @param name the command's name, which ends in "subscribe".
 * @throws {ReplyError}
 */
export function changeOf(name: string, command: Command): Change {
  const isAdding = !name.endsWith("unsubscribe");
  const kind = name.slice(0, -(isAdding ? "subscribe" : "unsubscribe").length) as Kind;
  return { isAdding, kind, names: channelsOf(command, 1) };
}

/** One command in a batch of pipelined commands: a subscription change, or a function that publishes a message. */
export type Step = Change | (() => void);

type Action = "subscribe" | "unsubscribe" | "publish";

export class CommandRun {
  readonly steps: Step[] = [];
  readonly #actions = new Set<Action>();
  /** The batch's last action on each channel or pattern. */
  readonly #actionOf = new Map<Subject, Action>();
  /** Whether a command in the batch concerns channels that it does not name, and so cannot be reordered. */
  #hasWildcard = false;
  #size = 0;
  #bytes = 0;

  /**
   * Adds a subscription change to the batch. The first always fits.
   * @returns false if it must wait for the next batch.
   */
  addChange(change: Change, frameBytes: number): boolean {
    const { isAdding, kind, names } = change;
    const action = isAdding ? "subscribe" : "unsubscribe";
    this.#hasWildcard ||= kind === "p" || names.length === 0;
    if (names.some((name) => (this.#actionOf.get(name) ?? action) !== action)) return false;
    return this.#add(change, action, names, frameBytes);
  }

  /**
   * Adds a publish to the batch.
   * @returns false if it must wait for the next batch.
   */
  addMessage(channel: Subject, publish: () => void, frameBytes: number): boolean {
    return this.#add(publish, "publish", [channel], frameBytes);
  }

  #add(step: Step, action: Action, names: readonly Subject[], frameBytes: number): boolean {
    this.#bytes += frameBytes;
    const isMixed = this.#actions.add(action).size > 1;
    if (this.#size >= subscriptionRunMax || (isMixed && (this.#hasWildcard || this.#bytes > runBytesMax))) return false;
    this.steps.push(step);
    this.#size += 1 + names.length;
    // A larger batch takes no further command.
    if (this.#size < subscriptionRunMax) for (const name of names) this.#actionOf.set(name, action);
    return true;
  }
}
