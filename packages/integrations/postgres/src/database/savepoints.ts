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

/** The run of a function that was given to a library's nested `transaction`, with all that it has started. */
export interface Branch {
  readonly parent: Branch | undefined;
  /** Whether its savepoint has been set. */
  hasSavepoint: boolean;
  outcome: "resolved" | "rejected" | undefined;
}

/** Where a statement comes from. */
export interface Origin {
  readonly branch: Branch | undefined;
  /** Whether another statement is still running. */
  readonly isConcurrent: boolean;
  /** Whether the event loop has turned since the last statement finished. */
  readonly hasPaused: boolean;
}

interface Savepoint {
  readonly name: string;
  /** The branch that it was set for. Undefined if the handler's own SQL has set it. */
  readonly owner: Branch | undefined;
  /** Whether a statement since it was set may be from other code than its owner. */
  isShared: boolean;
  /** Whether it has been rolled back to. It then stays open, but is rarely used again. */
  isSpent: boolean;
}

/**
 * The savepoints of one transaction. All of a handler's code shares one connection, so a rollback to a savepoint
 * also undoes what concurrent code has written since. This class notices when that may have happened.
 */
export class Savepoints {
  /** Outermost first. */
  readonly #open: Savepoint[] = [];
  /** The savepoints that the latest statement has released. */
  #released: Savepoint[] = [];
  /** Whether a rollback may have undone a statement that was not its own. */
  isInDoubt = false;

  get isAnyOpen(): boolean {
    return this.#open.length > 0;
  }

  /** Whether a BEGIN has had no COMMIT or ROLLBACK. */
  get isNestedOpen(): boolean {
    return this.#find(nested) >= 0;
  }

  /**
   * Notes a statement, and returns the SQL to send in its place, if any.
   * @throws {TransactionError} for a COMMIT or a ROLLBACK without a BEGIN.
   */
  note(control: Control | undefined, origin: Origin): string | undefined {
    const verb = control?.verb;
    const name = control !== undefined && "name" in control ? control.name : nested;
    const isOpening = verb === "begin" || verb === "savepoint";
    // Without an owner, only a statement that directly follows the last is known to be from the same code.
    const isUnrelated = origin.isConcurrent || (origin.hasPaused && (verb === undefined || isOpening));
    for (const savepoint of this.#open)
      savepoint.isShared ||= savepoint.owner === undefined ? isUnrelated : !isWithin(origin.branch, savepoint.owner);
    if (isOpening) this.#push(name, origin);
    const at = verb === undefined ? -1 : this.#find(name);
    if (at < 0 && (verb === "commit" || verb === "rollback")) {
      const problem = `the handler sent ${verb.toUpperCase()} outside a nested transaction`;
      throw new TransactionError(`${problem}; return to commit, or throw to roll back`);
    }
    if (verb === "rollback" || verb === "rollback to") this.#rollBackTo(at);
    const isEnding = at >= 0 && (verb === "rollback" || verb === "commit" || verb === "release");
    this.#released = isEnding ? this.#open.splice(at) : [];
    return control && replacementOf(control);
  }

  /** Notes that the server has rejected the latest release, as it does after a caught error. The savepoint stays open. */
  undoRelease(): void {
    this.#open.push(...this.#released.splice(0));
  }

  #push(name: string, { branch, isConcurrent, hasPaused }: Origin): void {
    const owner = branch?.hasSavepoint === false ? branch : undefined;
    if (owner !== undefined) owner.hasSavepoint = true;
    // After a pause this may be a second nested transaction beside the first, whose rollback would then come here.
    const isBeside = isConcurrent || (hasPaused && this.#open.some((other) => other.name === name && !other.isSpent));
    this.#open.push({ name, owner, isShared: owner === undefined && isBeside, isSpent: false });
  }

  #rollBackTo(at: number): void {
    const savepoint = this.#open[at];
    this.isInDoubt ||= savepoint?.isShared !== false;
    if (savepoint === undefined) return;
    savepoint.isSpent = true;
    this.#open.length = at + 1;
  }

  #find(name: string): number {
    return this.#open.findLastIndex((savepoint) => savepoint.name === name);
  }
}

function isWithin(branch: Branch | undefined, outer: Branch): boolean {
  return branch !== undefined && (branch === outer || isWithin(branch.parent, outer));
}

function replacementOf(control: Control): string | undefined {
  // The server rejects an isolation level that differs from the transaction's.
  if (control.verb === "begin") return `SAVEPOINT ${nested}${control.modes && `; SET TRANSACTION ${control.modes}`}`;
  if (control.verb === "rollback") return `ROLLBACK TO ${nested}; RELEASE ${nested}`;
  return control.verb === "commit" ? `RELEASE ${nested}` : undefined;
}
