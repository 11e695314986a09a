// The keys of one topic that one caller may read, or write: its ACLs, reduced for fast checks.

import { countWhile, type Subject } from "@varve/model";

const none: readonly Subject[] = [];

export class KeyRules {
  static readonly all: KeyRules = new KeyRules([""], none);
  static readonly none: KeyRules = new KeyRules(none, none);

  /**
   * The allowed key prefixes. Like the denied ones, they are sorted, and none starts with another. None is denied
   * as a whole.
   */
  readonly #allowed: readonly Subject[];
  readonly #denied: readonly Subject[];

  /** Compiles allowed and denied key prefixes. The empty prefix stands for the whole topic. */
  constructor(allowed: readonly Subject[], denied: readonly Subject[]) {
    this.#denied = outermost(denied);
    this.#allowed = outermost(allowed.filter((prefix) => !covers(this.#denied, prefix)));
  }

  /**
   * Whether a record key is allowed.
   * @param key undefined needs the whole topic.
   */
  allowsKey(key: Subject | undefined): boolean {
    if (key === undefined) return this.allowsAllUnder("");
    return covers(this.#allowed, key) && !covers(this.#denied, key);
  }

  allowsAllUnder(prefix: Subject): boolean {
    return this.allowsKey(prefix) && !hasEntryUnder(this.#denied, prefix);
  }

  allowsSomeUnder(prefix: Subject): boolean {
    return this.allowsKey(prefix) || hasEntryUnder(this.#allowed, prefix);
  }
}

function outermost(prefixes: readonly Subject[]): readonly Subject[] {
  if (prefixes.length === 0) return none;
  const kept: Subject[] = [];
  for (const prefix of prefixes.toSorted())
    if (kept.length === 0 || !prefix.startsWith(kept.at(-1)!)) kept.push(prefix);
  // The copy has no spare capacity, and each session keeps one.
  return kept.slice();
}

/**
 * Whether one of the prefixes starts the key. They are sorted and do not nest, so only the last one up to `key`
 * can.
 */
function covers(prefixes: readonly Subject[], key: Subject): boolean {
  if (prefixes.length === 1) return key.startsWith(prefixes[0]!);
  const at = countWhile(prefixes, (each) => each <= key);
  return at > 0 && key.startsWith(prefixes[at - 1]!);
}

/** Whether an entry is longer than `prefix`, and starts with it. */
function hasEntryUnder(prefixes: readonly Subject[], prefix: Subject): boolean {
  return prefixes[countWhile(prefixes, (each) => each <= prefix)]?.startsWith(prefix) === true;
}
