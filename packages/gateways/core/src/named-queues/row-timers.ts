// Runs a task for each row of a table that stays unchanged for a while, and repeats it until it succeeds.

import { ClusterError } from "@varve/model";
import { type Timer, withJitter } from "@varve/runtime";
import type { JsonTable, Row } from "./contract.ts";
import type { NamedHost } from "./host.ts";

export interface RowTimersOptions<Value> {
  readonly host: NamedHost;
  readonly table: JsonTable<Value>;
  /** Before the jitter, which lets one node act before the others. */
  readonly delayMs: number;
  run(row: Row<Value>, signal: AbortSignal): Promise<unknown>;
  /** Called for each failure of `run`. */
  warn(row: Row<Value>, cause: string): void;
}

export class RowTimers<Value> {
  readonly #options: RowTimersOptions<Value>;
  /** By key. */
  readonly #timers = new Map<string, Timer>();

  constructor(options: RowTimersOptions<Value>) {
    this.#options = options;
    options.host.gateway.node.signal.addEventListener("abort", () => {
      for (const timer of this.#timers.values()) timer.cancel();
    });
  }

  /** Replaces the key's timer. @param row undefined to cancel it. */
  set(key: string, row: Row<Value> | undefined): void {
    const { host, delayMs } = this.#options;
    const { ports, node } = host.gateway;
    this.#timers.get(key)?.cancel();
    this.#timers.delete(key);
    if (row === undefined || node.signal.aborted) return;
    const timer = ports.clock.setTimer(withJitter(ports.entropy, delayMs), () => void this.#run(row, timer));
    this.#timers.set(key, timer);
  }

  async #run(row: Row<Value>, timer: Timer): Promise<void> {
    const { host, table, run, warn } = this.#options;
    const { signal } = host.gateway.node;
    try {
      if ((await table.get(row.key, signal))?.version === row.version) await run(row, signal);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ClusterError)) throw error;
      warn(row, error.message);
      if (this.#timers.get(row.key) === timer) this.set(row.key, row);
    }
  }
}
