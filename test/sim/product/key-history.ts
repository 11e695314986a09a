// The order in which a workload has sent each key's records, and the checks of a reader against it.

import { problem } from "./ledger.ts";
import type { RunContext } from "./workload.ts";

interface Sent {
  readonly key: string;
  readonly value: string;
  readonly sentMs: number;
  /** Undefined if the record has no place in its key's order, because it had no ack before the next write. */
  ackedMs?: number;
}

/** What one reader has handled. A record may be handled again, but no key may end on such a repeat. */
export interface KeyReader {
  begin(value: string): void;
  finish(value: string): void;
  /** Begins and finishes a record. */
  handle(value: string): void;
  problems(who: string): string[];
}

const recordsPerWrite = 6;
const liveKeyCount = 8;
/** One key is replaced after this many records, so that some keys get their last record soon after a growth. */
const recordsPerKeyChange = 12;

export class KeyHistory {
  readonly #context: RunContext;
  readonly #sent = new Map<string, Sent>();

  constructor(context: RunContext) {
    this.#context = context;
  }

  /** Calls `send` with new records, which count as acknowledged in their order once that resolves. */
  async write(send: (records: { key: string; value: string }[]) => Promise<unknown>): Promise<void> {
    const { tag, random, nowMs } = this.#context;
    const first = this.#sent.size;
    const records = Array.from({ length: recordsPerWrite }, (_, at) => {
      const key = `key${Math.floor(first / recordsPerKeyChange) + random.below(liveKeyCount)}`;
      return { key, value: `${tag}-${key}-${first + at}` };
    });
    for (const record of records) this.#sent.set(record.value, { ...record, sentMs: nowMs() });
    await send(records);
    // A killed process can get its ack after its successor has begun to write.
    if (this.#sent.size > first + recordsPerWrite) return;
    for (const { value } of records) this.#sent.get(value)!.ackedMs = nowMs();
  }

  sentMs(value: string): number {
    return this.#sent.get(value)?.sentMs ?? 0;
  }

  reader(): KeyReader {
    const [begun, finished] = [new Map<string, number>(), new Map<string, number>()];
    /** By key, the value that was handled last. */
    const rows = new Map<string, string>();
    let step = 0;
    const note = (steps: Map<string, number>) => (value: string) => {
      if (!steps.has(value)) steps.set(value, ++step);
      this.#context.onDelivery?.();
    };
    const begin = note(begun);
    const finish = (value: string) => {
      note(finished)(value);
      rows.set(this.#sent.get(value)?.key ?? "", value);
    };
    const overtakers = (values: readonly string[]) =>
      values.filter((value, at) => at > 0 && begun.get(value)! < finished.get(values[at - 1]!)!);
    return {
      begin,
      finish,
      handle(value) {
        begin(value);
        finish(value);
      },
      problems: (who) => {
        const orders = [...this.#orders().values()];
        const missing = orders.flat().filter((value) => !finished.has(value));
        const early = this.#context.costs.mayReorderKeys ? [] : orders.flatMap(overtakers);
        return [
          ...problem(`records never reach ${who}`, missing),
          ...problem(`records overtake an earlier one of their key in ${who}`, early),
          // After a fault, a member that has lost its partition can still repeat an old record.
          ...(this.#context.costs.delayedUntilMs() > 0 ? [] : this.staleRows(who, rows)),
        ];
      },
    };
  }

  /** Checks that each key has its last value, or one that has no place in its order. */
  staleRows(who: string, rows: Iterable<readonly [string, unknown]>): string[] {
    const values = new Map(rows);
    const isStale = ([key, order]: readonly [string, readonly unknown[]]) =>
      !values.has(key) || (!this.#context.costs.mayReorderKeys && order.slice(0, -1).includes(values.get(key)));
    const stale = [...this.#orders()].filter(isStale).map(([key]) => key);
    return problem(`keys lack their last value in ${who}`, stale);
  }

  /** By key, the values that were acknowledged at a time which no event may undo. */
  #orders(): Map<string, string[]> {
    const { costs } = this.#context;
    const kept = [...this.#sent.values()].filter(({ ackedMs }) => ackedMs !== undefined && !costs.mayLose(ackedMs));
    const byKey = Map.groupBy(kept, ({ key }) => key);
    return new Map(Array.from(byKey, ([key, all]) => [key, all.map(({ value }) => value)]));
  }
}
