// Notices the end of an application's transaction, where its library shows that.

import type { Foreign } from "./pool.ts";

const watched = new WeakMap<object, Set<() => void>>();

/**
 * Calls `ended` once, when the transaction that is open on a client of pg has committed or rolled back. It is a
 * hint: other libraries have no such event, and pg has none if the next transaction is already queued.
 */
export function onTransactionEnd(db: Foreign, ended: () => void): void {
  if (typeof db.getTransactionStatus !== "function" || typeof db.on !== "function") return;
  const known = watched.get(db);
  if (known !== undefined) return void known.add(ended);
  const listeners = new Set([ended]);
  const check = () => {
    if (db.getTransactionStatus() !== "I") return;
    db.off("drain", check);
    watched.delete(db);
    for (const listener of listeners) listener();
  };
  watched.set(db, listeners);
  db.on("drain", check);
}
