// Runs transactions on connections of pg that Varve holds itself, so that it can close one that has gone silent.

import { abandonable } from "../base/signals.ts";
import type { Driver, RequestPlan, Session, TransactionPlan } from "./driver.ts";
import { followNested, pgHandle } from "./handles.ts";
import type { Foreign, PooledConnection } from "./pool.ts";
import { blameOf, outage } from "./sql-errors.ts";

/** A pool of pg connections, such as a `Pool` or the one inside Knex. */
export interface ConnectionSource {
  /** The same object for all sources of one pool. */
  readonly pool: object;
  readonly connectionsMax: number;
  readonly isEnded: boolean;
  connect(): Promise<Pick<PooledConnection, "release"> & { readonly client: PooledConnection }>;
  /** What the library would add to BEGIN, such as an isolation level. */
  readonly modes?: string;
  /** Calls `use` with the library's transaction object on this handle. Its BEGIN and COMMIT do not reach the server. */
  bind<T>(handle: Foreign, use: (tx: Foreign) => Promise<T>): Promise<T>;
}

/** For each pool, the number of handlers that hold a connection, and the wake-ups of those that wait to. */
const handlers = new WeakMap<object, { count: number; readonly waiting: Set<() => void> }>();
const ignore = (): void => {};

export class PgDriver implements Driver {
  readonly #source: ConnectionSource;

  constructor(source: ConnectionSource) {
    this.#source = source;
  }

  get isEnded(): boolean {
    return this.#source.isEnded;
  }

  runAlone<Row>(plan: RequestPlan, text: string): Promise<readonly Row[]> {
    return this.#withConnection(plan, async (client) => {
      const results: Foreign = await client.query([...plan.opening, text].join("; "));
      return [results].flat().at(-1).rows;
    });
  }

  async transact<T>(plan: TransactionPlan, body: (session: Session) => Promise<T>): Promise<T> {
    const { opening, closing, guard, signal } = plan;
    using _turn = plan.leavesSpare ? await this.#takeTurn(signal) : undefined;
    return await this.#withConnection(plan, (client, keep) => {
      const bare = pgHandle(client, guard);
      return this.#source.bind(bare, async (tx) => {
        const handle = tx === bare ? tx : followNested(tx, guard);
        const run = async (text: string, values: readonly unknown[]) => (await client.query(text, [...values])).rows;
        try {
          await client.query([`BEGIN ${this.#source.modes ?? ""}`, ...opening].join("; "));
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
    { signal, noteConnected }: RequestPlan,
    use: (client: PooledConnection, keep: () => void) => Promise<T>,
  ): Promise<T> {
    const connecting = this.#source.connect().catch((error: unknown) => Promise.reject(outage(error)));
    const { client, release } = await abandonable(connecting, signal).catch((error: unknown) => {
      connecting.then((late) => late.release(), ignore);
      throw error;
    });
    noteConnected();
    client.on("error", ignore);
    let isReusable = false;
    try {
      const result = await abandonable(
        use(client, () => (isReusable = true)),
        signal,
      );
      isReusable = true;
      return result;
    } finally {
      if (isReusable) client.off("error", ignore);
      release(!isReusable);
    }
  }

  /** Waits until fewer handlers than the pool's size less one hold a connection, so that they cannot deadlock it. */
  async #takeTurn(signal: AbortSignal): Promise<Disposable> {
    const { pool, connectionsMax } = this.#source;
    const held = handlers.get(pool) ?? { count: 0, waiting: new Set() };
    handlers.set(pool, held);
    const pass = () => {
      const [next] = held.waiting;
      if (next === undefined) held.count -= 1;
      else if (held.waiting.delete(next)) next();
    };
    if (held.count < Math.max(1, connectionsMax - 1)) held.count += 1;
    else {
      const { promise, resolve } = Promise.withResolvers<void>();
      held.waiting.add(resolve);
      await abandonable(promise, signal).catch((error: unknown) => {
        if (!held.waiting.delete(resolve)) pass();
        throw error;
      });
    }
    return { [Symbol.dispose]: pass };
  }
}
