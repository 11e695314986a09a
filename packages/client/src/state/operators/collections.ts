// Lists, sets and maps in keyed state. Each member is an entry of its own, so a change costs the same at any size.
//
// Members are numbered from 0 without gaps, so that they can be read without a scan of the store. A set or map also
// has an entry that leads from a member's name to its number.

import { ClusterError } from "@varve/model";
import { dueOf, type Entry, entryOf, jsonOf } from "../stores/entry.ts";
import { checkKey } from "../tasks/origin.ts";
import { formatVersions, type PartitionState } from "../tasks/partition-state.ts";
import type { StateFormat } from "./value-format.ts";

/** A list in keyed state. Items are JSON, and reads return copies. */
export interface StateList<Item> extends Iterable<Item> {
  readonly length: number;
  push(item: Item): void;
  /**
   * Returns a copy of the item at `index`, or undefined if there is none. A negative index counts
   * from the end.
   */
  at(index: number): Item | undefined;
  clear(): void;
}

/**
 * A set of strings in keyed state. It iterates in insertion order, except that deleting a member moves
 * the last member into its position.
 */
export interface StateSet extends Iterable<string> {
  readonly size: number;
  has(member: string): boolean;
  add(member: string): void;
  /**
   * Removes a member from the set.
   * @returns whether the set had the member.
   */
  delete(member: string): boolean;
  clear(): void;
}

/**
 * A map with string keys in keyed state. Values are JSON, and reads return copies. It iterates in
 * insertion order, except that deleting an item moves the last item into its position.
 */
export interface StateMap<Item> extends Iterable<[name: string, item: Item]> {
  readonly size: number;
  has(name: string): boolean;
  get(name: string): Item | undefined;
  set(name: string, item: Item): void;
  /**
   * Removes the item with this name from the map.
   * @returns whether the map had the name.
   */
  delete(name: string): boolean;
  clear(): void;
}

/** What a list, set or map in `tx.state` needs to read, write and expire its stored members. */
export interface CollectionHost {
  /**
   * Returns the partition's state.
   * @throws {ClusterError} INVALID_TXN_STATE after the handler has returned.
   */
  state(): PartitionState;
  /**
   * Returns the expiry time for a collection that is changed now, or infinity without a time to
   * live.
   */
  dueMs(): number;
  isExpired(entry: Entry): boolean;
  readonly format: StateFormat<unknown>;
}

type Kind = "list" | "set" | "map";
type Head = readonly [kind: Kind, size: number];
/**
 * The stored form of a collection's member. A list's members have no name, and a set's have no
 * item.
 */
type Member = readonly [name: string | null, item: unknown];

const headOf = (entry: Entry) => JSON.parse(jsonOf(entry)) as Head;
const memberId = (key: string, index: number) => `e${index} ${key}`;
const nameId = (key: string, name: string) => `m${key.length} ${key}${name}`;

/**
 * Deletes up to `countMax` members from the end of a key's stored list, set or map. A collection that
 * becomes empty is deleted too.
 */
export function deleteMembers(state: PartitionState, key: string, countMax: number): void {
  const entry = state.get(`c${key}`);
  if (entry === undefined) return;
  const [kind, size] = headOf(entry);
  const kept = Math.max(0, size - countMax);
  for (let index = kept; index < size; index += 1) {
    if (kind !== "list") state.put(nameId(key, (JSON.parse(state.get(memberId(key, index))!) as Member)[0]!), null);
    state.put(memberId(key, index), null);
  }
  state.put(`c${key}`, kept === 0 ? null : entryOf(JSON.stringify([kind, kept]), dueOf(entry)));
}

/** Implements `StateList`, `StateSet` and `StateMap`, which share one stored form. */
export class Collection {
  readonly #host: CollectionHost;
  readonly #key: string;
  readonly #kind: Kind;

  constructor(host: CollectionHost, key: string, kind: Kind) {
    const entry = host.state().get(`c${key}`);
    this.#host = host;
    this.#key = key;
    this.#kind = kind;
    if (entry !== undefined && host.isExpired(entry)) this.clear();
  }

  /**
   * The number of members.
   * @throws {ClusterError} INVALID_RECORD if the key has a collection of another kind.
   */
  get size(): number {
    const entry = this.#host.state().get(`c${this.#key}`);
    const [kind, size] = entry === undefined ? [this.#kind, 0] : headOf(entry);
    if (kind === this.#kind) return size;
    throw new ClusterError("INVALID_RECORD", `the key holds a ${kind}; use another key for the ${this.#kind}`);
  }

  get length(): number {
    return this.size;
  }

  at(index: number): unknown {
    const { size } = this;
    return this.#member(index < 0 ? size + index : index)?.[1];
  }

  push(item: unknown): void {
    this.#put(this.size, null, item);
  }

  has(name: string): boolean {
    return this.#indexOf(name) !== undefined;
  }

  get(name: string): unknown {
    return this.#member(this.#indexOf(name) ?? -1)?.[1];
  }

  add(name: string): void {
    this.set(name, null);
  }

  set(name: string, item: unknown): void {
    this.#put(this.#indexOf(name) ?? this.size, name, item);
  }

  delete(name: string): boolean {
    const index = this.#indexOf(name);
    if (index === undefined) return false;
    const last = this.size - 1;
    this.#put(index, ...this.#member(last)!);
    this.#put(last, name, null);
    deleteMembers(this.#host.state(), this.#key, 1);
    return true;
  }

  clear(): void {
    deleteMembers(this.#host.state(), this.#key, Number.POSITIVE_INFINITY);
  }

  /** Iterates over a snapshot of the members, so that the loop may change the collection. */
  [Symbol.iterator](): Iterator<unknown> {
    const members = Array.from({ length: this.size }, (_, index) => this.#member(index)!);
    return members.map((member) => ({ list: member[1], set: member[0], map: member })[this.#kind]).values();
  }

  #indexOf(name: string): number | undefined {
    checkKey(`a member of a ${this.#kind}`, name);
    const entry = this.size === 0 ? undefined : this.#host.state().get(nameId(this.#key, name));
    return entry === undefined ? undefined : Number(entry);
  }

  #member(index: number): Member | undefined {
    const entry = this.#host.state().get(memberId(this.#key, index));
    return entry === undefined ? undefined : (JSON.parse(entry) as Member);
  }

  #put(index: number, name: string | null, item: unknown): void {
    const state = this.#host.state();
    const head: Head = [this.#kind, Math.max(this.size, index + 1)];
    state.put(memberId(this.#key, index), `[${JSON.stringify(name)},${this.#host.format.encode(item)}]`);
    if (name !== null) state.put(nameId(this.#key, name), `${index}`);
    state.put(`c${this.#key}`, entryOf(JSON.stringify(head), this.#host.dueMs()));
    state.header.version = formatVersions.second;
  }
}
