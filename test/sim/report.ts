// The report on a batch of seeds: counters, failed seeds with their repro commands, and a summary.

import { kafkaOperationsCounter } from "./kafka/operations.ts";
import type { SeedOutcome } from "./outcome.ts";
import { missingPaths, pathCounts } from "./paths.ts";
import { isMixed, type Preset } from "./presets.ts";
import { meetingsMin, pairTable } from "./product/pairs.ts";

/** A batch of at least this many seeds must cover every fault and recovery path. */
const completeSeedsMin = 1_000;
const tailLines = 40;

export class Report {
  readonly #preset: Preset;
  readonly #startedMs: number;
  readonly #print: (text: string) => void;
  readonly #outcomes = new Map<number, SeedOutcome>();
  #failures = 0;
  readonly #counts = new Map<string, number>();
  #repeats = 0;

  constructor(preset: Preset, startedMs: number, print: (text: string) => void) {
    this.#preset = preset;
    this.#startedMs = startedMs;
    this.#print = print;
  }

  add(outcome: SeedOutcome): void {
    this.#outcomes.set(outcome.seed, outcome);
    for (const [name, count] of Object.entries(outcome.counts))
      this.#counts.set(name, (this.#counts.get(name) ?? 0) + count);
    if (outcome.violations.length > 0) this.#fail(outcome, [...outcome.tail.slice(-tailLines), ...outcome.violations]);
  }

  /** Checks the second run of a seed against the hash of its first. */
  addRepeat(outcome: SeedOutcome): void {
    this.#repeats++;
    const before = this.#outcomes.get(outcome.seed)?.hash;
    if (before !== outcome.hash)
      this.#fail(outcome, [`the second run has the hash ${outcome.hash}, the first one had ${before}`]);
  }

  get isGood(): boolean {
    if (this.#preset === "kafka" && this.#kafkaOperations === 0) return false;
    return this.#failures === 0 && (!this.#mustBeComplete || this.#missing.length === 0);
  }

  text(nowMs: number): string {
    const seconds = (nowMs - this.#startedMs) / 1_000;
    const outcomes = [...this.#outcomes.values()];
    const sum = (of: (outcome: SeedOutcome) => number) => outcomes.reduce((total, outcome) => total + of(outcome), 0);
    const runs = outcomes.length + this.#repeats;
    const missing = this.#missing;
    const isProduct = this.#preset === "product";
    const last = [
      `sim: ${outcomes.length} ${this.#preset} seeds`,
      `${this.#failures} violations`,
      `${Math.round((runs / seconds) * 3_600)} seeds/h`,
      `${Math.round(sum(({ events }) => events) / seconds)} events/s`,
      `${(sum(({ virtualMs }) => virtualMs) / 3_600_000).toFixed(1)} virtual hours`,
      `${sum(({ operations }) => operations)} operations`,
      ...(this.#preset === "kafka" ? [`${this.#kafkaOperations} Kafka operations`] : []),
      `${this.#repeats} seeds twice`,
      `${missing.length} ${isProduct ? `paths not taken or pairs in fewer than ${meetingsMin} seeds` : "paths not taken"}`,
    ];
    const never =
      missing.length === 0 || (isProduct && !this.#mustBeComplete)
        ? []
        : [
            `${this.#mustBeComplete ? "FAILED" : "note"}: ${isProduct ? "too rare" : "never happened"}: ${missing.join(", ")}`,
          ];
    const fired = `fired: ${[...pathCounts(this.#preset, this.#counts)].map(([name, count]) => `${name} ${count}`).join(", ")}`;
    return `${[...this.#table(), fired, ...never, last.join(", ")].join("\n")}\n`;
  }

  get #kafkaOperations(): number {
    return this.#counts.get(kafkaOperationsCounter) ?? 0;
  }

  get #missing(): readonly string[] {
    return missingPaths(this.#preset, this.#counts);
  }

  get #mustBeComplete(): boolean {
    // The other presets lack some of the clients, so they cannot take every path.
    return ["product", "broker", "cluster", "secure"].includes(this.#preset) && this.#outcomes.size >= completeSeedsMin;
  }

  #table(): readonly string[] {
    if (isMixed(this.#preset)) return pairTable(this.#counts);
    const counters = [...this.#counts]
      .filter(([name]) => !/^(disk|network|store|clock)\.[a-z-]+$|^network\.call\./.test(name))
      .sort(([one], [other]) => (one < other ? -1 : 1));
    const width = Math.max(0, ...counters.map(([name]) => name.length));
    return counters.map(([name, count]) => `  ${name.padEnd(width)}  ${count}`);
  }

  /** Prints immediately, so that a long batch shows failures early. */
  #fail({ seed, features }: SeedOutcome, lines: readonly string[]): void {
    this.#failures++;
    const options = features === undefined ? `--${this.#preset}` : `--${this.#preset} --with ${features.join()}`;
    const text = [
      `seed ${seed} FAILED; again: npm run sim -- ${options} --first-seed ${seed} --trace`,
      ...lines.map((line) => `  ${line}`),
    ];
    this.#print(`${text.join("\n")}\n`);
  }
}
