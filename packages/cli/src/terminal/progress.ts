// A progress line for terminals, and the final throughput summary.

import process from "node:process";
import { grouped, sized } from "./table.ts";

const redrawMs = 200;

export interface Totals {
  readonly records: number;
  readonly bytes: number;
}

export class Progress {
  readonly #startedMs: number = performance.now();
  readonly #timer: NodeJS.Timeout | undefined;

  /**
   * Starts redrawing a progress line on standard error, if that is a terminal.
   * @param totals called on each redraw.
   */
  constructor(isShown: boolean, totals: () => Totals) {
    if (!isShown || process.stderr.isTTY !== true) return;
    this.#timer = setInterval(() => process.stderr.write(`\r\u001b[K${this.describe(totals())}`), redrawMs);
  }

  get seconds(): number {
    return (performance.now() - this.#startedMs) / 1000;
  }

  /** Summarizes throughput, as in `1,000 records, 3.00 MB in 1.2 s (833 records/s, 2.50 MB/s)`. */
  describe({ records, bytes }: Totals): string {
    const { seconds } = this;
    const rate = seconds > 0 ? ` (${grouped(records / seconds)} records/s, ${sized(bytes / seconds)}/s)` : "";
    return `${grouped(records)} ${records === 1 ? "record" : "records"}, ${sized(bytes)} in ${seconds.toFixed(1)} s${rate}`;
  }

  end(): void {
    if (this.#timer === undefined) return;
    clearInterval(this.#timer);
    process.stderr.write("\r\u001b[K");
  }
}
