// Walks and rewrites the syntax tree of a CEL filter.

import type { ASTNode } from "@marcbachmann/cel-js";
import { ClusterError } from "@varve/client";

/** The deepest syntax tree of a filter. The CEL library recurses, and each `||` or `&&` of a chain adds a level. */
const depthMax = 1_500;

/** For each variable that holds text, the one that holds the same bytes as they are stored. */
const storedVariables: ReadonlyMap<string, string> = new Map([
  ["key", "keyBytes"],
  ["value", "valueBytes"],
  ["text", "valueBytes"],
  ["headers", "headerBytes"],
]);

/**
 * Lists a tree's nodes, without recursion.
 * @throws {ClusterError} INVALID_CONFIG if it is too deep to evaluate.
 */
export function nodesOf(root: ASTNode): ASTNode[] {
  const nodes: ASTNode[] = [];
  for (let level = [root], depth = 0; level.length > 0; depth += 1) {
    if (depth > depthMax) {
      const advice = 'test many values with a list, as in key in ["a", "b"]';
      throw new ClusterError("INVALID_CONFIG", `invalid filter: it chains more than ${depthMax} operators; ${advice}`);
    }
    for (const node of level) nodes.push(node);
    level = level.flatMap(({ op, args }) =>
      op === "value" ? [] : [args].flat(2).filter((arg) => typeof arg === "object"),
    );
  }
  return nodes;
}

export function methodCalls(root: ASTNode, name: string): Extract<ASTNode, { op: "rcall" }>[] {
  return nodesOf(root).flatMap((node) => (node.op === "rcall" && node.args[0] === name ? node : []));
}

/**
 * Makes a key, value or header stand for its stored bytes where the filter converts it with `bytes()`, or compares it
 * with bytes. As text, bytes that are not UTF-8 would be lost.
 */
export function useStoredBytes(root: ASTNode): void {
  const nodes = nodesOf(root);
  // A loop's variable may have the name of one of the record's.
  const bound = new Set(nodes.map((node) => node.op === "rcall" && node.args[2].length > 1 && node.args[2][0]!.args));
  for (const node of nodes) {
    const isComparison = (node.op === "==" || node.op === "!=" || node.op === "in") && node.args.some(isBytes);
    const operands = isComparison ? node.args : node.op === "call" && node.args[0] === "bytes" ? node.args[1] : [];
    for (const operand of operands) {
      const variable = operand.op === "." || operand.op === "[]" ? operand.args[0] : operand;
      if (variable.op !== "id" || bound.has(variable.args)) continue;
      if ((variable.args === "headers") === (variable === operand)) continue;
      Object.assign(variable, { args: storedVariables.get(variable.args) ?? variable.args });
    }
  }
}

function isBytes(node: ASTNode): boolean {
  if (node.op === "list") return node.args.length > 0 && node.args.every(isBytes);
  return node.op === "value" ? node.args instanceof Uint8Array : node.op === "call" && node.args[0] === "bytes";
}
