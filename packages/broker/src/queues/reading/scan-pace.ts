// Slows down the reads for workers while many jobs of many keys are blocked. Those keys can keep the workers busy,
// so reading at full speed would mostly cost memory.

import type { JobQueue } from "@varve/coordinators";
import { fillRatio } from "../../budget/forecast.ts";
import type { BrokerContext } from "../../context.ts";

const intervalMs = 50;
/**
 * The fill ratio of the node's memory budget from which a queue with many blocked jobs reads further records only
 * once no job has started for `workingMs`.
 */
const budgetFillMax = 0.5;
const workingMs = 1_000;

export class ScanPace {
  readonly #broker: BrokerContext;
  readonly #queue: { readonly jobs: JobQueue; readonly lastServedMs: number };
  #scannedMs = Number.NEGATIVE_INFINITY;

  constructor(broker: BrokerContext, queue: { readonly jobs: JobQueue; readonly lastServedMs: number }) {
    this.#broker = broker;
    this.#queue = queue;
  }

  /** The monotonic time before which the queue does not read for its workers. */
  get nextScanMs(): number {
    const { jobs, lastServedMs } = this.#queue;
    if (!jobs.hasManyBlocked) return 0;
    // A backlog that is being worked off must not fill the node with jobs that could as well wait in the log.
    const isSparing = jobs.counts.locked > 0 && fillRatio(this.#broker.memory.current.own) >= budgetFillMax;
    return Math.max(this.#scannedMs + intervalMs, isSparing ? lastServedMs + workingMs : 0);
  }

  scanned(): void {
    this.#scannedMs = this.#broker.clock.monotonicMs();
  }
}
