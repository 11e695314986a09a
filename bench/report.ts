// Formats a row's result as a Markdown table and saves it as JSON.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Figure } from "./figures.ts";
import type { Machine } from "./machine.ts";

export interface RowResult {
  readonly row: string;
  readonly about: string;
  /** ISO 8601. */
  readonly at: string;
  readonly machine: Machine;
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** Pairs included despite interference from other work, which makes the row unreliable. */
  readonly noisyReps: number;
  readonly figures: readonly Figure[];
}

export function saveResult(directory: string, result: RowResult): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, `${result.row}.json`), `${JSON.stringify(result, null, 2)}\n`);
}

export function tableOf({ row, about, noisyReps, figures }: RowResult): string {
  const reps = figures[0]?.reps ?? 0;
  const noise = noisyReps === 0 ? "" : `; ${noisyReps} on a busy machine`;
  const lines = figures.map((figure) => {
    const of = figure.ratio === null ? "value" : "ratio";
    const ratio = figure.ratio === null ? "" : short(figure.ratio);
    const spread = `${of} ${short(figure.min)}–${short(figure.max)}`;
    const holds = figure.holds === null ? (figure.note ?? "") : figure.holds ? "yes" : "NO";
    const cells = [
      figure.name,
      `${short(figure.value)} ${figure.unit}`,
      figure.floor === null ? "" : short(figure.floor),
      ratio,
      spread,
    ];
    return `| ${[...cells, figure.goal, holds].join(" | ")} |`;
  });
  const head = ["| measure | median | floor | ratio | min–max | goal | holds |", "|---|---|---|---|---|---|---|"];
  return [`${row}: ${about} (${reps} pairs${noise})`, "", ...head, ...lines, ""].join("\n");
}

function short(value: number): string {
  return Math.abs(value) >= 100 ? value.toFixed(0) : Number(value.toPrecision(3)).toString();
}
