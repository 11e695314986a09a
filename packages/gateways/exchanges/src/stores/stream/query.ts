// Reads a consumer's `x-stream-` arguments: where it starts, and which messages it gets.

import type { LogPlace } from "@varve/model";
import type { ConsumerOptions } from "../../contract.ts";
import { ExchangeError } from "../../errors.ts";
import type { HeaderValue, Message } from "../../message/message.ts";
import { selectorOf } from "../../message/selector.ts";
import { ageMsOf } from "../../topology/arguments.ts";
import { argumentOf } from "../../topology/values.ts";

export const streamConsumerArguments: readonly string[] = [
  "x-stream-offset",
  "x-stream-filter",
  "x-stream-match-unfiltered",
];

export interface StreamQuery {
  readonly start: LogPlace | "last";
  matches(message: Message): boolean;
}

/**
 * Parses a stream consumer's arguments into its start position and message filter.
 * @throws {ExchangeError} "precondition" or "invalid" for a bad argument or selector.
 */
export function streamQueryOf(
  { arguments: table = [], selector, matches }: ConsumerOptions,
  nowMs: number,
): StreamQuery {
  const [offset, filter, unfiltered = false] = streamConsumerArguments.map((name) => argumentOf(table, name));
  if (typeof unfiltered !== "boolean") throw invalid("x-stream-match-unfiltered", "a boolean");
  const tests = [
    filter === undefined ? undefined : valueFilterOf(filter, unfiltered),
    selector === undefined ? undefined : selectorOf(selector),
    matches,
  ].filter((test) => test !== undefined);
  return { start: startOf(offset ?? "next", nowMs), matches: (message) => tests.every((test) => test(message)) };
}

function startOf(value: HeaderValue, nowMs: number): StreamQuery["start"] {
  if (value === "first") return "earliest";
  if (value === "next") return "latest";
  if (value === "last") return value;
  if ((typeof value === "bigint" || Number.isInteger(value)) && Number(value) >= 0)
    return { offset: Math.min(Number(value), Number.MAX_SAFE_INTEGER) };
  if (typeof value === "object" && value !== null && "ms" in value && Number.isSafeInteger(value.ms))
    return { timestamp: Math.max(0, value.ms) };
  const ageMs = typeof value === "string" ? ageMsOf(value) : undefined;
  if (ageMs !== undefined) return { timestamp: Math.max(0, nowMs - ageMs) };
  throw invalid("x-stream-offset", "first, last, next, an offset, a timestamp, or an age such as 2h");
}

function valueFilterOf(filter: HeaderValue, takesUnfiltered: boolean): (message: Message) => boolean {
  const values = typeof filter === "object" && filter !== null && "items" in filter ? filter.items : [filter];
  if (values.some((value) => typeof value !== "string"))
    throw invalid("x-stream-filter", "a string or a list of strings");
  const wanted = new Set(values);
  return ({ headers }) => {
    const value = argumentOf(headers, "x-stream-filter-value");
    return value === undefined ? takesUnfiltered : wanted.has(value);
  };
}

function invalid(name: string, expected: string): ExchangeError {
  return new ExchangeError("precondition", `invalid arg '${name}' for a stream's consumer: expected ${expected}`);
}
