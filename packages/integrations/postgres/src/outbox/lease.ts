// Elects one active relay for each database, by a lease in the state row. The lease only saves work: fencing
// keeps the result exact if two relays believe that they hold it.

import { randomUUID } from "node:crypto";
import type { Database } from "../database/database.ts";
import { literal } from "./literal.ts";
import type { OutboxTables } from "./tables.ts";

/**
 * How long the active relay's lease lasts without renewal. A relay that dies or freezes is replaced after this
 * long.
 */
const leaseMs = 6_000;
export const renewalMs = 2_000;

export class Lease {
  readonly #holder = literal(randomUUID());
  readonly #table: string;

  constructor({ state }: OutboxTables) {
    this.#table = state;
  }

  /**
   * Tries to become the outbox's active relay.
   * @returns whether this relay now holds the lease.
   */
  async claim(database: Database, signal: AbortSignal): Promise<boolean> {
    const sql = `UPDATE ${this.#table} SET holder = ${this.#holder}, seen_at = now()
      WHERE holder IS NULL OR seen_at NOT BETWEEN now() - interval '${leaseMs} ms' AND now() + interval '${leaseMs} ms' RETURNING 1`;
    return (await database.query(sql, [], signal)).length > 0;
  }

  /**
   * Extends this relay's lease.
   * @param problem what `outbox.status` shows. Null clears it, and undefined leaves it.
   * @returns false if another relay has claimed the lease.
   */
  async renew(database: Database, problem: string | null | undefined, signal: AbortSignal): Promise<boolean> {
    return (await this.#update(database, "seen_at = now()", problem, signal)).length > 0;
  }

  /** Lets another relay claim the lease at once. */
  async release(database: Database, problem: string | undefined): Promise<void> {
    await this.#update(database, "holder = NULL", problem, undefined);
  }

  #update(database: Database, assignment: string, problem: string | null | undefined, signal: AbortSignal | undefined) {
    const sql = `UPDATE ${this.#table} SET ${assignment}, problem = ${problem === undefined ? "problem" : literal(problem)}
      WHERE holder = ${this.#holder} RETURNING 1`;
    return database.query(sql, [], signal);
  }
}
