// The type of the transaction object that a handler gets from each kind of client.

import type { ConnectionOf, Foreign, Pool } from "./pool.ts";

type Body<Tx> = (tx: Tx) => Foreign;

/**
 * What a handler gets from a client: a handle in the shape of a `PoolClient` from a `Pool` of pg, and otherwise the
 * library's own transaction object. A transaction gives itself.
 */
export type TransactionOf<Client> = unknown extends Opened<Client> ? Client : Opened<Client>;

/** The argument of the function that a client runs in a transaction, or `unknown`. */
type Opened<Client> = Client extends Pool
  ? ConnectionOf<Client>
  : Client extends { readonly manager: infer Manager; createQueryRunner: Foreign }
    ? Manager
    : Client extends { $transaction(body: Body<infer Tx>, options?: Foreign): Foreign }
      ? Tx
      : Client extends { unsafe: Foreign; begin(options: string, body: Body<infer Tx>): Foreign }
        ? Tx
        : Client extends { selectFrom: Foreign; transaction(): { execute(body: Body<infer Tx>): Foreign } }
          ? Tx
          : Client extends { transaction(body: Body<infer Tx>, options?: Foreign): Foreign }
            ? Tx
            : unknown;
