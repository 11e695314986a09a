// Decides by its SQLSTATE what a database error says about the record that was being written.

/**
 * The cause of a database error. `conflict` is a deadlock or a serialization failure, which a retry cures.
 * `timeout` is the server's `statement_timeout`: the statement was too large, or has waited for a lock. `outage`
 * covers the connection, a read-only standby, the login, resources, a lock's timeout, a shutdown, I/O, and SQL
 * that does not fit the schema or the grants. `record` is anything else, including an error that is not the
 * database's.
 */
export type Blame = "conflict" | "timeout" | "outage" | "record";

interface ServerError {
  readonly code?: unknown;
  readonly severity?: unknown;
  readonly position?: unknown;
  readonly internalPosition?: unknown;
  readonly cause?: unknown;
}

const outageStates = /^(08|25006|25P03|28|3D|3F|42501|42P10|53|55P03|57P|58|XX)/;

export function blameOf(error: unknown): Blame {
  const found = serverErrorOf(error);
  const state = String(found?.code);
  if (state.startsWith("40")) return "conflict";
  if (state === "57014") return "timeout";
  // A value can cause a syntax error too, as in a tsquery, but only an error in the SQL has a position.
  const isInSql = state.startsWith("42") && (found?.position ?? found?.internalPosition) !== undefined;
  return isInSql || outageStates.test(state) ? "outage" : "record";
}

export function isMissingTable(error: unknown): boolean {
  return serverErrorOf(error)?.code === "42P01";
}

/** Finds PostgreSQL's own error in `error`, also if a library has wrapped it. */
function serverErrorOf(error: unknown): ServerError | undefined {
  let next = error as ServerError | undefined;
  for (let depth = 0; depth < 4 && next instanceof Object; depth++) {
    if (typeof next.code === "string" && next.severity !== undefined) return next;
    next = next.cause as ServerError | undefined;
  }
  return undefined;
}
