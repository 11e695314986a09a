// Matches property names against a schema's regular expressions, in linear time.

import { RE2JS } from "re2js";
import type { Budget } from "../limits.ts";

/**
 * The longest regular expression that is compiled. Counted repetition makes a program up to 150 times as long as
 * its pattern.
 */
const patternCharactersMax = 256;

export class Patterns {
  readonly #budget: Budget;
  readonly #compiled = new Map<string, RE2JS | undefined>();

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /**
   * Whether a property name matches a schema's regular expression.
   * @returns undefined for a pattern that is too long or needs backtracking.
   */
  matches(pattern: string, name: string): boolean | undefined {
    if (!this.#compiled.has(pattern)) this.#compiled.set(pattern, this.#compile(pattern));
    const compiled = this.#compiled.get(pattern);
    this.#budget.spend(4 + ((compiled?.programSize() ?? 0) * name.length) / 8);
    return compiled?.matcher(name).find();
  }

  #compile(pattern: string): RE2JS | undefined {
    if (pattern.length > patternCharactersMax) return undefined;
    this.#budget.spend(1_000 + 200 * pattern.length);
    let compiled: RE2JS;
    try {
      compiled = RE2JS.compile(pattern);
    } catch {
      return undefined;
    }
    this.#budget.spend(20 * compiled.programSize());
    return compiled;
  }
}
