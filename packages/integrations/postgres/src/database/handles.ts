// The objects that handlers get in place of a bare connection. Each passes its statements through a guard.

import type { Guard, Nesting } from "./guard.ts";
import { type Foreign, ignore } from "./pool.ts";
import { parseControl } from "./savepoints.ts";
import { TransactionEnded, TransactionError } from "./sql-errors.ts";

const noRows = () => ({ rows: [], rowCount: 0, fields: [] });

/** Returns a view of `target` with some members replaced. The other methods still run on `target` itself. */
function overlay(target: Foreign, members: Readonly<Record<string, unknown>>): Foreign {
  return new Proxy(target, {
    get(_, key) {
      if (typeof key === "string" && Object.hasOwn(members, key)) return members[key];
      const member = target[key];
      return typeof member === "function" && key !== "constructor" ? member.bind(target) : member;
    },
  });
}

/** The key of the method that runs a function in a savepoint, on a handle whose library has none. */
export const nestedKey = "varve.transaction";

/** Builds the method for a nested transaction on a handle of pg or PGlite. */
function savepointMethod(query: (text: string) => Foreign, guard: Guard, handleOf: () => Foreign): Foreign {
  const transact = async (body: () => unknown) => {
    await query("BEGIN");
    try {
      const result = await body();
      await query("COMMIT");
      return result;
    } catch (error) {
      await query("ROLLBACK");
      throw error;
    }
  };
  return guard.nested(transact, { isHidden: false, handleOf });
}

/** Has the guard follow the nested transactions of a library that runs on a guarded handle. */
export function followNested(tx: Foreign, guard: Guard): Foreign {
  const handleOf = (inner: Foreign) => (inner === tx ? tx : followNested(inner, guard));
  const value = guard.nested(tx.transaction.bind(tx), { isHidden: false, handleOf });
  return Object.defineProperty(tx, "transaction", { value, configurable: true, writable: true });
}

/** Guards a client of pg. The handle also passes for a pool of one connection, as a repository may expect. */
export function pgHandle(client: Foreign, guard: Guard): Foreign {
  // Statements wait here and not in pg's queue, so that none runs once an earlier one has ended the transaction.
  let lastFailed = Promise.resolve(false);
  const run = (config: Foreign, values: unknown) =>
    guard.run(typeof config === "string" ? config : (config?.text ?? ""), (replacement) => {
      const result = lastFailed.then(async (hasFailed) => {
        // pg reports an error before it learns the transaction's status.
        if (hasFailed) await client.query("");
        if (client.getTransactionStatus?.() === "I") throw new TransactionEnded();
        return replacement === undefined ? client.query(config, values) : client.query(replacement);
      });
      lastFailed = Promise.allSettled([result]).then(([{ status }]) => status === "rejected");
      return result;
    });
  const query = (config: Foreign, values?: Foreign, callback?: Foreign) => {
    // A cursor or a COPY stream is its own result.
    if (typeof config?.submit === "function") {
      run(config, callback ?? values).catch((error: unknown) => config.handleError(error, client.connection));
      // An open cursor would keep the ROLLBACK waiting. A stream of pg-query-stream has one inside.
      guard.cleanups.push(() => (config.cursor ?? config).close?.(ignore));
      return config;
    }
    const done = typeof values === "function" ? values : callback;
    const result = run(config, done === values ? undefined : values).then((given) => given ?? noRows());
    return done === undefined ? result : void result.then((given) => done(null, given), done);
  };
  const asPool = { connect: async () => handle, release: ignore, end: async () => {} };
  const nested = savepointMethod(query, guard, () => handle);
  const handle: Foreign = overlay(client, { ...asPool, query, [nestedKey]: nested });
  return handle;
}

/** Guards a transaction of PGlite. */
export function pgliteHandle(tx: Foreign, guard: Guard): Foreign {
  const guarded =
    (method: string) =>
    async (text: string | readonly string[], ...rest: unknown[]) => {
      const send = (replacement: string | undefined) =>
        replacement === undefined ? tx[method](text, ...rest) : tx.exec(replacement).then(() => undefined);
      return (await guard.run(String(text), send)) ?? (method === "exec" ? [] : noRows());
    };
  const query = guarded("query");
  const methods = { query, exec: guarded("exec"), sql: guarded("sql"), rollback: () => query("ROLLBACK") };
  const handle: Foreign = overlay(tx, { ...methods, [nestedKey]: savepointMethod(query, guard, () => handle) });
  return handle;
}

/** Guards the `sql` of a transaction of postgres. Its queries are lazy, and pass their `handler` once they run. */
export function postgresHandle(sql: Foreign, guard: Guard, noteRollback?: () => void): Foreign {
  const guarded = (query: Foreign) => {
    const { handler } = query ?? {};
    if (typeof handler !== "function") return query;
    const send = (replacement: string | undefined) => {
      if (replacement !== undefined)
        Object.assign(query, { strings: [replacement], options: { ...query.options, prepare: false, simple: true } });
      // A query that is read as a cursor never settles as a promise, but every query ends in one of these methods.
      return new Promise((resolve, reject) => {
        for (const [name, notify] of Object.entries({ resolve, reject })) {
          const settle = query[name].bind(query);
          query[name] = (outcome: unknown) => {
            notify(outcome);
            settle(outcome);
          };
        }
        handler(query);
      });
    };
    const run = () =>
      guard.run(query.strings.join("$"), send).then(
        () => query.settled || query.resolve([]),
        (error) => query.settled || query.reject(error),
      );
    query.handler = Object.assign(run, handler);
    return query;
  };
  const nesting: Nesting = { isHidden: true, handleOf: (inner, note) => postgresHandle(inner, guard, note) };
  const rollback = async () => {
    if (noteRollback === undefined) return guarded(sql.unsafe("ROLLBACK"));
    noteRollback();
    return sql.rollback();
  };
  return new Proxy(sql, {
    apply: (_, __, args) => guarded(sql(...args)),
    get(_, key) {
      const member = sql[key];
      if (typeof member !== "function") return member;
      if (key === "savepoint" || key === "begin") return guard.nested(member, nesting);
      if (key === "rollback") return rollback;
      const makesQuery = key === "unsafe" || key === "file" || key === "batch";
      return makesQuery ? (...args: unknown[]) => guarded(member(...args)) : member;
    },
  });
}

