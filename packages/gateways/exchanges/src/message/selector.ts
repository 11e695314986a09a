// Applies a JMS message selector on this node, exactly as a queue's leader applies it to a record.

import {
  amqpHeaders,
  ClusterError,
  compileJobFilter,
  compileSelector,
  type HeaderLookup,
  selectorLengthMax,
} from "@varve/model";
import { ExchangeError } from "../errors.ts";
import type { Message } from "./message.ts";
import { recordOf } from "./record.ts";

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
/** Many bindings test one message. */
const lookups = new WeakMap<Message, HeaderLookup>();

/** @param budget is charged with the text that it tests. Once that is negative, the result means nothing. */
export type Selector = (message: Message, budget?: { characters: number }) => boolean;

/** @throws {ExchangeError} "invalid" */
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

/** The most heap that `selectorOf` takes for this text. */
export function selectorBytesOf(text: string): number {
  return 1_000 + 200 * Math.min(text.length, selectorLengthMax);
}

/** The selector as a worker's job filter. @throws {ExchangeError} "invalid" */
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
 * A queue's leader tests the header as any producer wrote it; only a gateway can check its proof.
 * @throws {ExchangeError} "invalid" if the selector names the user id.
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
    const text = decoder.decode(field);
    fields.set(name, text);
    return text;
  };
  lookups.set(message, lookup);
  return lookup;
}
