// Runs CEL's `matches` on RE2, as the language specifies. The library uses `RegExp`, which can
// backtrack for exponential time, and does not let a function be replaced.

import type { Environment, ParseResult } from "@marcbachmann/cel-js";
import { ClusterError } from "@varve/client";
import type { RE2JS } from "re2js";
import { methodCalls } from "./filter-syntax.ts";

const re2Function = "matchesRe2";

/**
 * Parses an expression in a copy of the environment, which holds its compiled patterns.
 * @throws {ClusterError} INVALID_CONFIG for an invalid literal pattern.
 */
export async function parseWithRe2(environment: Environment, expression: string): Promise<ParseResult> {
  const { RE2JS } = await import("re2js");
  const literals = new Map<string, RE2JS>();
  const matches = (text: string, pattern: string) => (literals.get(pattern) ?? RE2JS.compile(pattern)).test(text);
  const parsed = environment.clone().registerFunction(`string.${re2Function}(string): bool`, matches).parse(expression);
  for (const { args } of methodCalls(parsed.ast, "matches")) {
    args[0] = re2Function;
    const pattern = args[2][0]!;
    if (pattern.op !== "value" || typeof pattern.args !== "string") continue;
    try {
      literals.set(pattern.args, RE2JS.compile(pattern.args));
    } catch (error) {
      throw new ClusterError("INVALID_CONFIG", `invalid filter: ${(error as Error).message}`);
    }
  }
  return parsed;
}
