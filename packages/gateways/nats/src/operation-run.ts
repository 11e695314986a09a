// Pipelined operations whose subscription changes take effect together, ahead of their messages. A change
// costs round trips in the cluster, and some clients send SUB, PUB and UNSUB for each request.

import { matchesFilter, type OutgoingMessage, runBytesMax, subscriptionRunMax } from "@varve/gateway";
import type { Subject } from "@varve/model";
import { isLiteral, separator } from "./subjects.ts";
import type { Subscription } from "./subscription.ts";

export interface ClientMessage extends OutgoingMessage {
  readonly subject: Subject;
}

export class OperationRun {
  readonly starting: Set<Subscription> = new Set();
  readonly ending: Set<Subscription> = new Set();
  /**
   * The messages to publish and the replies to send for this batch of pipelined commands, in the order of their
   * operations.
   */
  readonly steps: (ClientMessage | Uint8Array)[] = [];
  /** The subjects on which the batch's messages may reach this connection's own subscriptions. */
  readonly subjects: Set<Subject> = new Set();
  hasPing = false;
  #operations = 0;
  #bytes = 0;

  /**
   * Counts an operation of this size towards a batch of pipelined commands.
   * @returns false if the batch is full.
   */
  admit(frameBytes: number): boolean {
    this.#operations += 1;
    this.#bytes += frameBytes;
    return this.#operations < subscriptionRunMax && this.#bytes <= runBytesMax;
  }

  /**
   * Whether a subscription would get one of the messages in this batch of pipelined commands, so that it must not
   * change ahead of them.
   */
  reaches(subject: Subject, filter: Subscription["filter"] | undefined): boolean {
    if (filter === undefined || isLiteral(subject)) return this.subjects.has(subject);
    return [...this.subjects].some((sent) => matchesFilter(filter, sent, separator));
  }
}
