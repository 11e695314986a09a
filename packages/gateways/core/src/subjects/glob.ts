// Redis's patterns: `*`, `?`, `[a-c]`, `[^a]` and `\`. Matching never backtracks past a `*`.

import type { Subject } from "@varve/model";

/**
 * The most characters between two `*` of a pattern, if a `?` or a class is among them. This bounds the work per
 * byte of a subject.
 */
export const globRunLengthMax = 32;

/** The part of a glob that matches one byte: a literal character, or a character class as a set of 256 bits. */
type Token = string | Uint8Array;
/** The part of a glob between two `*`. It is a string if it is all literal. */
type GlobSegment = string | readonly Token[];

export interface Glob {
  /** The literal prefix that every subject matching the pattern starts with. */
  readonly prefix: Subject;
  /** Whether the pattern has no wildcard, and so matches only `prefix`. */
  readonly isExact: boolean;
  /** The most steps that matching takes per byte of a subject. 0 if it compares only the start and the end. */
  readonly stepsPerByte: number;
  matches(subject: Subject): boolean;
}

const anyByte: Token = new Uint8Array(32).fill(0xff);

/** Compiles a Redis glob pattern. Undefined if matching could take more than `globRunLengthMax` steps per byte. */
export function compileGlob(pattern: Subject): Glob | undefined {
  const tokens = tokenize(pattern);
  const runs = tokens.map((run): GlobSegment => (run.every((token) => typeof token === "string") ? run.join("") : run));
  const first = runs[0]!;
  const last = runs.at(-1)!;
  const inner = runs.slice(1, -1).filter((run) => run.length > 0);
  if (inner.some((run) => typeof run !== "string" && run.length > globRunLengthMax)) return undefined;
  const hasStar = runs.length > 1;
  return {
    prefix: typeof first === "string" ? first : first.slice(0, first.findIndex(isWildcard)).join(""),
    isExact: !hasStar && typeof first === "string",
    stepsPerByte: Math.max(0, ...inner.map((run) => (typeof run === "string" ? 1 : run.length))),
    matches(subject) {
      const end = subject.length - last.length;
      if (hasStar ? end < first.length : end !== 0) return false;
      if (!isRunAt(first, subject, 0) || !isRunAt(last, subject, end)) return false;
      // The earliest match of each run leaves the most for the next ones.
      let at = first.length;
      for (const run of inner) {
        const found = findRun(run, subject, at);
        at = found + run.length;
        if (found < 0 || at > end) return false;
      }
      return true;
    },
  };
}

function isWildcard(token: Token): boolean {
  return typeof token !== "string";
}

function tokenize(pattern: Subject): Token[][] {
  const runs: Token[][] = [[]];
  for (let at = 0; at < pattern.length; at += 1) {
    const run = runs.at(-1)!;
    if (pattern[at] === "*") runs.push([]);
    else if (pattern[at] === "?") run.push(anyByte);
    else if (pattern[at] === "[") at = readClass(pattern, at + 1, run);
    else {
      if (pattern[at] === "\\" && at + 1 < pattern.length) at += 1;
      run.push(pattern[at]!);
    }
  }
  return runs;
}

/**
 * Parses a glob's character class, such as `[a-z]`, and appends it to the tokens in `run`.
 * @returns the index of the closing bracket. As in Redis, a class without one takes the rest of the pattern.
 */
function readClass(pattern: Subject, start: number, run: Token[]): number {
  const isNegated = pattern[start] === "^";
  const bits = new Uint8Array(32);
  let at = isNegated ? start + 1 : start;
  for (; at < pattern.length && pattern[at] !== "]"; at += 1) {
    const isEscape = pattern[at] === "\\" && at + 1 < pattern.length;
    if (isEscape) at += 1;
    const one = pattern.charCodeAt(at);
    if (!isEscape && pattern[at + 1] === "-" && at + 2 < pattern.length) at += 2;
    const other = pattern.charCodeAt(at);
    for (let byte = Math.min(one, other); byte <= Math.max(one, other); byte += 1) bits[byte >> 3]! |= 1 << (byte & 7);
  }
  run.push(isNegated ? bits.map((eight) => ~eight) : bits);
  return at;
}

function isRunAt(run: GlobSegment, subject: Subject, at: number): boolean {
  if (typeof run === "string") return subject.startsWith(run, at);
  for (let index = 0; index < run.length; index += 1) if (!accepts(run[index]!, subject[at + index]!)) return false;
  return true;
}

function accepts(token: Token, character: string): boolean {
  if (typeof token === "string") return token === character;
  const byte = character.charCodeAt(0);
  return (token[byte >> 3]! & (1 << (byte & 7))) !== 0;
}

function findRun(run: GlobSegment, subject: Subject, from: number): number {
  if (typeof run === "string") return subject.indexOf(run, from);
  for (let at = from; at + run.length <= subject.length; at += 1) if (isRunAt(run, subject, at)) return at;
  return -1;
}
