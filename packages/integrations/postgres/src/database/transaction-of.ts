// The type of the transaction object that a handler gets from each kind of client.

import type { ConnectionOf, Pool } from "./pool.ts";

// biome-ignore lint/suspicious/noExplicitAny: only `any` matches every library's callbacks and options
type Any = any;
type Body<Tx> = (tx: Tx) => Any;

/**
 * What a handler gets from a client: a handle in the shape of a `PoolClient` from a `Pool` of pg, and otherwise the
 * library's own transaction object. A transaction gives itself.
 */
export type TransactionOf<Client> = unknown extends Opened<Client> ? Client : Opened<Client>;

/** The argument of the function that a client runs in a transaction, or `unknown`. */
type Opened<Client> = Client extends Pool
  ? ConnectionOf<Client>
  : Client extends { readonly manager: infer Manager; createQueryRunner: Any }
    ? Manager
    : Client extends { $transaction(body: Body<infer Tx>, options?: Any): Any }
      ? Tx
      : Client extends { unsafe: Any; begin(options: string, body: Body<infer Tx>): Any }
        ? Tx
        : Client extends { selectFrom: Any; transaction(): { execute(body: Body<infer Tx>): Any } }
          ? Tx
          : Client extends { transaction(body: Body<infer Tx>, options?: Any): Any }
            ? Tx
            : unknown;
