// The default encoding of typed topics: JSON, with a check for what `JSON.stringify` alters in silence.

import { decodeUtf8Strictly, toFailure, withoutBom } from "@varve/model";
import { parseJsonExactly } from "@varve/record";
import { stringifyExactly } from "../../base/records/exact-json.ts";
import { Rejection } from "./errors.ts";

/** A part of a value that `JSON.stringify` followed by `JSON.parse` would change, such as a `Date`. */
export interface JsonChange {
  readonly path: PropertyKey[];
  readonly message: string;
  /**
   * Whether the JSON round trip loses information here. If not, as when a `Date` becomes a string, the schema may
   * accept the changed form.
   */
  readonly isLoss: boolean;
}

export interface JsonText {
  readonly text: string;
  /** The parts of the value that JSON would change. Empty if parsing the text gives an equal value. */
  readonly changes: readonly JsonChange[];
}

const unchanged: readonly JsonChange[] = [];
const changesMax = 100;
const safeMax = Number.MAX_SAFE_INTEGER;
const ordinaryDepthMax = 64;

const bigintChange = "JSON does not tell a bigint from a number";

/** @param hasSchema whether a schema restores the types. Without one, some bigints would be read as numbers. */
export function toJson(value: unknown, hasSchema = false): JsonText | Rejection {
  let text: string | undefined;
  try {
    text = stringifyExactly(value);
    if (isPlain(value)) return { text, changes: unchanged };
    const changes = changesOf(value);
    const losses = changes.filter(({ isLoss, message }) => isLoss || (!hasSchema && message === bigintChange));
    if (losses.length > 0) return new Rejection(losses);
    if (text !== undefined) return { text, changes };
    return new Rejection([{ message: `JSON cannot hold ${value === undefined ? "undefined" : `a ${typeof value}`}` }]);
  } catch (error) {
    return new Rejection([{ message: `JSON cannot hold it: ${toFailure(error).message.split("\n")[0]}` }], error);
  }
}

/**
 * Parses stored JSON.
 * @param parse parses text that may hold an integer beyond the safe range. By default each becomes a bigint.
 * @returns the value, or a `Rejection`.
 */
export function fromJson(stored: Uint8Array | string, parse: (text: string) => unknown = parseJsonExactly): unknown {
  let text: string;
  try {
    text = typeof stored === "string" ? stored : withoutBom(decodeUtf8Strictly(stored));
  } catch {
    return new Rejection([{ message: "not JSON: the bytes are not UTF-8" }]);
  }
  try {
    const rounded: unknown = JSON.parse(text);
    if (isOrdinary(rounded, 0)) return rounded;
    const value = parse(text);
    // Some validators copy keys by assignment, so this one would replace their output's prototype.
    // It may also be spelled with escapes.
    if (!text.includes("__proto__") && !text.includes("\\u00")) return value;
    const found = changesOf(value).filter(({ path }) => path.at(-1) === "__proto__");
    return found.length === 0 ? value : new Rejection(found);
  } catch (error) {
    // Some of the parser's messages quote the text, which would end up in logs and spans.
    const { message } = toFailure(error);
    return new Rejection([{ message: `not JSON: ${message.includes('"') ? "unexpected token" : message}` }]);
  }
}

/**
 * A quick test that a parsed value has neither a number that may be rounded nor a key `__proto__`. It costs less
 * than searching the text.
 */
function isOrdinary(value: unknown, depth: number): boolean {
  if (typeof value === "number") return Math.abs(value) <= safeMax;
  if (typeof value !== "object" || value === null) return true;
  if (depth === ordinaryDepthMax) return false;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at += 1) {
      // Passing a float to a call would allocate it.
      const item: unknown = value[at];
      if (typeof item === "number" ? Math.abs(item) > safeMax : !isOrdinary(item, depth + 1)) return false;
    }
    return true;
  }
  for (const key in value) {
    const field = (value as Record<string, unknown>)[key];
    if (key === "__proto__") return false;
    if (
      typeof field === "number" ? Math.abs(field) > safeMax : typeof field === "object" && !isOrdinary(field, depth + 1)
    )
      return false;
  }
  return true;
}

/**
 * A quick test for the common case that a value comes back from a JSON round trip unchanged, so that the slower
 * search for changes can be skipped.
 */
function isPlain(value: unknown): boolean {
  if (typeof value !== "object")
    return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
  if (value === null) return true;
  if ((value as { toJSON?: unknown }).toJSON !== undefined) return false;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at += 1) if (!isPlain(value[at])) return false;
    return true;
  }
  if (value.constructor !== Object) return false;
  for (const key in value) {
    const field = (value as Record<string, unknown>)[key];
    if (key === "__proto__") return false;
    // Most fields are strings or numbers, which need no call.
    if (typeof field === "number" ? !Number.isFinite(field) : typeof field !== "string" && !isPlain(field))
      return false;
  }
  return true;
}

function changesOf(value: unknown): readonly JsonChange[] {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return unchanged;
  if (typeof value === "number") return Number.isFinite(value) ? unchanged : loss(`JSON turns ${value} into null`);
  if (typeof value === "bigint") return change(bigintChange);
  if (typeof value !== "object") return change(`JSON omits ${value === undefined ? "undefined" : `a ${typeof value}`}`);
  if (typeof (value as { toJSON?: unknown }).toJSON === "function") return changeByToJson(value);
  let changes = unchanged;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at += 1) {
      const item: unknown = value[at];
      const isOmitted = item === undefined || typeof item === "function" || typeof item === "symbol";
      const found = isOmitted ? loss(`JSON turns ${typeof item} in an array into null`) : changesOf(item);
      if (found !== unchanged) changes = merged(changes, at, found);
    }
    return changes;
  }
  const prototype: object | null = Object.getPrototypeOf(value);
  // Under Jest, plain objects have the `Object.prototype` of another realm.
  if (prototype !== Object.prototype && prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    const tag = tagOf(value);
    if (tag !== "Object") return loss(`JSON loses the contents of a ${tag}; send an array, a string or a plain object`);
    changes = change(`JSON turns an instance of ${value.constructor?.name} into a plain object`);
  }
  for (const key in value) {
    const field = (value as Record<string, unknown>)[key];
    const found = key === "__proto__" ? loss("this key is not allowed") : changesOf(field);
    if (found !== unchanged && Object.hasOwn(value, key)) changes = merged(changes, key, found);
  }
  return changes;
}

function changeByToJson(value: object): readonly JsonChange[] {
  if (tagOf(value) !== "Date") return change(`JSON stores a ${value.constructor?.name} by its toJSON method`);
  if (Number.isNaN(Number(value))) return loss("JSON turns an invalid Date into null");
  return change("JSON turns a Date into a string");
}

/**
 * Adds the parts of the field `key` that a JSON round trip would change to the list for its parent. Lossy and
 * lossless changes are limited separately, so that many harmless ones, such as dates, cannot hide a loss.
 */
function merged(changes: readonly JsonChange[], key: PropertyKey, found: readonly JsonChange[]): readonly JsonChange[] {
  const all = changes === unchanged ? [] : (changes as JsonChange[]);
  for (const one of found) {
    if (all.length >= (one.isLoss ? 2 * changesMax : changesMax)) continue;
    one.path.unshift(key);
    all.push(one);
  }
  return all;
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function loss(message: string): JsonChange[] {
  return [{ path: [], message, isLoss: true }];
}

function change(message: string): JsonChange[] {
  return [{ path: [], message, isLoss: false }];
}
