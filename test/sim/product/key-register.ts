// Checks that one key is linearizable. Its values are unique, and the log orders them, so each response can be checked
// as it arrives, against what earlier responses have shown.

import type { RunContext } from "./workload.ts";

export interface Stored {
  readonly value: string;
  readonly offset: number;
}

/** Orders calls and responses, also within one millisecond. */
export type Tick = number;

export interface Write {
  readonly value: string;
  readonly began: Tick;
  readonly isTransactional: boolean;
  /** The write that must be the key's previous one, or null if there must be none. Undefined without a condition. */
  readonly basis: Write | null | undefined;
  /** The next record of the same append. */
  next?: Write;
  /** Set once a response has said that it is not stored. */
  rejection?: string;
  /** The first response that showed it as committed, unless an event may have undone that and a later one did too. */
  seen?: { readonly offset: number; readonly tick: Tick; readonly timeMs: number };
}

export class KeyRegister {
  readonly key: string;
  readonly #context: Pick<RunContext, "costs" | "nowMs">;
  readonly #report: (problem: string) => void;
  readonly #writes = new Map<string, Write>();
  #tick: Tick = 0;

  constructor(context: Pick<RunContext, "costs" | "nowMs">, key: string, report: (problem: string) => void) {
    this.key = key;
    this.#context = context;
    this.#report = (problem) => report(`key ${key}: ${problem}`);
  }

  /** The committed writes that no event may have undone. */
  get kept(): (Write & Required<Pick<Write, "seen">>)[] {
    return [...this.#writes.values()].filter((write) => this.isKept(write));
  }

  isKept(write: Write): write is Write & Required<Pick<Write, "seen">> {
    return write.seen !== undefined && !this.#context.costs.mayLose(write.seen.timeMs);
  }

  now(): Tick {
    return ++this.#tick;
  }

  /** Notes the start of one atomic write of these values. */
  begin(values: readonly string[], basis?: Write | null, isTransactional = false): Write[] {
    const writes: Write[] = [];
    for (const value of values) {
      const previous = writes.at(-1);
      const write: Write = { value, began: this.now(), isTransactional, basis: previous ?? basis };
      if (previous !== undefined) previous.next = write;
      this.#writes.set(value, write);
      writes.push(write);
    }
    return writes;
  }

  rejected(writes: readonly Write[], rejection: string): void {
    for (const write of writes) {
      write.rejection = rejection;
      if (write.seen !== undefined) this.#report(`${write.value} is stored, although it was ${rejection}`);
    }
  }

  /** Notes that an ack or a read has shown a record as committed. @returns its write, unless it is invented. */
  saw({ value, offset }: Stored): Write | undefined {
    const write = this.#writes.get(value);
    if (write === undefined) return void this.#report(`${value} at ${offset} is invented, or of another key`);
    if (write.rejection !== undefined) this.#report(`${value} is stored, although it was ${write.rejection}`);
    if (write.seen !== undefined && write.seen.offset !== offset)
      this.#report(`${value} is stored at both ${write.seen.offset} and ${offset}`);
    if (!this.isKept(write)) write.seen = { offset, tick: this.now(), timeMs: this.#context.nowMs() };
    return write;
  }

  /** Checks that a read, which began at a tick, reaches every record that was seen before. */
  checkCurrent(what: string, last: Stored | undefined, began: Tick): void {
    const later = this.kept.find(({ seen }) => seen.tick < began && seen.offset > (last?.offset ?? -1));
    if (later !== undefined) this.#report(`${what} is stale: it ends at ${last?.value}, before ${later.value}`);
  }

  /** Checks that a reader has skipped nothing between two records. @param previous undefined at the key's start. */
  checkAdjacent(what: string, previous: Stored | undefined, record: Stored): void {
    const after = previous?.offset ?? -1;
    const skipped = this.kept.find(({ seen }) => seen.offset > after && seen.offset < record.offset);
    if (record.offset <= after) this.#report(`${what} has ${record.value} after ${previous!.value}`);
    if (skipped !== undefined) this.#report(`${what} skips ${skipped.value} before ${record.value}`);
  }

  /** Checks the key's records from its start. @returns the last one's write. */
  checkHistory(what: string, records: readonly Stored[]): Write | null {
    const writes = records.flatMap((record) => this.saw(record) ?? []);
    const found = new Set(writes);
    const end = records.at(-1)?.offset ?? -1;
    const skipped = this.kept.find((write) => write.seen.offset <= end && !found.has(write));
    if (skipped !== undefined) this.#report(`${what} lacks ${skipped.value} at ${skipped.seen.offset}`);
    for (const [at, { value, basis, next, seen }] of writes.entries()) {
      const previous = writes[at - 1] ?? null;
      if (previous !== null && previous.seen!.offset >= seen!.offset) this.#report(`${what} has ${value} out of order`);
      if (basis !== undefined && basis !== previous && !this.#mayBeAborted(basis))
        this.#report(`${what} has ${value} after ${previous?.value}, but its condition was ${basis?.value}`);
      if (next !== undefined && next !== writes[at + 1]) this.#report(`${what} has only a part of ${value}'s append`);
    }
    return writes.at(-1) ?? null;
  }

  /** Checks the acks against each other. That needs no history, so it also holds after a compaction. */
  checkAcks(): void {
    const kept = this.kept.sort((one, other) => one.seen.offset - other.seen.offset);
    for (const [at, { value, basis, seen }] of kept.entries()) {
      const previous = kept[at - 1];
      if (previous === undefined) continue;
      if (previous.began > seen.tick)
        this.#report(`${previous.value} began after ${value} was stored, but precedes it`);
      // No response may have shown the previous record of the same append, if its ack was lost.
      const basisOffset = basis?.next?.value === value ? seen.offset - 1 : (basis?.seen?.offset ?? -1);
      if (basis !== undefined && previous.seen.offset > basisOffset)
        this.#report(`${value} was stored after ${previous.value}, but its condition was ${basis?.value}`);
    }
  }

  /** A copy aborts a transaction whose marker it lacks, even if it has the offsets that a version stands for. */
  #mayBeAborted(write: Write | null): boolean {
    return write?.isTransactional === true && !this.isKept(write);
  }
}
