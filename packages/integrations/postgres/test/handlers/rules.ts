// What Varve promises for each library: which handlers it covers, and which of them it may reject.

import type { Client } from "../libraries/libraries.ts";
import {
  catchesSqlError,
  flatten,
  hasLateStatement,
  hasOverlap,
  type Program,
  type Repertoire,
  type Role,
} from "./program.ts";

export function repertoireOf(library: string, client: Client, role: Role): Repertoire {
  const styles = client.nest === undefined ? (["savepoint"] as const) : (["library", "library", "savepoint"] as const);
  // Varve does not run another library's own transaction. It sees the sends, but no COMMIT, error or savepoint.
  if (role === "outbox" && library !== "pg") return { styles, hasSqlErrors: false, hasOverlaps: false };
  return { styles: [...styles, "begin"], hasSqlErrors: true, hasOverlaps: true };
}

const hasRawNesting = ({ steps }: Program) =>
  flatten(steps).some((step) => step.kind === "nested" && step.style !== "library");

/**
 * Whether a nested transaction that Varve sees only as SQL waits for other work, or has branches. Varve cannot tell
 * its statements from those of other code then, so it does not trust its rollback. On pg, that includes Drizzle's.
 */
function waitsInRawNesting(library: string, { steps }: Program): boolean {
  return flatten(steps).some(
    (step) =>
      step.kind === "nested" &&
      (step.style !== "library" || library === "pg") &&
      flatten(step.body).some(({ kind }) => kind === "timer" || kind === "all" || kind === "nested"),
  );
}

/** Whether a program makes the mistake that its error names. A program without a mistake must not fail. */
export function namesMistake(library: string, program: Program, error: string): boolean {
  const mistakes: [isMade: boolean, named: RegExp][] = [
    [hasLateStatement(program), /await every statement/],
    [catchesSqlError(program), /its error was caught|current transaction is aborted/],
    [hasOverlap(program), /nested transaction|does not fit the handler's transaction|current transaction is aborted/],
    [waitsInRawNesting(library, program), /open it with transaction\(db/],
    [library === "Prisma 8" && hasRawNesting(program), /nest with tx\.transaction/],
  ];
  return mistakes.some(([isMade, named]) => isMade && named.test(error));
}
