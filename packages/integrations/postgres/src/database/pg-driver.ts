// Runs transactions on connections of pg that Varve holds itself, so that it can close one that has gone silent.

import { Semaphore, untilAborted } from "@varve/runtime";
import type { Driver, Session, TransactionPlan } from "./driver.ts";
import { followNested, pgHandle } from "./handles.ts";
import { type Foreign, ignore } from "./pool.ts";
import { blameOf, outage } from "./sql-errors.ts";

/** A pool of pg connections, such as a `Pool` or the one inside Knex. */
export interface ConnectionSource {
  /** The same object for all sources of one pool. */
  readonly pool: object;
  readonly connectionsMax: number;
  connect(): Promise<{ readonly client: Foreign; release(destroy?: boolean): void }>;
  /** What the library would add to BEGIN, such as an isolation level. */
  readonly modes?: string;
  /** Calls `use` with the library's transaction object on this handle. Its BEGIN and COMMIT do not reach the server. */
  bind<T>(handle: Foreign, use: (tx: Foreign) => Promise<T>): Promise<T>;
}

/** For each pool, the turns of handlers. There is one less than it has connections, so that they cannot deadlock it. */
const turns = new WeakMap<object, Semaphore>();

export class PgDriver implements Driver {
  readonly #sourceOf: () => ConnectionSource;

  /** @param sourceOf is called for each request, since TypeORM has no pool until it is initialized. */
  constructor(sourceOf: () => ConnectionSource) {
    this.#sourceOf = sourceOf;
  }

  runAlone<Row>(plan: TransactionPlan, text: string): Promise<readonly Row[]> {
    return this.#withConnection(plan, async (client) => {
      const results: Foreign = await client.query([...plan.opening, text].join("; "));
      return [results].flat().at(-1).rows;
    });
  }

  async transact<T>(plan: TransactionPlan, body: (session: Session) => Promise<T>): Promise<T> {
    const { opening, closing, guard, signal } = plan;
    const { pool, connectionsMax, bind, modes = "" } = this.#sourceOf();
    if (!turns.has(pool)) turns.set(pool, new Semaphore(Math.max(1, connectionsMax - 1)));
    using _turn = plan.leavesSpare ? await turns.get(pool)!.acquire(signal) : undefined;
    return await this.#withConnection(plan, (client, keep) => {
      const bare = pgHandle(client, guard);
      return bind(bare, async (tx) => {
        const handle = tx === bare ? tx : followNested(tx, guard);
        const run = async (text: string, values: readonly unknown[]) => (await client.query(text, [...values])).rows;
        try {
          await client.query([`BEGIN ${modes}`, ...opening].join("; "));
          const result = await body({ handle, run });
          await client.query([...closing, "COMMIT"].join("; "));
          return result;
        } catch (error) {
          await client.query("ROLLBACK").catch(() => Promise.reject(outage(error)));
          // A failover may have made the connection read-only.
          if (blameOf(error) !== "outage") keep();
          throw error;
        }
      });
    });
  }

  /** Lends a connection to `use`. If that fails without calling `keep`, or is abandoned, the connection is closed. */
  async #withConnection<T>(
    { signal, noteConnected }: TransactionPlan,
    use: (client: Foreign, keep: () => void) => Promise<T>,
  ): Promise<T> {
    const connecting = this.#sourceOf()
      .connect()
      .catch((error: unknown) => Promise.reject(outage(error)));
    const { client, release } = await untilAborted(connecting, signal).catch((error: unknown) => {
      connecting.then((late) => late.release(), ignore);
      throw error;
    });
    noteConnected();
    client.on("error", ignore);
    let isReusable = false;
    const keep = () => (isReusable = true);
    try {
      const result = await untilAborted(use(client, keep), signal);
      keep();
      return result;
    } finally {
      if (isReusable) client.off("error", ignore);
      release(!isReusable);
    }
  }
}
