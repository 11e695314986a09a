// Decides what a failed transaction says about the record that was being written.

import { OutageError } from "@varve/client";
import { errorText } from "@varve/runtime";
import type { Foreign } from "./pool.ts";

/** Thrown if a handler has misused its transaction. The message names the mistake. */
export class TransactionError extends Error {
  override readonly name = "TransactionError";
}

/**
 * A {@link TransactionError} for a handler whose SQL has ended the transaction. Its later statements may have
 * committed by themselves, so a retry could apply them twice.
 */
export class TransactionEnded extends TransactionError {
  constructor() {
    super(
      "the handler's SQL has ended its transaction; remove that COMMIT or ROLLBACK, or send it as a statement of its own",
    );
  }
}

/** Thrown if a database request has exceeded its time limit, and was abandoned. */
export class RequestTimeout extends OutageError {}

/**
 * Builds the error for a database that could not be reached, or a connection that ended. A commit that fails this
 * way may have succeeded. If a handler lets this error pass, it does not count as a failed attempt.
 */
export function outage(cause: unknown): OutageError {
  if (cause instanceof OutageError) return cause;
  const awaited = blameOf(cause) === "program" ? "the schema, the grants or the SQL to be corrected" : "the database";
  return new OutageError(`waiting for ${awaited}`, { cause });
}

/**
 * The cause of a failed transaction.
 * - `conflict`: a deadlock or a serialization failure, which a retry cures.
 * - `timeout`: a time limit of the server or the client. The work was too large, or has waited for a lock.
 * - `outage`: the connection, a read-only standby, the login, resources, a shutdown or I/O.
 * - `program`: SQL that does not fit the schema or the grants, or a misused transaction.
 * - `record`: anything else, including an error that is not the database's.
 */
export type Blame = "conflict" | "timeout" | "outage" | "program" | "record";

/** The fields of PostgreSQL's own error that decide the {@link Blame}. */
interface ServerError {
  /** The SQLSTATE. */
  readonly state: string;
  readonly routine: unknown;
  /** Whether the error points into the SQL text. A value can cause a syntax error too, as in a tsquery. */
  readonly isInSql: boolean;
}

const causesMax = 6;

export function blameOf(error: unknown): Blame {
  const { state = "", routine, isInSql } = serverErrorOf(error) ?? {};
  if (state.startsWith("40")) return "conflict";
  // The `query_timeout` of pg has no code.
  const isClientTimeout = (cause: Error) => cause instanceof RequestTimeout || cause.message === "Query read timeout";
  if (/^(57014|25P03|25P04)/.test(state) || causesOf(error).some(isClientTimeout)) return "timeout";
  // 08P01 is also a statement with too many parameters, and XX000 any error of an extension.
  if (/^(08(?!P01)|25006|28|3D|53|55P03|57P|58|XX00[12])/.test(state) || error instanceof OutageError) return "outage";
  // Row-level security rejects a row with the SQLSTATE of a missing grant.
  if (state === "42501") return routine === "ExecWithCheckOptions" ? "record" : "program";
  if (/^(3F|42P10)/.test(state) || (state.startsWith("42") && isInSql)) return "program";
  return mistakeIn(error) === undefined ? "record" : "program";
}

/** Returns the misuse of a transaction that `error` reports, also if a library has wrapped it or the server found it. */
export function mistakeIn(error: unknown): TransactionError | undefined {
  const own = causesOf(error).find((cause) => cause instanceof TransactionError);
  if (own !== undefined || !/^(25001|2D|3B)/.test(sqlStateOf(error) ?? "")) return own;
  return new TransactionError(`a statement does not fit the handler's transaction: ${errorText(error)}`);
}

/** Returns the SQLSTATE of PostgreSQL's own error in `error`, also if a library has wrapped it. */
export function sqlStateOf(error: unknown): string | undefined {
  return serverErrorOf(error)?.state;
}

export function isMissingTable(error: unknown): boolean {
  return sqlStateOf(error) === "42P01";
}

function serverErrorOf(error: unknown): ServerError | undefined {
  for (const cause of causesOf(error)) {
    const { code, severity, routine, originalCode, originalMessage } = cause;
    if (typeof code === "string" && code.length === 5 && severity !== undefined) {
      const position = cause.position ?? cause.internalPosition ?? cause.internal_position;
      return { state: code, routine, isInSql: position !== undefined };
    }
    // Prisma 8 rejects a statement beside a nested transaction by itself.
    if (code === "RUNTIME.TRANSACTION_SUSPENDED") return { state: "25001", routine, isInSql: false };
    // Prisma 7 keeps only the code and the message.
    if (typeof originalCode === "string") {
      const isPolicy = /row-level security/.test(originalMessage);
      return { state: originalCode, routine: isPolicy && "ExecWithCheckOptions", isInSql: originalCode !== "42601" };
    }
  }
  return undefined;
}

/** Lists `error` and the errors that it wraps, outermost first. */
function causesOf(error: Foreign): Foreign[] {
  const causes: Foreign[] = [];
  for (let next = error; typeof next === "object" && next !== null && causes.length < causesMax;) {
    causes.push(next);
    next = next.cause ?? next.driverError ?? next.meta?.driverAdapterError;
  }
  return causes;
}