/** Guards a transaction of Kysely, whose statements all pass its executor. */
export function kyselyHandle(tx: Foreign, guard: Guard): Foreign {
  // A plugin gives the handle an executor of its own. Objects that derive from it, as by `withSchema`, keep only the plugin.
  const transformQuery = ({ node }: Foreign) => {
    if (node.kind !== "RawNode") guard.check();
    return node;
  };
  const handle = tx.withPlugin({ transformQuery, transformResult: ({ result }: Foreign) => result });
  const executor = handle.getExecutor();
  const execute = executor.executeQuery.bind(executor);
  executor.executeQuery = async (query: Foreign, ...rest: unknown[]) =>
    (await guard.run(query.sql, (sql) => execute(sql === undefined ? query : { ...query, sql }, ...rest))) ?? noRows();
  return handle;
}

/** Guards a transaction of Prisma 7. Its operations are lazy, and run once they are awaited. */
export function prisma7Handle(tx: Foreign, guard: Guard): Foreign {
  const guarded = (method: string, owner: Foreign) => {
    const member = owner[method];
    if (typeof member !== "function") return member;
    return (...args: Foreign[]) => {
      const operation = member.apply(owner, args);
      if (operation?.[Symbol.toStringTag] !== "PrismaPromise") return operation;
      const text = method.includes("Raw") ? String(args[0]?.sql ?? args[0]) : "";
      let result: Promise<unknown> | undefined;
      const run = () => {
        result ??= guard.run(text, (sql) => (sql === undefined ? operation : tx.$executeRawUnsafe(sql)));
        return result;
      };
      return overlay(operation, {
        // biome-ignore lint/suspicious/noThenProperty: the operation is a thenable
        then: (resolve: Foreign, reject: Foreign) => run().then(resolve, reject),
        catch: (reject: Foreign) => run().catch(reject),
        finally: (settle: Foreign) => run().finally(settle),
      });
    };
  };
  const nesting = { isHidden: true, handleOf: (inner: Foreign) => prisma7Handle(inner, guard) };
  return new Proxy(tx, {
    get(_, key) {
      if (typeof key !== "string" || key.startsWith("_")) return tx[key];
      if (key === "$transaction" && tx[key] !== undefined) return guard.nested(tx[key].bind(tx), nesting);
      if (typeof tx[key]?.findMany !== "function") return guarded(key, tx);
      return new Proxy(tx[key], {
        get: (model, name) => (typeof name === "string" ? guarded(name, model) : model[name]),
      });
    },
  });
}

/** Guards a transaction of Prisma 8, which by itself rejects statements beside a nested transaction, or after one. */
export function prisma8Handle(tx: Foreign, guard: Guard): Foreign {
  // Raw SQL starts at the context that `tx` inherits from. Varve keeps using `tx` itself.
  const context = Object.getPrototypeOf(tx);
  const { query, execute } = context;
  Object.assign(tx, { query });
  let started = 0;
  const checked =
    (method: Foreign) =>
    (...args: unknown[]) => {
      guard.check();
      started += 1;
      return method(...args);
    };
  // The guard does not see the ORM's statements finish, so it could not tell whose a raw rollback would undo.
  const plain =
    (method: Foreign) =>
    (plan: Foreign, ...rest: unknown[]) => {
      const { verb = "set" } = parseControl(plan?.ast?.kind === "raw-query" ? tx.toSql(plan).sql : "") ?? {};
      if (verb === "set") return method(plan, ...rest);
      throw new TransactionError(`raw SQL must not ${verb.toUpperCase()} here; nest with tx.transaction(…)`);
    };
  Object.assign(context, { query: checked(plain(query)), execute: checked(plain(execute)) });
  const checkedModels = (owner: Foreign): Foreign =>
    new Proxy(Object.create(owner), {
      get(_, key) {
        const member = owner[key];
        if (typeof member === "function") return checked(member.bind(owner));
        return typeof member === "object" && member !== null ? checkedModels(member) : member;
      },
    });
  // Without a round trip, a savepoint or its rollback would overtake statements that have only just started.
  const roundTrip = (on: Foreign) => on.query(on.raw.sql`SELECT '' AS json`.returnsRow({ json: "pg/text@1" }).build());
  const transaction = async (body: Foreign, ...rest: unknown[]) => {
    for (let sent = 0; sent < started; await roundTrip(tx)) sent = started;
    const guarded = async (inner: Foreign) => {
      try {
        return await body(prisma8Handle(inner, guard));
      } catch (error) {
        await roundTrip(inner).then(ignore, ignore);
        throw error;
      }
    };
    return tx.transaction(guarded, ...rest);
  };
  return Object.assign(Object.create(tx), { query: context.query, orm: checkedModels(tx.orm), transaction });
}
