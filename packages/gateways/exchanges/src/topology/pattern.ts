// Compiles a caller's regular expression for names. It runs on RE2, in linear time.
// RE2 has no lookaround, so each lookahead that directly follows a leading `^` becomes an expression of its own.

import { expandedSize } from "@varve/gateway";
import { RE2JS } from "re2js";
import { ExchangeError } from "../errors.ts";
import { patternSizeMax } from "../limits.ts";

export interface NamePattern {
  /** Whether the pattern matches any part of the name. */
  test(name: string): boolean;
}

/**
 * Matches one token of a regular expression: a quoted text, an escape, a character class, or any other single
 * character.
 */
const token = /\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*(?:\]|$)|./gs;

function startsWithLookahead(pattern: string): boolean {
  return /^\^\(\?[=!]/.test(pattern);
}

/**
 * Compiles a client's regular expression for matching names.
 * @param flags inline flags, as in `(?i)`.
 * @throws {ExchangeError} "precondition"
 */
export function compilePattern(pattern: string, flags = ""): NamePattern {
  if (pattern.length > patternSizeMax || expandedSize(pattern) > patternSizeMax)
    throw new ExchangeError(
      "precondition",
      `a pattern may have ${patternSizeMax} characters, with its repeats written out`,
    );
  try {
    const conditions = conditionsOf(pattern).map(({ source, isWanted }) => ({
      regex: RE2JS.compile(flags + source),
      isWanted,
    }));
    return { test: (name) => conditions.every(({ regex, isWanted }) => regex.matcher(name).find() === isWanted) };
  } catch (error) {
    throw new ExchangeError("precondition", `the pattern is not valid RE2 syntax: ${(error as Error).message}`);
  }
}

/**
 * Splits a regular expression into its leading lookaheads and the rest, each as a condition that must or must not
 * match. A lookahead that is optional, or in an alternative, is left for RE2 to reject.
 */
function conditionsOf(pattern: string): { readonly source: string; readonly isWanted: boolean }[] {
  const whole = [{ source: pattern, isWanted: true }];
  if (!startsWithLookahead(pattern)) return whole;
  let depth = 0;
  let end: number | undefined;
  for (const { 0: text, index } of pattern.matchAll(token)) {
    if (text === "(") depth += 1;
    else if (text === ")" && --depth === 0) end ??= index;
    else if (text === "|" && depth === 0) return whole;
  }
  if (end === undefined || /[*+?{]/.test(pattern.charAt(end + 1))) return whole;
  const lookahead = { source: `^(?:${pattern.slice(4, end)})`, isWanted: pattern[3] === "=" };
  return [lookahead, ...conditionsOf(`^${pattern.slice(end + 1)}`)];
}
