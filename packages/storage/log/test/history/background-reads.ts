// Background reads that race with changes to the log. Results are checked on completion, and later
// full reads check for side effects.

import type { Offset } from "@varve/model";
import { DiskError } from "@varve/runtime";
import type { Random } from "@varve/sim";
import type { PartitionLog } from "../../src/log.ts";
import { type PartitionModel, Violation } from "./model.ts";
import type { Step } from "./steps.ts";

const lookBytesMax = 1_000;
const looksPerStep = 0.25;

/** Inserts background reads among the steps. */
export function drawLooks(random: Random, steps: readonly Step[], partitions: number): readonly Step[] {
  return steps.flatMap((step): readonly Step[] => {
    if (!random.chance(looksPerStep)) return [step];
    return [{ kind: "look", partition: random.below(partitions), part: random.fraction() }, step];
  });
}

export class Looks {
  readonly #isOver: () => boolean;
  #failure: { readonly error: unknown } | undefined;

  /** @param isOver whether to ignore results, after a crash or a disk failure. */
  constructor(isOver: () => boolean) {
    this.#isOver = isOver;
  }

  /** Starts a read at a fraction of the log. */
  begin(model: PartitionModel, log: PartitionLog, part: number): void {
    const from = Math.floor(model.start + part * (model.end - model.start));
    this.#look(model, log, from as Offset).catch((error: unknown) => {
      this.#failure ??= { error };
    });
  }

  /** @throws if a read returned an invalid result. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #look(model: PartitionModel, log: PartitionLog, from: Offset): Promise<void> {
    try {
      const result = await log.read(from, lookBytesMax, log.logEnd);
      if (result.kind === "damaged" && !this.#isOver())
        throw new Violation(`${model.name}: a read at ${from} finds corruption: ${result.error.message}`);
    } catch (error) {
      // The log may have been dropped, or the read may hit an injected error.
      if (error instanceof Violation || !(error instanceof DiskError || log.offline !== undefined || this.#isOver()))
        throw error;
    }
  }
}
