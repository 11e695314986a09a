// Learns when a transaction of Drizzle ends. Drizzle keeps no such state, and a transaction's object goes on sending
// to its connection, which by then may be in another transaction. No statement can detect that on the server.

import type { Foreign } from "./pool.ts";

const ended = new WeakSet<object>();
const watchedPrototypes = new WeakSet<object>();

/** Whether `tx`, or the outermost transaction around it, has ended. Only those begun after the first call are known. */
export function hasEnded(tx: Foreign): boolean {
  watchTransactions(tx.session);
  watchTransactions(tx);
  return ended.has(tx);
}

/** Wraps the method `transaction` of the object's class. The wrapper only notes the end of each transaction. */
export function watchTransactions(owner: Foreign): void {
  const prototype = Object.getPrototypeOf(owner);
  if (watchedPrototypes.has(prototype)) return;
  watchedPrototypes.add(prototype);
  const original = prototype.transaction;
  prototype.transaction = function transaction(body: (tx: object) => unknown, ...rest: unknown[]) {
    const noting = async (tx: object) => {
      if (ended.has(this)) ended.add(tx);
      try {
        return await body(tx);
      } finally {
        ended.add(tx);
      }
    };
    return original.call(this, noting, ...rest);
  };
}
