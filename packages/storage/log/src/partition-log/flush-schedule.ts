// Applies `flush.ms` and `flush.messages` to a log whose acks do not wait for an fsync.

import type { TopicConfig } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { defaultTuning } from "../journal-tuning.ts";

export class FlushSchedule {
  readonly #clock: Clock;
  readonly #flush: () => Promise<void>;
  /** The number of records appended since the last flush began. */
  #records = 0;
  #timer: Timer | undefined;
  #isDue = false;
  #isFlushing = false;

  /**
   * Creates the schedule that applies `flush.ms` and `flush.messages` to one log.
   * @param flush syncs the log, and handles its own errors.
   */
  constructor(clock: Clock, flush: () => Promise<void>) {
    this.#clock = clock;
    this.#flush = flush;
  }

  appended(records: number, config: TopicConfig): void {
    this.#records += records;
    if (this.#records >= config["flush.messages"]) void this.#run();
    // The journal's flusher meets any longer interval.
    else if (config["flush.ms"] < defaultTuning.unsyncedMsMax)
      this.#timer ??= this.#clock.setTimer(config["flush.ms"], () => void this.#run());
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isDue = false;
  }

  async #run(): Promise<void> {
    this.#isDue = true;
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    while (this.#isDue) {
      this.cancel();
      this.#records = 0;
      await this.#flush();
    }
    this.#isFlushing = false;
  }
}
