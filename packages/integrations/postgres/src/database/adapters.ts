// Runs one statement in the application's own transaction. Each library is recognized by its shape, so none
// is a dependency. Libraries convert parameters in different ways, so a statement has one, of type text.

import { invalid } from "../base/options.ts";

/** An SQL statement whose single parameter goes between its two parts. Neither part contains `?` or `$`. */
export type Statement = readonly [before: string, after: string];

/**
 * Runs a statement in the application's transaction, and resolves with the number of rows that it returned. Prisma
 * gives the number that it changed.
 */
export type Execute = (statement: Statement, parameter: string) => Promise<number>;

// biome-ignore lint/suspicious/noExplicitAny: the object of a library whose types are not available
type Foreign = any;

interface Adapter {
  /**
   * The name of a method that identifies this database library's objects. The libraries of earlier adapters in the
   * list lack it.
   */
  readonly method: string;
  /**
   * Whether `db` is a transaction. False for the library's pool or client, on which a statement would commit by
   * itself.
   */
  isTransaction(db: Foreign): boolean;
  run(db: Foreign, text: string, parameter: string): PromiseLike<Foreign>;
  readonly placeholder?: string;
}

const prisma: Adapter = {
  method: "$executeRawUnsafe",
  isTransaction: (db) => db.$connect === undefined,
  run: (db, text, parameter) => db.$executeRawUnsafe(text, parameter),
};

const kysely: Adapter = {
  method: "selectFrom",
  isTransaction: (db) => db.isTransaction === true,
  run(db, sql, parameter) {
    const query = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
    return db.executeQuery({ sql, parameters: [parameter], query, queryId: { queryId: "varve" } });
  },
};

const drizzle: Adapter = {
  method: "selectDistinctOn",
  isTransaction: (db) => typeof db.rollback === "function",
  run: (db, sql, parameter) => db.execute({ getSQL: () => ({ toQuery: () => ({ sql, params: [parameter] }) }) }),
};

const knex: Adapter = {
  method: "whereRaw",
  isTransaction: (db) => db.isTransaction === true,
  run: (db, text, parameter) => db.raw(text, [parameter]),
  placeholder: "?",
};

const postgres: Adapter = {
  method: "unsafe",
  isTransaction: (db) => typeof db.savepoint === "function",
  run: (db, text, parameter) => db.unsafe(text, [parameter]),
};

/** The adapter for TypeORM's entity manager, which has a query runner only in a transaction. */
const typeOrm: Adapter = {
  method: "getRepository",
  isTransaction: (db) => db.queryRunner?.isTransactionActive === true,
  run: (db, text, parameter) => db.query(text, [parameter]),
};

/** The adapter for a client of pg, a transaction of PGlite, or a query runner of TypeORM. */
const connection: Adapter = {
  method: "query",
  isTransaction: (db) =>
    !("totalCount" in db || "waitReady" in db) &&
    db.isTransactionActive !== false &&
    db.getTransactionStatus?.() !== "I",
  run: typeOrm.run,
};

const adapters = [prisma, kysely, drizzle, knex, postgres, typeOrm, connection];

/**
 * Returns a function that runs statements in the application's transaction.
 * @throws {ClusterError} INVALID_CONFIG unless `db` is a transaction of a known library.
 */
export function executorOf(call: string, db: Foreign): Execute {
  const adapter = adapters.find(({ method }) => typeof db?.[method] === "function");
  if (adapter === undefined)
    throw invalid(call, "expected a transaction of pg, postgres, Prisma, Drizzle, Kysely, Knex, TypeORM or PGlite");
  const check = () => {
    if (!adapter.isTransaction(db))
      throw invalid(
        call,
        "db is not in a transaction; pass the transaction's own object, and await the call before it ends",
      );
  };
  check();
  return async (statement, parameter) => {
    check();
    const result = await adapter.run(db, statement.join(adapter.placeholder ?? "$1"), parameter);
    return typeof result === "number" ? result : (result.rows ?? result).length;
  };
}
