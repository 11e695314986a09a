// Finds the filters that match a subject, at a cost that does not grow with those that do not.

import type { Subject } from "@varve/model";
import { BranchingNode } from "./branching-node.ts";
import type { SubjectFilter } from "./subject-filter.ts";

type Entries<Value> = Map<Value, SubjectFilter["test"]>;

/**
 * One level of a `SubjectTrie`, where the level null is the wildcard. Its collections exist only while they hold
 * something, since a fleet of devices has a branch per device.
 */
class TrieNode<Value> extends BranchingNode<Subject | null, TrieNode<Value>> {
  exact: Entries<Value> | undefined;
  anyRest: Entries<Value> | undefined;
  /**
   * The subscriptions whose filter requires the subject's next level to start with a given prefix. They are keyed
   * by the prefix's length, and then by the prefix.
   */
  partials: Map<number, Map<Subject, Entries<Value>>> | undefined;

  get isEmpty(): boolean {
    return !this.hasChildren && (this.exact ?? this.anyRest ?? this.partials) === undefined;
  }
}

/**
 * An index of values by subject filter. A value is held at most once per filter, and is reported once for each of
 * its filters that match.
 */
export class SubjectTrie<Value> {
  readonly #separator: string;
  readonly #root = new TrieNode<Value>(null);

  constructor(separator: string) {
    this.#separator = separator;
  }

  get isEmpty(): boolean {
    return this.#root.isEmpty;
  }

  add({ levels, rest, partial = "", test }: SubjectFilter, value: Value): void {
    let node = this.#root;
    for (const level of levels) node = node.child(level) ?? node.addChild(new TrieNode(level));
    if (rest === "none") node.exact = (node.exact ?? new Map()).set(value, test);
    else if (rest === "any") node.anyRest = (node.anyRest ?? new Map()).set(value, test);
    else {
      node.partials ??= new Map();
      const ofLength = getOrAdd(node.partials, partial.length, () => new Map());
      getOrAdd(ofLength, partial, () => new Map()).set(value, test);
    }
  }

  remove({ levels, rest, partial = "" }: SubjectFilter, value: Value): void {
    const path = [this.#root];
    for (const level of levels) {
      const child = path.at(-1)!.child(level);
      if (child === undefined) return;
      path.push(child);
    }
    const node = path.at(-1)!;
    if (rest === "none") node.exact = without(node.exact, value);
    else if (rest === "any") node.anyRest = without(node.anyRest, value);
    else {
      const ofLength = node.partials?.get(partial.length);
      if (without(ofLength?.get(partial), value) === undefined && without(ofLength, partial) === undefined)
        node.partials = without(node.partials, partial.length);
    }
    for (let depth = levels.length; depth > 0 && path[depth]!.isEmpty; depth -= 1)
      path[depth - 1]!.removeChild(path[depth]!);
  }

  /** Appends the values of the matching filters to `found`. */
  match(subject: Subject, found: Value[] = []): Value[] {
    let branches: [TrieNode<Value>, number][] | undefined;
    let node: TrieNode<Value> | undefined = this.#root;
    // The start of the next level; past the subject's length once there is none.
    let at = 0;
    while (node !== undefined) {
      const parent: TrieNode<Value> = node;
      const { exact, anyRest, partials } = parent;
      node = undefined;
      collect(anyRest, subject, found);
      if (at > subject.length) collect(exact, subject, found);
      else {
        if (partials !== undefined)
          for (const [length, starts] of partials) collect(starts.get(subject.slice(at, at + length)), subject, found);
        if (parent.hasChildren) {
          const separatorAt = subject.indexOf(this.#separator, at);
          const end = separatorAt < 0 ? subject.length : separatorAt;
          const wildcard = parent.child(null);
          node = parent.child(subject.slice(at, end));
          at = end + 1;
          if (node === undefined) node = wildcard;
          else if (wildcard !== undefined) {
            branches ??= [];
            branches.push([wildcard, at]);
          }
        }
      }
      if (node === undefined && branches !== undefined && branches.length > 0) [node, at] = branches.pop()!;
    }
    return found;
  }
}

function collect<Value>(entries: Entries<Value> | undefined, subject: Subject, found: Value[]): void {
  if (entries === undefined) return;
  for (const [value, test] of entries) if (test === undefined || test(subject)) found.push(value);
}

function getOrAdd<Key, Value>(map: Map<Key, Value>, key: Key, create: () => NoInfer<Value>): Value {
  if (!map.has(key)) map.set(key, create());
  return map.get(key)!;
}

/** Deletes the key. @returns the map, or undefined if it is then empty. */
function without<Key, Value>(map: Map<Key, Value> | undefined, key: Key): Map<Key, Value> | undefined {
  map?.delete(key);
  return map?.size === 0 ? undefined : map;
}
