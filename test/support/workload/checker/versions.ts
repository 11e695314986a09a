// Builds each key's version order (which value is at which offset) from all acks and reads.
// Observations that a fault may have invalidated are compared only within their era.

import type { Key, Value } from "../history.ts";
import type { LossCondition } from "./loss-conditions.ts";
import type { Prepared } from "./prepare.ts";

/** The observed contents of one key's log. */
export class Version {
  readonly #values = new Map<number, Set<Value>>();
  readonly #offsets = new Map<Value, Set<number>>();
  #dense: ReadonlyMap<Value, number> | undefined;

  see(offset: number, value: Value): void {
    setIn(this.#values, offset).add(value);
    setIn(this.#offsets, value).add(offset);
    this.#dense = undefined;
  }

  get offsets(): ReadonlyMap<number, ReadonlySet<Value>> {
    return this.#values;
  }

  get values(): ReadonlyMap<Value, ReadonlySet<number>> {
    return this.#offsets;
  }

  /** The rank of the value's first offset among the observed offsets; undefined if never seen. */
  index(value: Value): number | undefined {
    this.#dense ??= this.#rank();
    return this.#dense.get(value);
  }

  #rank(): ReadonlyMap<Value, number> {
    const dense = new Map<Value, number>();
    const offsets = [...this.#values.keys()].sort((one, other) => one - other);
    for (const [index, offset] of offsets.entries()) {
      for (const value of this.#values.get(offset) ?? []) if (!dense.has(value)) dense.set(value, index);
    }
    return dense;
  }
}

export interface Versions {
  /** Observations that no fault can have invalidated. */
  readonly settled: ReadonlyMap<Key, Version>;
  /** The other observations, grouped by key and era. */
  readonly provisional: readonly { readonly key: Key; readonly version: Version }[];
}

interface Seen {
  readonly key: Key;
  readonly offset: number;
  readonly value: Value;
  readonly invoked: number;
  readonly completed: number;
  readonly lossCondition: LossCondition;
}

export function versionsOf(prepared: Prepared): Versions {
  const settled = new Map<Key, Version>();
  const provisional = new Map<string, { readonly key: Key; readonly version: Version }>();
  for (const { key, offset, value, invoked, completed, lossCondition } of allSeen(prepared)) {
    if (!prepared.timeline.happened(lossCondition, invoked, Number.POSITIVE_INFINITY)) {
      const version = settled.get(key) ?? new Version();
      settled.set(key, version);
      version.see(offset, value);
    } else if (!prepared.timeline.happened(lossCondition, invoked, completed)) {
      const era = `${key} ${lossCondition.by} ${lossCondition.nodes} ${prepared.timeline.eraAt(lossCondition, invoked)}`;
      const { version } = provisional.get(era) ?? { version: new Version() };
      provisional.set(era, { key, version });
      version.see(offset, value);
    }
  }
  return { settled, provisional: [...provisional.values()] };
}

function* allSeen(prepared: Prepared): Iterable<Seen> {
  for (const send of prepared.sends.values()) {
    // If the topic was deleted meanwhile, the ack may come from its next incarnation.
    const isSure = send.completed < (prepared.keys.get(send.key)?.deleteInvoked ?? 0);
    if (send.outcome === "ok" && send.offset !== null && isSure) yield { ...send, offset: send.offset };
  }
  yield* prepared.reads;
}

function setIn<K, V>(sets: Map<K, Set<V>>, key: K): Set<V> {
  const set = sets.get(key) ?? new Set();
  sets.set(key, set);
  return set;
}
