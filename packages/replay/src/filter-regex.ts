// Runs CEL's `matches` on RE2, as the language specifies. The library uses `RegExp`, which can
// backtrack for exponential time, and does not let a function be replaced.

import type { ASTNode, Environment } from "@marcbachmann/cel-js";
import { ClusterError } from "@varve/client";
import type { RE2JS } from "re2js";

const re2Function = "matchesRe2";

/**
 * Registers `re2Function`.
 * @returns a function that redirects a parsed expression's calls of `matches` to it. It throws
 * INVALID_CONFIG for an invalid literal pattern.
 */
export async function useRe2(environment: Environment): Promise<(node: ASTNode) => void> {
  const { RE2JS } = await import("re2js");
  const literals = new Map<string, RE2JS>();
  environment.registerFunction(`string.${re2Function}(string): bool`, (text: string, pattern: string) =>
    (literals.get(pattern) ?? RE2JS.compile(pattern)).test(text),
  );
  function redirect(node: ASTNode): void {
    if (node.op === "value") return;
    for (const child of [node.args].flat(2)) if (typeof child === "object") redirect(child);
    if (node.op !== "rcall" || node.args[0] !== "matches") return;
    node.args[0] = re2Function;
    const pattern = node.args[2][0]!;
    if (pattern.op !== "value" || typeof pattern.args !== "string") return;
    try {
      literals.set(pattern.args, RE2JS.compile(pattern.args));
    } catch (error) {
      throw new ClusterError("INVALID_CONFIG", `invalid filter: ${(error as Error).message}`);
    }
  }
  return redirect;
}
