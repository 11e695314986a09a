// The bindings of one exchange, indexed for its type.

import type { HeaderTable, HeaderValue, Message } from "../../message/message.ts";
import { type Selector, selectorOf } from "../../message/selector.ts";
import { hashType, localRandomType, type RoutingType } from "../arguments.ts";
import type { BindingEntry } from "../entries.ts";
import { addTo, removeFrom } from "../set-map.ts";
import { argumentOf, valuesEqual } from "../values.ts";
import { TopicTrie } from "./topic-trie.ts";

/** The routing work that one message may still cause. Matching stops once a field is negative. */
export interface Budget {
  /** The matching steps that are left for the message's `CC` and `BCC` routing keys. */
  steps: number;
  /** The header characters that selectors may still read. */
  characters: number;
}

export class BindingIndex {
  readonly all: Set<BindingEntry> = new Set();
  readonly #routing: RoutingType;
  readonly #byKey: Map<string, Set<BindingEntry>> | undefined;
  readonly #trie: TopicTrie<BindingEntry> | undefined;
  #selectors: Map<BindingEntry, Selector> | undefined;

  constructor(routing: RoutingType) {
    this.#routing = routing;
    if (routing === "direct") this.#byKey = new Map();
    if (routing === "topic") this.#trie = new TopicTrie();
  }

  add(binding: BindingEntry): void {
    this.all.add(binding);
    if (this.#byKey !== undefined) addTo(this.#byKey, binding.routingKey, binding);
    this.#trie?.add(binding.routingKey, binding);
    if (binding.selector !== undefined)
      this.#selectors = (this.#selectors ?? new Map()).set(binding, selectorOf(binding.selector));
  }

  remove(binding: BindingEntry): void {
    this.all.delete(binding);
    if (this.#byKey !== undefined) removeFrom(this.#byKey, binding.routingKey, binding);
    this.#trie?.remove(binding.routingKey, binding);
    this.#selectors?.delete(binding);
  }

  /** Returns the bindings that a message matches. A binding may occur once for each routing key. */
  match(message: Message, budget: Budget): Iterable<BindingEntry> {
    const found = this.#candidates(message, budget);
    const selectors = this.#selectors;
    if (selectors === undefined || selectors.size === 0) return found;
    return [...new Set(found)].filter((binding) => selectors.get(binding)?.(message, budget) ?? true);
  }

  #candidates({ routingKey, moreRoutingKeys, headers }: Message, budget: Budget): Iterable<BindingEntry> {
    if (this.#routing === "fanout" || this.#routing === hashType || this.#routing === localRandomType) return this.all;
    if (this.#routing === "headers") {
      const byName = new Map(headers.toReversed());
      return [...this.all].filter((binding) => matchesHeaders(binding.arguments, byName));
    }
    const found: BindingEntry[] = [];
    this.#matchKey(routingKey, found);
    for (const key of moreRoutingKeys ?? []) {
      const before = found.length;
      budget.steps -= this.#matchKey(key, found) + found.length - before;
      if (budget.steps < 0) break;
    }
    return found;
  }

  /**
   * Appends the bindings that match one routing key to `found`.
   * @returns the steps that it took.
   */
  #matchKey(key: string, found: BindingEntry[]): number {
    if (this.#trie !== undefined) return this.#trie.match(key, found);
    for (const binding of this.#byKey!.get(key) ?? []) found.push(binding);
    return 1;
  }
}

/**
 * Whether a message's headers match a binding's arguments. An argument without a value asks only that the header
 * is present.
 */
function matchesHeaders(table: HeaderTable, headers: ReadonlyMap<string, HeaderValue>): boolean {
  const mode = argumentOf(table, "x-match") ?? "all";
  const needsAll = mode === "all" || mode === "all-with-x";
  const skipsExtensions = mode === "all" || mode === "any";
  for (const [name, value] of table) {
    if (name === "x-match" || (skipsExtensions && name.startsWith("x-"))) continue;
    const isMatch = value === null ? headers.has(name) : valuesEqual(value, headers.get(name));
    if (isMatch !== needsAll) return isMatch;
  }
  return needsAll;
}
