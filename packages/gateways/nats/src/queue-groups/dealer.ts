// Holds the messages of all queue groups on this node until the nodes agree on the groups' members, and then
// passes them on in the order in which they came.

import { type BusMessage, consumedBytes } from "@varve/gateway";
import type { Logger } from "@varve/runtime";
import { groupBacklogBytesMax, groupBacklogMax } from "../limits.ts";
import type { AgreedViews, Question } from "./arbiter.ts";
import type { View } from "./view.ts";

/**
 * A receiver of messages that wait until the nodes agree on queue group members. It is a queue group, or a
 * connection whose other messages must not overtake those of its groups.
 */
export interface Recipient<Match> {
  /** The queue group's name. Undefined if the recipient is a connection. */
  readonly queue?: string;
  /**
   * Receives a message once all earlier ones have been passed on.
   * @param view for a queue group, its agreed members; undefined if they cannot be known.
   */
  deal(message: BusMessage, matches: readonly Match[], view: View | undefined): void;
  /** Called when the recipient may continue, after an `add` that returned false. */
  resume(): void;
}

export interface DealerOptions {
  readonly logger: Logger;
  viewOf(queue: string): View;
  /** Gets the membership of queue groups that all nodes agree on. Never rejects. */
  ask(questions: readonly Question[]): Promise<readonly AgreedViews[]>;
}

/** The offset range of one partition's messages for one NATS queue group, within a `Batch` of deliveries. */
interface Range {
  readonly queue: string;
  readonly topicId: string;
  readonly partition: number;
  readonly from: number;
  to: number;
  epochs: AgreedViews;
}

interface Batch {
  readonly entries: {
    readonly recipient: Recipient<unknown>;
    readonly message: BusMessage;
    readonly matches: readonly unknown[];
    readonly range: Range | undefined;
  }[];
  readonly ranges: Map<Recipient<unknown>, Range[]>;
  readonly paused: Set<Recipient<unknown>>;
  bytes: number;
}

export class Dealer {
  readonly #options: DealerOptions;
  /** The batch that collects new messages, for which the queue groups' members will be agreed in one request. */
  #next: Batch | undefined;
  #last: Promise<void> | undefined;

  constructor(options: DealerOptions) {
    this.#options = options;
  }

  /**
   * Resolves once the messages that were queued so far have been passed to their queue groups or connections.
   * Undefined if they have.
   */
  get dealt(): Promise<void> | undefined {
    return this.#last;
  }

  /**
   * Queues a message until its queue group's members are agreed.
   * @returns false if the recipient must pause until it is resumed.
   */
  add<Match>(recipient: Recipient<Match>, message: BusMessage, matches: readonly Match[]): boolean {
    const batch = this.#next ?? this.#startBatch();
    const range = recipient.queue === undefined ? undefined : extendRange(batch, recipient, recipient.queue, message);
    batch.entries.push({ recipient, message, matches: matches.slice(), range });
    batch.bytes += consumedBytes(message.record);
    if (batch.entries.length < groupBacklogMax && batch.bytes < groupBacklogBytesMax) return true;
    batch.paused.add(recipient);
    return false;
  }

  #startBatch(): Batch {
    const batch: Batch = { entries: [], ranges: new Map(), paused: new Set(), bytes: 0 };
    this.#next = batch;
    const dealt: Promise<void> = Promise.resolve(this.#last)
      .then(() => this.#deal(batch))
      .catch((error) => this.#options.logger.error("dealing messages to NATS queue groups failed", { error }))
      .then(() => {
        if (this.#last === dealt) this.#last = undefined;
      });
    this.#last = dealt;
    return batch;
  }

  async #deal({ entries, ranges, paused }: Batch): Promise<void> {
    this.#next = undefined;
    for (const recipient of paused) recipient.resume();
    const asked = [...ranges.values()].flat();
    const questions = asked.map((range) => ({ ...range, view: this.#options.viewOf(range.queue) }));
    const agreed = questions.length === 0 ? [] : await this.#options.ask(questions);
    for (const [at, range] of asked.entries()) range.epochs = agreed[at]!;
    for (const { recipient, message, matches, range } of entries)
      recipient.deal(message, matches, range === undefined ? "" : viewAt(range.epochs, message.record.offset));
  }
}

function extendRange({ ranges }: Batch, recipient: Recipient<unknown>, queue: string, message: BusMessage): Range {
  const { topicId, partition, offset } = message.position;
  const known = ranges.get(recipient) ?? [];
  for (const range of known) {
    if (range.partition !== partition || range.topicId !== topicId) continue;
    range.to = offset + 1;
    return range;
  }
  const range = { queue, topicId, partition, from: offset, to: offset + 1, epochs: [] };
  ranges.set(recipient, [...known, range]);
  return range;
}

function viewAt(epochs: AgreedViews, offset: number): View | undefined {
  let at = epochs.length - 1;
  while (at > 0 && epochs[at]!.from > offset) at -= 1;
  return epochs[at]!.view;
}
