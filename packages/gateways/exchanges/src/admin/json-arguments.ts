// Converts between argument tables and the JSON objects of the Exchanges service.

import { parseJsonObject } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { declarationBytesMax } from "../limits.ts";
import type { HeaderTable, HeaderValue } from "../message/message.ts";
import type { Policy } from "../topology/values.ts";

const depthMax = 16;

/**
 * Parses JSON text into an AMQP arguments table.
 * @throws {ExchangeError} "precondition"
 */
export function parseArguments(json: string): HeaderTable {
  return tableOf(parseObject(json), 1);
}

export function parsePolicy(json: string): Policy | undefined {
  const policy = parseObject(json);
  const values = Object.values(policy);
  if (values.some((value) => typeof value !== "string" && !Number.isFinite(value)))
    throw invalid("a policy's values must be strings or numbers");
  return values.length === 0 ? undefined : (policy as Policy);
}

/**
 * Formats an arguments table as JSON for display: bytes become a list of numbers, and an integer beyond 2^53 a
 * string.
 */
export function argumentsJson(table: HeaderTable): string {
  return JSON.stringify(plainValueOf({ kind: "table", entries: table }, Array.from));
}

function parseObject(json: string): object {
  if (json.length > declarationBytesMax) throw invalid(`a declaration may have at most ${declarationBytesMax} bytes`);
  const parsed = parseJsonObject(json || "{}");
  if (parsed !== undefined) return parsed;
  throw invalid("arguments must be a JSON object");
}

function tableOf(object: object, depth: number): HeaderTable {
  return Object.entries(object).map(([name, value]) => [name, headerValueOf(value, depth)]);
}

function headerValueOf(value: unknown, depth: number): HeaderValue {
  if (Number.isSafeInteger(value)) return BigInt(value as number);
  if (typeof value !== "object" || value === null) return value as HeaderValue;
  if (depth === depthMax) throw invalid(`arguments may be nested at most ${depthMax} deep`);
  if (Array.isArray(value)) return { kind: "list", items: value.map((item) => headerValueOf(item, depth + 1)) };
  return { kind: "table", entries: tableOf(value, depth + 1) };
}

/** Converts a header's value to one that JSON can hold. */
export function plainValueOf(value: HeaderValue, ofBytes: (bytes: Uint8Array) => unknown): unknown {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array) return ofBytes(value);
  if (value.kind === "timestamp") return value.ms;
  if (value.kind === "list") return value.items.map((item) => plainValueOf(item, ofBytes));
  return Object.fromEntries(value.entries.map(([name, item]) => [name, plainValueOf(item, ofBytes)]));
}

function invalid(problem: string): ExchangeError {
  return new ExchangeError("precondition", problem);
}
