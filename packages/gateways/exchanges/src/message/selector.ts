// Applies a JMS message selector on this node, exactly as a queue's leader applies it to a record.

import {
  amqpHeaders,
  ClusterError,
  compileJobFilter,
  compileSelector,
  decodeUtf8,
  type HeaderLookup,
  selectorLengthMax,
} from "@varve/model";
import { ExchangeError } from "../errors.ts";
import type { Message } from "./message.ts";
import { recordOf } from "./record.ts";

/** Caches each message's header lookup, since the selectors of many bindings test the same message. */
const lookups = new WeakMap<Message, HeaderLookup>();

/**
 * A compiled JMS selector, which returns whether a message matches.
 * @param budget is reduced by the number of header characters that the selector reads. Once it is negative, the
 * result means nothing.
 */
export type Selector = (message: Message, budget?: { characters: number }) => boolean;

/**
 * Compiles a JMS message selector.
 * @throws {ExchangeError} "invalid"
 */
export function selectorOf(text: string): Selector {
  selectorFilterOf(text);
  const matches = compileSelector(text);
  return (message, budget) => {
    const lookup = lookups.get(message) ?? addLookup(message);
    if (budget === undefined) return matches(lookup);
    return matches((name) => {
      const value = lookup(name);
      budget.characters -= value?.length ?? 0;
      return budget.characters < 0 ? null : value;
    });
  };
}

/** An upper bound for the heap bytes that a JMS selector takes once it is compiled. */
export function selectorBytesOf(text: string): number {
  return 1_000 + 200 * Math.min(text.length, selectorLengthMax);
}

/**
 * Translates a JMS selector into a share group's job filter.
 * @throws {ExchangeError} "invalid"
 */
export function selectorFilterOf(text: string): string {
  const filter = JSON.stringify({ selector: text });
  try {
    compileJobFilter(filter);
  } catch (error) {
    throw error instanceof ClusterError ? new ExchangeError("invalid", error.message) : error;
  }
  return filter;
}

/**
 * Rejects a selector that names the user id. A queue's leader would test the header as any producer wrote it,
 * since only a gateway can check its signature.
 * @throws {ExchangeError} "invalid"
 */
export function requireNoUserId(text: string): void {
  if (!text.includes("JMSXUserID") && !text.includes(amqpHeaders.userId)) return;
  const problem = "with access control, a selector on a shared queue cannot test the user id; test it in the consumer";
  throw new ExchangeError("invalid", problem);
}

function addLookup(message: Message): HeaderLookup {
  const fields = new Map(recordOf(message, { expiresAtMs: message.properties.expiresAtMs }).headers);
  const lookup: HeaderLookup = (name) => {
    const field = fields.get(name) ?? null;
    if (!(field instanceof Uint8Array)) return field;
    const text = decodeUtf8(field);
    fields.set(name, text);
    return text;
  };
  lookups.set(message, lookup);
  return lookup;
}
