// Recognizes each library's objects by their shape, so that none is a dependency, and runs a statement on them.

import { type Foreign, isPglite, isPgPool } from "./pool.ts";

export type LibraryName = "prisma7" | "prisma8" | "kysely" | "drizzle" | "knex" | "postgres" | "typeorm" | "driver";

/** A row of a statement that runs through any library. Libraries and applications parse other types differently. */
export interface JsonRow {
  readonly json: string;
}

export interface Adapter {
  readonly name: LibraryName;
  /** Whether `db` is a client or a transaction of this library. Those of earlier adapters in the list are not. */
  matches(db: Foreign): boolean;
  /** Whether `db` is the library's pool or client, which opens transactions. */
  isClient(db: Foreign): boolean;
  /** Whether `db` is a transaction, as far as the library knows. */
  isTransaction(db: Foreign): boolean;
  /** Runs SQL that has no `?`, and takes `values` as `$1`, `$2`, …. Its only column is `json`. */
  run(db: Foreign, text: string, values: readonly string[]): PromiseLike<readonly JsonRow[]>;
}

const placeholder = /\$\d+/g;
/** Lists the value of each placeholder in `text`, for libraries whose placeholders have no numbers. */
const valuesInOrder = (text: string, values: readonly string[]) =>
  (text.match(placeholder) ?? []).map((name) => values[Number(name.slice(1)) - 1]);
const has = (method: string) => (db: Foreign) => typeof db[method] === "function";
const rowsOf = (result: Foreign): JsonRow[] => result.rows ?? result;

const adapters: readonly Adapter[] = [
  {
    name: "prisma7",
    matches: has("$queryRawUnsafe"),
    isClient: has("$connect"),
    isTransaction: (db) => db.$connect === undefined,
    run: (db, text, values) => db.$queryRawUnsafe(text, ...values),
  },
  {
    name: "prisma8",
    matches: (db) => typeof db.raw?.sql === "function",
    isClient: has("runtime"),
    isTransaction: (db) => db.invalidated === false,
    run(db, text, values) {
      const parts = text.split(placeholder);
      const statement = db.raw.sql(Object.assign(parts, { raw: parts }), ...valuesInOrder(text, values));
      return db.query(statement.returnsRow({ json: "pg/text@1" }).build());
    },
  },
  {
    name: "kysely",
    matches: has("selectFrom"),
    isClient: (db) => db.isTransaction !== true,
    isTransaction: (db) => db.isTransaction === true,
    run(db, sql, parameters) {
      const query = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
      return db.executeQuery({ sql, parameters, query, queryId: { queryId: "varve" } }).then(rowsOf);
    },
  },
  {
    name: "drizzle",
    matches: has("selectDistinctOn"),
    isClient: (db) => !has("rollback")(db),
    isTransaction: has("rollback"),
    run: (db, sql, params) => db.execute({ getSQL: () => ({ toQuery: () => ({ sql, params }) }) }).then(rowsOf),
  },
  {
    name: "knex",
    matches: has("whereRaw"),
    isClient: (db) => db.isTransaction !== true,
    isTransaction: (db) => db.isTransaction === true,
    run: (db, text, values) => db.raw(text.replace(placeholder, "?"), valuesInOrder(text, values)).then(rowsOf),
  },
  {
    name: "postgres",
    matches: has("unsafe"),
    isClient: has("reserve"),
    isTransaction: has("savepoint"),
    run: (db, text, values) => db.unsafe(text, values),
  },
  {
    // A data source, an entity manager or a query runner.
    name: "typeorm",
    matches: (db) => has("getRepository")(db) || has("startTransaction")(db),
    isClient: has("createQueryRunner"),
    isTransaction: (db) => (db.queryRunner ?? db).isTransactionActive === true,
    run: (db, text, values) => db.query(text, values),
  },
  {
    // A pool or a client of pg, or PGlite or its transaction.
    name: "driver",
    matches: (db) => has("query")(db) && ("totalCount" in db || has("escapeLiteral")(db) || has("exec")(db)),
    isClient: (db) => isPgPool(db) || isPglite(db),
    isTransaction: (db) => !("totalCount" in db || "waitReady" in db) && db.getTransactionStatus?.() !== "I",
    run: (db, text, values) => db.query(text, values).then(rowsOf),
  },
];

export const libraryNames = "pg, postgres, Prisma 7 or 8, Drizzle, Kysely, Knex, TypeORM or PGlite";

export function adapterOf(db: unknown): Adapter | undefined {
  return adapters.find((adapter) => adapter.matches(db ?? {}));
}
