// Matches routing keys against the patterns of a topic exchange: `*` is one word, and `#` any number.

import { BranchingNode } from "@varve/gateway";

/** A node of the trie, whose level is one word of a binding's pattern. */
class TrieNode<Value> extends BranchingNode<string, TrieNode<Value>> {
  /** The values of the patterns that end at this node. Most have one value, which then needs no Set. */
  values: Value | Set<Value> | undefined;
  /** The last matching step that reached this node, so that a step visits it only once. */
  step = 0;
}

/** Splits a routing key at its dots. The empty key has no words. */
export function wordsOf(key: string): string[] {
  return key === "" ? [] : key.split(".");
}

/**
 * An index of a topic exchange's binding patterns. A match advances all candidates together, so it visits a node
 * at most once per word and never backtracks.
 */
export class TopicTrie<Value> {
  readonly #root = new TrieNode<Value>("");
  #step = 0;

  add(pattern: string, value: Value): void {
    let node = this.#root;
    for (const word of wordsOf(pattern)) node = node.child(word) ?? node.addChild(new TrieNode(word));
    if (node.values instanceof Set) node.values.add(value);
    else node.values = node.values === undefined ? value : new Set([node.values, value]);
  }

  /** Removes a value, which must have been added with this pattern. */
  remove(pattern: string, value: Value): void {
    const path = [this.#root];
    for (const word of wordsOf(pattern)) path.push(path.at(-1)!.child(word)!);
    const last = path.at(-1)!;
    if (last.values instanceof Set) last.values.delete(value);
    if (!(last.values instanceof Set) || last.values.size === 0) last.values = undefined;
    for (let at = path.length - 1; at > 0 && path[at]!.values === undefined && !path[at]!.hasChildren; at -= 1)
      path[at - 1]!.removeChild(path[at]!);
  }

  /** Appends the value of each matching pattern to `found`. @returns the number of nodes that it has visited. */
  match(key: string, found: Value[]): number {
    let visits = 0;
    let nodes: TrieNode<Value>[] = [];
    this.#step += 1;
    this.#enter(this.#root, nodes);
    for (const word of wordsOf(key)) {
      const next: TrieNode<Value>[] = [];
      this.#step += 1;
      for (const node of nodes) {
        if (node.level === "#") this.#enter(node, next);
        this.#enter(node.child(word), next);
        this.#enter(node.child("*"), next);
      }
      visits += nodes.length;
      if (next.length === 0) return visits;
      nodes = next;
    }
    for (const { values } of nodes) {
      if (values instanceof Set) for (const value of values) found.push(value);
      else if (values !== undefined) found.push(values);
    }
    return visits + nodes.length;
  }

  /** Adds a node to a match's candidates, and each `#` that follows it, since that may match no word. */
  #enter(first: TrieNode<Value> | undefined, nodes: TrieNode<Value>[]): void {
    for (let node = first; node !== undefined && node.step !== this.#step; node = node.child("#")) {
      node.step = this.#step;
      nodes.push(node);
    }
  }
}
