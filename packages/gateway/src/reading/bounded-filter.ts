// Compiles a caller's CEL filter, but only if its cost is linear in the size of a record.

import type { ASTNode } from "@marcbachmann/cel-js";
import { ClusterError } from "@varve/model";
import { compileFilter, type RecordFilter } from "@varve/replay";
import { filterLengthMax, filterTermsMax } from "../limits.ts";

const loops = ["exists", "all", "exists_one", "filter"];
// biome-ignore format: keeps the list compact
const functions = [
  "has", "size", "contains", "startsWith", "endsWith", "lowerAscii", "upperAscii", "trim",
  "int", "uint", "double", "string", "bool", "type", "dyn", "hasValue", "orValue",
];
/** The variables that can be as large as the record. */
const recordVariables = ["key", "value", "text", "headers"];

/** @throws {ClusterError} INVALID_REQUEST if the filter is invalid or could be costly. */
export async function compileBoundedFilter(expression: string): Promise<RecordFilter> {
  if (expression.length > filterLengthMax) throw costly(`it has ${expression.length} characters, the limit is ${filterLengthMax}`);
  const { Environment } = await import("@marcbachmann/cel-js");
  const filter = await compileFilter(expression).catch((error: Error) => {
    throw new ClusterError("INVALID_REQUEST", error.message);
  });
  new CostCheck().visit(new Environment({ enableOptionalTypes: true }).parse(expression).ast, []);
  return filter;
}

class CostCheck {
  #terms = 0;

  /** @param items the variables of the enclosing loops, innermost last. */
  visit(node: ASTNode, items: readonly string[]): void {
    if (++this.#terms > filterTermsMax) throw costly(`it has more than ${filterTermsMax} terms`);
    if (node.op === "value") return;
    if (node.op === "id") return checkVariable(node.args, items);
    if (node.op === "rcall" && loops.includes(node.args[0])) return this.#visitLoop(node.args, items);
    if ((node.op === "call" || node.op === "rcall") && !functions.includes(node.args[0])) {
      throw costly(`it calls ${node.args[0]}; a filter can call ${[...functions, ...loops].join(", ")}`);
    }
    for (const child of [node.args].flat(2)) if (typeof child === "object") this.visit(child, items);
  }

  #visitLoop([name, list, [item, body]]: readonly [string, ASTNode, readonly ASTNode[]], items: readonly string[]): void {
    if (items.length > 0 && rootOf(list) !== items.at(-1)) throw costly(`a nested ${name} must loop over a field of ${items.at(-1)}`);
    this.visit(list, items);
    this.visit(body!, [...items, String(item!.args)]);
  }
}

/** A loop that used anything large besides its own item would take quadratic time. */
function checkVariable(name: string, items: readonly string[]): void {
  if (items.length === 0 || name === items.at(-1) || !(recordVariables.includes(name) || items.includes(name))) return;
  throw costly(`the loop over ${items.at(-1)} also reads ${name}; inside a loop, use only its own variable`);
}

/** The variable of a path such as `a.b.c`. */
function rootOf(node: ASTNode): string | undefined {
  return node.op === "id" ? node.args : node.op === "." ? rootOf(node.args[0]) : undefined;
}

function costly(problem: string): ClusterError {
  return new ClusterError("INVALID_REQUEST", `the filter is too costly: ${problem}`);
}
