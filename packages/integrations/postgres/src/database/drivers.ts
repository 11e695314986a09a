// Chooses the driver for an application's client.

import { untilAborted } from "@varve/runtime";
import { invalid } from "../base/options.ts";
import { type Adapter, adapterOf, libraryNames } from "./adapters.ts";
import type { Driver } from "./driver.ts";
import { watchTransactions } from "./drizzle-endings.ts";
import type { Guard } from "./guard.ts";
import { followNested, kyselyHandle, pgliteHandle, postgresHandle, prisma7Handle, prisma8Handle } from "./handles.ts";
import { type ConnectionSource, PgDriver } from "./pg-driver.ts";
import { type Foreign, ignore, isPgPool } from "./pool.ts";
import { outage } from "./sql-errors.ts";

/** Varve's own time limit ends a transaction, so Prisma's must not. This is the longest that a timer takes. */
const neverMs = 2 ** 31 - 1;

/** Whether `db` is a pool or an ORM's client, and so neither a transaction nor a single connection. */
export function isClient(db: Foreign): boolean {
  return adapterOf(db)?.isClient(db) === true;
}

/**
 * Returns the driver for a pool or an ORM's client.
 * @throws {ClusterError} INVALID_CONFIG for anything else, such as a transaction or a single connection.
 */
export function driverOf(call: string, client: Foreign): Driver {
  const driver = isClient(client) ? driverFor(call, adapterOf(client)!, client) : undefined;
  if (driver === undefined) throw invalid(call, `expected the pool or the client of ${libraryNames}`);
  return driver;
}

function driverFor(call: string, adapter: Adapter, client: Foreign): Driver | undefined {
  switch (adapter.name) {
    case "driver":
      if (isPgPool(client)) return new PgDriver(() => poolSource(client));
      return libraryDriver(adapter, (use) => client.transaction(use), pgliteHandle);
    case "postgres":
      return libraryDriver(adapter, (use) => client.begin(use), postgresHandle);
    case "kysely":
      return libraryDriver(adapter, (use) => client.transaction().execute(use), kyselyHandle);
    case "prisma7":
      return libraryDriver(
        adapter,
        (use) => client.$transaction(use, { maxWait: neverMs, timeout: neverMs }),
        prisma7Handle,
      );
    case "prisma8":
      return libraryDriver(adapter, (use) => client.transaction(use, { timeout: null }), prisma8Handle);
    case "drizzle":
      return drizzleDriver(client, driverOf(`${call}: Drizzle's client`, client.session.client));
    case "knex":
      return client.client.driverName === "pg" ? new PgDriver(() => knexSource(client)) : undefined;
    case "typeorm":
      return client.options.type === "postgres" ? new PgDriver(() => typeOrmSource(client)) : undefined;
  }
}

type Begin = <T>(use: (tx: Foreign) => Promise<T>) => Promise<T>;
type HandleOf = (tx: Foreign, guard: Guard) => Foreign;

/** Builds the driver of a library that keeps its connections to itself, and so begins and ends each transaction. */
function libraryDriver(adapter: Adapter, begin: Begin, handleOf: HandleOf): Driver {
  return {
    transact({ opening, closing, guard, signal, noteConnected }, body) {
      const use = async (tx: Foreign) => {
        noteConnected();
        const run = (text: string, values: readonly unknown[]): Foreign => {
          signal.throwIfAborted();
          return adapter.run(tx, text, values as string[]);
        };
        for (const text of opening) await run(text, []);
        const result = await body({ handle: handleOf(tx, guard), run });
        for (const text of closing) await run(text, []);
        // A statement that the guard could not wait for has finished now, and its successor has been rejected.
        const { mistake } = guard;
        if (mistake !== undefined) throw mistake;
        return result;
      };
      const transacting = begin((tx) => untilAborted(use(tx), signal));
      return untilAborted(transacting, signal);
    },
  };
}

/** Builds a driver whose handlers get a transaction of Drizzle, on the handle of the driver beneath it. */
function drizzleDriver(db: Foreign, beneath: Driver): Driver {
  watchTransactions(db.session);
  return {
    transact: (plan, body) =>
      beneath.transact(plan, ({ handle, run }) => {
        // The session on pg sends BEGIN and COMMIT, which the guard drops. The others call one of these methods.
        const enter = (use: (tx: Foreign) => unknown) => use(handle);
        const client = "escapeLiteral" in handle ? handle : { begin: enter, transaction: enter };
        const session = Object.assign(Object.create(Object.getPrototypeOf(db.session)), db.session, { client });
        return session.transaction((tx: Foreign) => body({ handle: followNested(tx, plan.guard), run }));
      }),
  };
}

function poolSource(pool: Foreign): ConnectionSource {
  return {
    pool,
    connectionsMax: pool.options?.max ?? Number.POSITIVE_INFINITY,
    async connect() {
      // A pool emits an error when an idle connection ends, and Node exits unless a listener exists.
      pool.off("error", ignore);
      pool.on("error", ignore);
      const client = await pool.connect();
      return { client, release: (destroy) => client.release(destroy) };
    },
    bind: (handle, use) => use(handle),
  };
}

function typeOrmSource(dataSource: Foreign): ConnectionSource {
  if (!dataSource.isInitialized) throw outage("the DataSource is not initialized");
  const { isolationLevel } = dataSource.options;
  const bind: ConnectionSource["bind"] = (handle, use) =>
    Object.assign(dataSource.createQueryRunner(), { databaseConnection: handle }).manager.transaction(use);
  return {
    ...poolSource(dataSource.driver.master),
    bind,
    modes: isolationLevel && `ISOLATION LEVEL ${isolationLevel}`,
  };
}

function knexSource(knex: Foreign): ConnectionSource {
  const owner = knex.client;
  return {
    pool: owner,
    connectionsMax: owner.pool?.max ?? Number.POSITIVE_INFINITY,
    async connect() {
      const client = await owner.acquireConnection();
      const release = (destroy?: boolean) => {
        if (destroy) Object.assign(client, { __knex__disposed: true }).end().catch(ignore);
        owner.releaseConnection(client);
      };
      return { client, release };
    },
    // By default Knex resolves if `use` rejects without a reason.
    bind: (connection, use) => knex.transaction(use, { connection, doNotRejectOnRollback: false }),
  };
}
