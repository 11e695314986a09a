// Compares and stores the values of argument tables.

import { digestOf } from "@varve/model";
import type { HeaderTable, HeaderValue } from "../message/message.ts";

/**
 * An argument's value as stored in JSON. Strings, booleans and null are themselves. Other values are a type letter
 * and the content.
 */
export type StoredValue = string | boolean | null | readonly [type: string, content: unknown];
export type StoredTable = readonly (readonly [name: string, value: StoredValue])[];

/**
 * Arguments that come from a RabbitMQ policy. They override the declared ones, and a redeclaration need not repeat
 * them.
 */
export type Policy = Readonly<Record<string, string | number>>;

export const noArguments: HeaderTable = [];

export function argumentOf(table: HeaderTable, name: string): HeaderValue | undefined {
  for (const entry of table) if (entry[0] === name) return entry[1];
  return undefined;
}

/** Converts an arguments table to its stored form, sorted by name so that equal tables have one form. */
export function storeTable(table: HeaderTable): StoredTable {
  return table
    .map(([name, value]) => [name, storeValue(value)] as const)
    .sort(([one], [other]) => Number(one > other) - Number(one < other));
}

/**
 * Returns a digest of a binding's arguments and selector, which tells it from other bindings with the same source,
 * destination and key. Empty for a binding that has neither.
 */
export function bindingDigestOf(binding: {
  readonly arguments: HeaderTable;
  readonly selector?: string | undefined;
}): string {
  const { arguments: table, selector } = binding;
  return table.length === 0 && selector === undefined ? "" : digestOf([storeTable(table), selector ?? null]);
}

export function loadTable(table: StoredTable): HeaderTable {
  return table.length === 0 ? noArguments : table.map(([name, value]) => [name, loadValue(value)]);
}

function storeValue(value: HeaderValue): StoredValue {
  if (typeof value === "bigint") return ["i", String(value)];
  if (typeof value === "number") return ["f", String(value)];
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array) return ["b", Array.from(value)];
  if (value.kind === "timestamp") return ["t", value.ms];
  return value.kind === "list" ? ["l", value.items.map(storeValue)] : ["m", storeTable(value.entries)];
}

function loadValue(value: StoredValue): HeaderValue {
  if (typeof value !== "object" || value === null) return value;
  const [type, content] = value;
  if (type === "i") return BigInt(content as string);
  if (type === "f") return Number(content);
  if (type === "b") return Uint8Array.from(content as number[]);
  if (type === "t") return { kind: "timestamp", ms: content as number };
  if (type === "l") return { kind: "list", items: (content as StoredValue[]).map(loadValue) };
  return { kind: "table", entries: loadTable(content as StoredTable) };
}

/**
 * Compares two header values. The integer 1 equals the floating-point 1, as in RabbitMQ. The cost is bounded by
 * the smaller value.
 */
export function valuesEqual(one: HeaderValue | undefined, other: HeaderValue | undefined): boolean {
  if (one === other) return true;
  if (typeof one === "bigint") return typeof other === "number" && Number(one) === other;
  if (typeof one === "number") return typeof other === "bigint" && Number(other) === one;
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return false;
  if (one instanceof Uint8Array || other instanceof Uint8Array)
    return one instanceof Uint8Array && other instanceof Uint8Array && itemsEqual(one, other);
  if (one.kind === "timestamp") return other.kind === "timestamp" && one.ms === other.ms;
  if (one.kind === "list") return other.kind === "list" && itemsEqual(one.items, other.items);
  if (other.kind !== "table" || one.entries.length !== other.entries.length) return false;
  return one.entries.every(([name, value]) => valuesEqual(value, argumentOf(other.entries, name)));
}

function itemsEqual(one: ArrayLike<HeaderValue>, other: ArrayLike<HeaderValue>): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at += 1) if (!valuesEqual(one[at], other[at])) return false;
  return true;
}

/** Formats a header value for display. A table or a list is shown in its stored form. */
export function valueText(value: HeaderValue): string {
  return typeof value === "object" && value !== null ? JSON.stringify(storeValue(value)) : String(value);
}
