// Lets the retry of a search through a partition's records continue where the last attempt stopped.

import type { Leadership } from "@varve/partition";

const searchesMax = 256;

export class SearchProgress {
  /**
   * The range of offsets that each search of a log for a job's record has read without a match, so that
   * a retry can skip it. Keyed by this broker's term as the partition's leader, and then by what is
   * searched for, such as a job id.
   */
  readonly #ruledOut = new WeakMap<Leadership, Map<string, { readonly start: number; readonly end: number }>>();

  /**
   * The offset at which a search of the log for a job's record should begin: `start`, or later if an
   * earlier search has already read that part without a match.
   * @param subject identifies what is searched for, such as a job id.
   */
  resumeAt(leadership: Leadership, subject: string, start: number): number {
    const range = this.#ruledOut.get(leadership)?.get(subject);
    return range !== undefined && range.start <= start ? Math.max(start, range.end) : start;
  }

  ruleOut(leadership: Leadership, subject: string, start: number, end: number): void {
    const searches = this.#ruledOut.get(leadership) ?? new Map();
    searches.delete(subject);
    this.#ruledOut.set(leadership, searches.set(subject, { start, end }));
    if (searches.size > searchesMax) searches.delete(searches.keys().next().value);
  }
}
