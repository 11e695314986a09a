// The history of a workload whose messages are unique values: which were sent, acknowledged, delivered and finished.

import type { RunContext } from "./workload.ts";

export interface Entry {
  readonly value: string;
  readonly sentMs: number;
  /** Undefined while the outcome is unknown. */
  ackedMs?: number;
  isDelivered?: boolean;
  /** When the cluster last confirmed a consumer's commit or ack. */
  finishedMs?: number;
}

const shownMax = 3;

/** @returns one problem that names the first values, or none if there are no values. */
export function problem(what: string, values: Iterable<unknown>): string[] {
  const all = [...values];
  return all.length === 0 ? [] : [`${all.length} ${what}, such as ${all.slice(0, shownMax).join(", ")}`];
}

export class Ledger {
  readonly #context: RunContext;
  readonly #entries = new Map<string, Entry>();
  readonly #unknown = new Set<string>();
  readonly #repeated = new Set<string>();
  readonly #expires: boolean;

  /** @param expires whether the protocol or an option gives the messages a time to live, which a pause exceeds. */
  constructor(context: RunContext, { expires = false } = {}) {
    this.#context = context;
    this.#expires = expires;
  }

  get entries(): readonly Entry[] {
    return [...this.#entries.values()];
  }

  /** The entries that were acknowledged at a time which no event may undo. */
  get kept(): readonly Entry[] {
    const { costs } = this.#context;
    const acked = this.entries.filter(({ ackedMs }) => ackedMs !== undefined && !costs.mayLose(ackedMs));
    return this.#expires ? acked.filter(({ sentMs }) => !costs.hasPausedSince(sentMs)) : acked;
  }

  /** Calls `send` with a new value, which counts as acknowledged once that resolves. */
  async write(send: (value: string, count: number) => Promise<unknown>): Promise<void> {
    const count = this.#entries.size;
    const entry = this.#add();
    await send(entry.value, count);
    entry.ackedMs = this.#context.nowMs();
  }

  /** Calls `send` with new values. It returns those that were acknowledged. @throws if there are none. */
  async writeAll(count: number, send: (values: readonly string[]) => Promise<readonly string[]>): Promise<void> {
    const acked = await send(Array.from({ length: count }, () => this.#add().value));
    for (const value of acked) this.#entries.get(value)!.ackedMs = this.#context.nowMs();
    if (acked.length === 0) throw new Error("no record was acknowledged");
  }

  #add(): Entry {
    const entry: Entry = { value: `${this.#context.tag}-${this.#entries.size}`, sentMs: this.#context.nowMs() };
    this.#entries.set(entry.value, entry);
    return entry;
  }

  delivered(value: string): void {
    const { costs } = this.#context;
    const entry = this.#entries.get(value);
    if (entry === undefined) return void this.#unknown.add(value);
    entry.isDelivered = true;
    this.#context.onDelivery?.();
    // Within one cluster, a delivery to a stalled consumer can arrive after another has finished the message.
    const { finishedMs } = entry;
    if (finishedMs !== undefined && costs.hasSwitchedSince(finishedMs) && !costs.mayLose(finishedMs))
      this.#repeated.add(value);
  }

  finished(value: string): void {
    const entry = this.#entries.get(value);
    if (entry !== undefined) entry.finishedMs = this.#context.nowMs();
  }

  /** Compares the history with what a log holds. */
  checkStored(values: readonly string[], { mayRepeat = false } = {}): string[] {
    const stored = new Set(values);
    const missing = this.kept.map(({ value }) => value).filter((value) => !stored.has(value));
    const unknown = values.filter((value) => !this.#entries.has(value));
    const twice = mayRepeat ? [] : values.filter((value, at) => values.indexOf(value) < at);
    return [
      ...problem("acknowledged records are missing", missing),
      ...problem("records are deleted or invented ones", unknown),
      ...problem("records are stored twice", twice),
    ];
  }

  /** Checks at-least-once delivery. @param stored values that must be delivered even without an ack. */
  checkDelivered(stored: readonly string[] = []): string[] {
    const due = new Set([...this.kept.map(({ value }) => value), ...stored]);
    const skipped = [...due].filter((value) => this.#entries.get(value)?.isDelivered !== true);
    return [
      ...problem("messages were never delivered", skipped),
      ...this.checkKnown(),
      ...problem("finished messages were delivered again by another cluster", this.#repeated),
    ];
  }

  checkKnown(): string[] {
    return problem("deleted or invented messages were delivered", this.#unknown);
  }
}
