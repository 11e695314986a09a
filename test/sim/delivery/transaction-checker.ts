// Compares what read-committed consumers see with what writers were told about their transactions.

import { getOrInsert } from "../../support/get-or-insert.ts";
import { describeViolation, type InvariantId } from "../invariants/table.ts";

/** "open" has not asked to commit, so it counts as aborted if its writer dies. */
export type Outcome = "open" | "unknown" | "committed" | "aborted";

export interface Transaction {
  readonly number: number;
  outcome: Outcome;
  /** The values that it sent. */
  readonly values: string[];
}

/** Values in offset order, by partition. */
export type Contents = ReadonlyMap<number, readonly string[]>;

export class TransactionChecker {
  readonly #report: (violation: string) => void;
  readonly #transactions: Transaction[] = [];
  /** What each consumer has read so far, from the start. */
  readonly #reads: Map<number, string[]>[] = [];

  constructor(report: (violation: string) => void) {
    this.#report = report;
  }

  get committedCount(): number {
    return this.#transactions.filter(({ outcome }) => outcome === "committed").length;
  }

  begin(): Transaction {
    const transaction: Transaction = { number: this.#transactions.length, outcome: "open", values: [] };
    this.#transactions.push(transaction);
    return transaction;
  }

  /** A unique value for the transaction's next record. */
  nextValue({ number, values }: Transaction): string {
    values.push(`${number}.${values.length}`);
    return values.at(-1)!;
  }

  /** Returns the function that a new consumer calls for each record. */
  reader(): (partition: number, value: string) => void {
    const read = new Map<number, string[]>();
    this.#reads.push(read);
    return (partition, value) => {
      getOrInsert(read, partition, []).push(value);
      this.checkVisible(value);
    };
  }

  checkVisible(value: string): void {
    const { outcome } = this.#transactions[Number.parseInt(value, 10)]!;
    if (outcome === "open" || outcome === "aborted")
      this.#fail("T1", `${value} was read, but its transaction is ${outcome}`);
  }

  /** Checks the final contents of the writers' topic, and of the pipeline's copy of it. */
  audit(ledger: Contents, copy: Contents): void {
    const counts = new Map<string, number>();
    for (const value of [...ledger.values()].flat()) counts.set(value, (counts.get(value) ?? 0) + 1);
    for (const { number, outcome, values } of this.#transactions) {
      const visible = values.filter((value) => counts.has(value));
      if (visible.length === 0 && outcome !== "committed") continue;
      for (const value of visible) this.checkVisible(value);
      if (values.some((value) => counts.get(value) !== 1)) {
        this.#fail(
          "P14",
          `the records of transaction ${number} (${outcome}) appear ${values.map((value) => counts.get(value) ?? 0)} times`,
        );
      }
    }
    for (const [partition, values] of this.#reads.flatMap((read) => [...read])) {
      const at = values.findIndex((value, index) => value !== ledger.get(partition)?.[index]);
      if (at >= 0)
        this.#fail(
          "T2",
          `a consumer read ${values[at]} where partition ${partition} has ${ledger.get(partition)?.[at]}`,
        );
    }
    for (const partition of new Set([...ledger.keys(), ...copy.keys()])) {
      const [input = [], output = []] = [ledger.get(partition), copy.get(partition)];
      const at = Array.from({ length: Math.max(input.length, output.length) }).findIndex(
        (_, index) => input[index] !== output[index],
      );
      if (at >= 0)
        this.#fail("T3", `record ${at} of partition ${partition} is ${input[at]}, but its copy is ${output[at]}`);
    }
  }

  #fail(id: InvariantId, what: string): void {
    this.#report(describeViolation(id, what));
  }
}
