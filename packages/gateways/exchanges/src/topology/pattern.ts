// Compiles a caller's regular expression for names. It runs on RE2, in linear time.

import { expandedSize } from "@varve/gateway";
import { RE2JS } from "re2js";
import { ExchangeError } from "../errors.ts";
import { patternSizeMax } from "../limits.ts";

export interface NamePattern {
  /** Whether it matches any part of the name. */
  test(name: string): boolean;
}

/** @throws {ExchangeError} "precondition" */
export function compilePattern(pattern: string): NamePattern {
  if (pattern.length > patternSizeMax || expandedSize(pattern) > patternSizeMax)
    throw new ExchangeError(
      "precondition",
      `a pattern may have ${patternSizeMax} characters, with its repeats written out`,
    );
  try {
    const regex = RE2JS.compile(pattern);
    return { test: (name) => regex.matcher(name).find() };
  } catch (error) {
    throw new ExchangeError("precondition", `the pattern is not valid RE2 syntax: ${(error as Error).message}`);
  }
}
