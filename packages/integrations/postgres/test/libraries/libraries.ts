// The database libraries that are installed with the package, each behind one interface.

import { PGlite } from "@electric-sql/pglite";
import { transaction } from "@varve/postgres";
import { sql as drizzleSql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { drizzle as drizzleOnPostgres } from "drizzle-orm/postgres-js";
import knex from "knex";
import { Kysely, sql as kyselySql, PostgresDialect } from "kysely";
import pg from "pg";
import postgres from "postgres";
import { DataSource } from "typeorm";

// biome-ignore lint/suspicious/noExplicitAny: each library has its own types
export type Foreign = any;
export type Body = (tx: Foreign) => Promise<unknown>;

export interface Client extends AsyncDisposable {
  /** What an application passes to `sink` and `once`. */
  readonly db: Foreign;
  /** Runs the application's own transaction. */
  transaction(body: Body): Promise<unknown>;
  /** Sends a statement at once, also if the library's queries are lazy. */
  run(tx: Foreign, text: string): Promise<unknown>;
  /** Runs the library's nested transaction. Kysely and PGlite have none. */
  readonly nest?: (tx: Foreign, body: Body) => Promise<unknown>;
}

export interface Library {
  readonly name: string;
  open(url: string, connectionsMax: number): Promise<Client>;
}

const poolOf = (connectionString: string, max: number) => new pg.Pool({ connectionString, max }).on("error", () => {});
const sqlOf = (url: string, max: number) => postgres(url, { max, onnotice() {} });
const query = async (tx: Foreign, text: string) => tx.query(text);
const nest = async (tx: Foreign, body: Body) => tx.transaction(body);

function clientOf(db: Foreign, run: Client["run"], close: () => Promise<unknown>, more: Partial<Client> = {}): Client {
  const dispose = async () => void (await close());
  return { db, run, nest, transaction: (body) => db.transaction(body), [Symbol.asyncDispose]: dispose, ...more };
}

const runOnDrizzle = async (tx: Foreign, text: string) => tx.execute(drizzleSql.raw(text));

export const pgLibrary: Library = {
  name: "pg",
  async open(url, max) {
    const pool = poolOf(url, max);
    return clientOf(pool, query, () => pool.end(), {
      transaction: (body) => transaction(pool, body),
      // A repository that is written for Drizzle, and is given the handler's connection.
      nest: (tx, body) => drizzle(tx).transaction(() => body(tx)),
    });
  },
};

export const drizzleLibrary: Library = {
  name: "Drizzle on pg",
  async open(url, max) {
    const pool = poolOf(url, max);
    return clientOf(drizzle(pool), runOnDrizzle, () => pool.end());
  },
};

export const serverLibraries: readonly Library[] = [
  pgLibrary,
  drizzleLibrary,
  {
    name: "postgres",
    async open(url, max) {
      const sql = sqlOf(url, max);
      const run = async (tx: Foreign, text: string) => tx.unsafe(text).execute();
      return clientOf(sql, run, () => sql.end({ timeout: 1 }), {
        transaction: (body) => sql.begin(body),
        nest: (tx, body) => tx.savepoint(body),
      });
    },
  },
  {
    name: "Drizzle on postgres",
    async open(url, max) {
      const sql = sqlOf(url, max);
      return clientOf(drizzleOnPostgres(sql), runOnDrizzle, () => sql.end({ timeout: 1 }));
    },
  },
  {
    name: "Kysely",
    async open(url, max) {
      const pool = poolOf(url, max).on("connect", (client) => client.on("error", () => {}));
      const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
      const run = (tx: Foreign, text: string) => kyselySql.raw(text).execute(tx);
      return clientOf(db, run, () => db.destroy(), {
        transaction: (body) => db.transaction().execute(body),
        nest: undefined,
      });
    },
  },
  {
    name: "Knex",
    async open(url, max) {
      const db = knex({ client: "pg", connection: url, pool: { min: 0, max }, log: { warn() {} } });
      const run = async (tx: Foreign, text: string) => tx.raw(text);
      return clientOf(db, run, () => db.destroy());
    },
  },
  {
    name: "TypeORM",
    async open(url, poolSize) {
      const db = await new DataSource({ type: "postgres", url, poolSize }).initialize();
      return clientOf(db, query, () => db.destroy());
    },
  },
];

/** Ignores the server: each client is an empty database of its own. */
export const pgliteLibrary: Library = {
  name: "PGlite",
  async open() {
    const db = new PGlite();
    return clientOf(db, query, () => db.close(), { nest: undefined });
  },
};
