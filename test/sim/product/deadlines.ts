// Bounds the wait for each ack or delivery while the load runs. A wait starts again when a declared delay has ended.

import { sleep } from "@varve/runtime";
import type { Place } from "./costs.ts";
import { problem } from "./ledger.ts";
import type { Client, RunContext } from "./workload.ts";

const checkIntervalMs = 500;

export class Deadlines {
  readonly #context: Pick<RunContext, "costs" | "nowMs">;
  readonly #what: string;
  readonly #boundMs: number;
  readonly #waiting = new Map<string, { readonly place: Place; readonly sinceMs: number }>();

  /** @param what names the records that wait, as in "records have no ack". */
  constructor(context: Pick<RunContext, "costs" | "nowMs">, what: string, boundMs: number) {
    this.#context = context;
    this.#what = what;
    this.#boundMs = boundMs;
  }

  /** Starts the wait for a record that is being sent. */
  begin(value: string, place: Place): void {
    this.#waiting.set(value, { place, sinceMs: this.#context.nowMs() });
  }

  end(value: string): void {
    this.#waiting.delete(value);
  }

  /** Ends the wait for a record whose send has failed, if a declared delay explains that. */
  fail(value: string): void {
    const wait = this.#waiting.get(value);
    if (wait !== undefined && this.#context.costs.delayedUntilMs(wait.place) >= wait.sinceMs) this.end(value);
  }

  /** The records that have waited for longer than the bound. */
  overdue(): string[] {
    const { costs, nowMs } = this.#context;
    const late = [...this.#waiting].filter(
      ([, { place, sinceMs }]) => nowMs() - Math.max(sinceMs, costs.delayedUntilMs(place)) > this.#boundMs,
    );
    const names = late.map(([value, { place }]) => `${value} in ${place.topic}-${place.partition}`);
    return problem(`${this.#what} after ${this.#boundMs} ms`, names);
  }

  /** The records that still wait, for the check after the load. */
  unmet(): string[] {
    return problem(this.#what, this.#waiting.keys());
  }
}

/** Resolves when the client shuts down. @throws as soon as a record is overdue. */
export async function enforce({ ports, signal }: Client, all: readonly Pick<Deadlines, "overdue">[]): Promise<void> {
  while (!signal.aborted) {
    const problems = all.flatMap((deadlines) => deadlines.overdue());
    if (problems.length > 0) throw new Error(problems.join("; "));
    await sleep(ports.clock, checkIntervalMs, signal).catch(() => {});
  }
}

/** @returns a function that gives each process a state of its own. No process waits for the records of a killed one. */
export function perProcess<State>(create: (client: Client) => State): (client: Client) => State {
  const states = new WeakMap<Client, State>();
  return (client) => states.get(client) ?? states.set(client, create(client)).get(client)!;
}
