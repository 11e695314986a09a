// Follows a handler's nested transactions, and turns BEGIN, COMMIT and ROLLBACK into a savepoint.

import { TransactionError } from "./sql-errors.ts";

/** A statement that starts, ends or configures a transaction or a savepoint. */
export type Control =
  | { readonly verb: "begin" | "set"; readonly modes: string }
  | { readonly verb: "commit" | "rollback" }
  | { readonly verb: "savepoint" | "release" | "rollback to"; readonly name: string };

/** The savepoint that stands for a BEGIN. All share the name, so those that overlap may commit in any order. */
const nested = "varve_nested";
const controlLengthMax = 1_000;
const firstWords = /^\s*(?:begin|start|commit|end|rollback|abort|savepoint|release|set|--|\/\*)/i;

/** Returns the meaning of `text` if it is one transaction control statement. */
export function parseControl(text: string): Control | undefined {
  if (text.length > controlLengthMax || !firstWords.test(text)) return undefined;
  const words = text
    .replace(/--.*|\/\*.*?\*\//g, " ")
    .replace(/\s+/g, " ")
    .replace(/^ |[ ;]+$/g, "")
    .toLowerCase();
  const begin = /^(begin|start|set(?= transaction))(?: work| transaction)?(?: ([a-z ,]+))?$/.exec(words);
  if (begin !== null) return { verb: begin[1] === "set" ? "set" : "begin", modes: begin[2] ?? "" };
  const end = /^(?:(commit|end)|rollback|abort)(?: work| transaction)?$/.exec(words);
  if (end !== null) return { verb: end[1] === undefined ? "rollback" : "commit" };
  const named = /^(savepoint|release|rollback(?: work| transaction)? to)(?: savepoint)? "?([^;"]+)"?$/.exec(words);
  if (named === null) return undefined;
  const verb = named[1] === "savepoint" || named[1] === "release" ? named[1] : "rollback to";
  return { verb, name: named[2]! };
}

/**
 * The savepoints of one transaction. All branches of a handler share its connection, so a rollback to a savepoint
 * also undoes what other branches have written since. A statement does not say which branch it is from, so such a
 * rollback is trusted only if the statements since the savepoint ran one after another.
 */
export class Savepoints {
  /** The open savepoints, outermost first, each with the count of overlaps before it. */
  readonly #open: { readonly name: string; readonly overlaps: number }[] = [];
  /** How many statements may have come from another branch than the statement before them. */
  #overlaps = 0;
  /** Whether a rollback may have undone another branch's statement. */
  isInDoubt = false;

  get isAnyOpen(): boolean {
    return this.#open.length > 0;
  }

  /** Whether a BEGIN has had no COMMIT or ROLLBACK. */
  get isNestedOpen(): boolean {
    return this.#find(nested) >= 0;
  }

  noteOverlap(): void {
    this.#overlaps += 1;
  }

  /**
   * Notes a control statement, and returns the SQL to send in its place, if any.
   * @throws {TransactionError} for a COMMIT or a ROLLBACK without a BEGIN.
   */
  apply(control: Control, isOverlap: boolean): string | undefined {
    const name = "name" in control ? control.name : nested;
    if (control.verb === "begin" || control.verb === "savepoint") this.#open.push({ name, overlaps: this.#overlaps });
    if (isOverlap) this.noteOverlap();
    const at = this.#find(name);
    switch (control.verb) {
      case "begin":
        // The server rejects an isolation level that differs from the transaction's.
        return `SAVEPOINT ${nested}${control.modes && `; SET TRANSACTION ${control.modes}`}`;
      case "commit":
      case "rollback":
        if (at < 0) {
          const problem = `the handler sent ${control.verb.toUpperCase()} outside a nested transaction`;
          throw new TransactionError(`${problem}; return to commit, or throw to roll back`);
        }
        if (control.verb === "rollback") this.#rollBackTo(at);
        this.#open.length = at;
        return `${control.verb === "rollback" ? `ROLLBACK TO ${nested}; ` : ""}RELEASE ${nested}`;
      case "release":
        if (at >= 0) this.#open.length = at;
        return undefined;
      case "rollback to":
        this.#rollBackTo(at);
        return undefined;
      default:
        return undefined;
    }
  }

  #rollBackTo(at: number): void {
    this.isInDoubt ||= this.#open[at]?.overlaps !== this.#overlaps;
    if (at >= 0) this.#open.length = at + 1;
  }

  #find(name: string): number {
    return this.#open.findLastIndex((savepoint) => savepoint.name === name);
  }
}
