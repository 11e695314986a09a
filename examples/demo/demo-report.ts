// The lines that `npm start` prints.

import process from "node:process";

export const isTerminal = process.stdout.isTTY === true;
const redrawMs = 100;

export const bold = (text: string) =>
  isTerminal && process.env.NO_COLOR === undefined ? `\u001b[1m${text}\u001b[22m` : text;
export const dim = (text: string) =>
  isTerminal && process.env.NO_COLOR === undefined ? `\u001b[2m${text}\u001b[22m` : text;

export function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Prints one step of the report. */
export function report(label: string, outcome: string): void {
  say(`${isTerminal ? "\r\u001b[K" : ""}  ${bold(label.padEnd(9))} ${outcome}`);
}

/** Shows live progress on a terminal. Returns a function that stops it. */
export function watch(label: string, outcome: () => string): () => void {
  if (!isTerminal) return () => undefined;
  const timer = setInterval(
    () => process.stdout.write(`\r\u001b[K  ${bold(label.padEnd(9))} ${outcome()} …`),
    redrawMs,
  );
  return () => clearInterval(timer);
}

/** `partition 1`, `partitions 0 and 2` */
export function partitionList(partitions: Iterable<number>): string {
  const sorted = [...partitions].sort((a, b) => a - b);
  const last = sorted.pop();
  if (last === undefined) return "no partition";
  return sorted.length === 0 ? `partition ${last}` : `partitions ${sorted.join(", ")} and ${last}`;
}
