// Runs a program as a handler, and notes for the model what each of its statements was told.

import { setTimeout as sleep } from "node:timers/promises";
import type { Body, Client, Foreign } from "../libraries/libraries.ts";
import { type Block, type Call, isRolledBack, type Write } from "./model.ts";
import type { NestingStyle, Program, Step, Steps } from "./program.ts";

/** The text of each error that a program throws on purpose. */
export const plannedFailure = "planned failure";

export type Writer = (tx: Foreign, call: number, write: number) => Promise<unknown>;

interface Place {
  readonly tx: Foreign;
  readonly call: number;
  readonly block: Block;
  readonly record: number;
}

export class Handler {
  readonly calls: Call[] = [];
  readonly #program: Program;
  readonly #client: Client;
  readonly #writer: Writer;
  readonly #thrown = new Set<Step>();
  /** Everything that may go on after its call has ended. */
  readonly #branches: Promise<unknown>[] = [];
  #savepoints = 0;

  constructor(program: Program, client: Client, writer: Writer) {
    this.#program = program;
    this.#client = client;
    this.#writer = writer;
  }

  async handle(tx: Foreign, records: readonly number[]): Promise<void> {
    const { steps, isConcurrent } = this.#program;
    const block: Block = { parent: undefined, hasFailed: false };
    const call = this.calls.push({ records, root: block, writes: [] }) - 1;
    const apply = (record: number) => this.#track(this.#steps(steps, { tx, call, block, record }));
    await failing(block, async () => {
      await this.#track(this.#write({ tx, call, block, record: 0 }));
      if (isConcurrent) await Promise.all(records.map(apply));
      else for (const record of records) await apply(record);
    });
  }

  /** Waits for the branches and the late writes of all calls. */
  async settled(): Promise<void> {
    while (this.#branches.length > 0) await this.#branches.pop();
  }

  #track<T>(branch: Promise<T>): Promise<T> {
    this.#branches.push(branch.catch(() => {}));
    return branch;
  }

  async #steps(steps: Steps, place: Place): Promise<void> {
    for (const step of steps) await this.#step(step, place);
  }

  async #step(step: Step, place: Place): Promise<unknown> {
    const { tx, record } = place;
    switch (step.kind) {
      case "write":
        return this.#write(place);
      case "query":
        return this.#client.run(tx, `SELECT pg_sleep(${step.ms / 1_000})::text`);
      case "timer":
        return sleep(step.ms);
      case "late":
        return void this.#track(step.ms === 0 ? this.#write(place) : sleep(step.ms).then(() => this.#write(place)));
      case "throw":
        if (step.record !== record || this.#thrown.has(step)) return;
        this.#thrown.add(step);
        if (step.isSql) return this.#client.run(tx, `SELECT '${plannedFailure}'::integer`);
        throw new Error(plannedFailure);
      case "catch":
        return this.#steps(step.body, place).catch(catchPlanned);
      case "all":
        return Promise.all(step.branches.map((branch) => this.#track(this.#steps(branch, place))));
      case "nested": {
        const block: Block = { parent: place.block, hasFailed: false };
        const body: Body = (inner) =>
          failing(block, async () => {
            await this.#steps(step.body, { ...place, tx: inner, block });
            if (step.isAbandoned) throw new Error(plannedFailure);
          });
        const nested = failing(block, () => this.#nest(step.style, tx, body));
        return step.isAbandoned ? nested.catch(catchPlanned) : nested;
      }
    }
  }

  async #write({ tx, call, block }: Place): Promise<void> {
    const write: Write = { block, outcome: "pending" };
    const index = this.calls[call]!.writes.push(write) - 1;
    try {
      await this.#writer(tx, call, index);
      write.outcome = isRolledBack(block) ? "unknown" : "acknowledged";
    } catch (error) {
      // Prisma 8 also rejects a query that has run, if its transaction ends before the rows are read.
      write.outcome = textOf(error).includes("Consume query results") ? "unknown" : "rejected";
      throw error;
    }
  }

  async #nest(style: NestingStyle, tx: Foreign, body: Body): Promise<unknown> {
    const { nest, run } = this.#client;
    if (style === "library") return nest!(tx, body);
    const name = `s${++this.#savepoints}`;
    const [begin, commit, rollBack] =
      style === "begin"
        ? ["BEGIN", "COMMIT", "ROLLBACK"]
        : [`SAVEPOINT ${name}`, `RELEASE SAVEPOINT ${name}`, `ROLLBACK TO SAVEPOINT ${name}`];
    await run(tx, begin);
    try {
      await body(tx);
    } catch (error) {
      await run(tx, rollBack);
      throw error;
    }
    return run(tx, commit);
  }
}

/** An application catches only the failures that it expects. */
function catchPlanned(error: unknown): void {
  if (!textOf(error).includes(plannedFailure)) throw error;
}

async function failing(block: Block, body: () => Promise<unknown>): Promise<void> {
  try {
    await body();
  } catch (error) {
    block.hasFailed = true;
    throw error;
  }
}

/** The names and messages of an error and of its causes. */
export function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return `${error.name}: ${error.message}${error.cause === undefined ? "" : `; ${textOf(error.cause)}`}`;
}
