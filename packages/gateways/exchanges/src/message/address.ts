// The addresses of AMQP 1.0 and STOMP, in the forms of RabbitMQ, ActiveMQ and Artemis.

import { encodeUtf8 } from "@varve/model";
import { ExchangeError } from "../errors.ts";
import { nameBytesMax } from "../limits.ts";

export type Address =
  | { readonly kind: "queue"; readonly name: string }
  | { readonly kind: "exchange"; readonly exchange: string; readonly routingKey: string };

/** The exchange behind topic addresses, where a topic's name is a routing key. */
export const topicExchange = "amq.topic";

/**
 * Parses an AMQP 1.0 or STOMP address.
 * @param options.isTopic whether a bare name means a topic, and not a queue.
 * @throws {ExchangeError} "invalid"
 */
export function parseAddress(text: string, { isTopic = false }: { readonly isTopic?: boolean } = {}): Address {
  const address = split(text, isTopic);
  const parts = address.kind === "queue" ? [address.name] : [address.exchange, address.routingKey];
  if (parts[0] === "") throw invalid(text, `names no ${address.kind}`);
  if (parts.some((part) => part.length > nameBytesMax || encodeUtf8(part).length > nameBytesMax))
    throw invalid(text, `has a name of more than ${nameBytesMax} bytes`);
  return address;
}

/** Formats an address so that `parseAddress` reads it back the same, whatever `isTopic` is. */
export function formatAddress(address: Address): string {
  if (address.kind === "queue") return `/queue/${address.name}`;
  if (address.exchange === topicExchange) return `/topic/${address.routingKey}`;
  const parts = [address.exchange, address.routingKey].map((part) => part.replace(/[%/]/g, encodeURIComponent));
  return `/exchange/${parts.join("/")}`;
}

/** Returns the binding key for a subscriber's address. A final `>`, as ActiveMQ writes it, becomes `#`. */
export function bindingKeyOf({ exchange, routingKey }: Extract<Address, { kind: "exchange" }>): string {
  return exchange === topicExchange ? routingKey.replace(/(^|\.)>$/, "$1#") : routingKey;
}

function split(text: string, isTopic: boolean): Address {
  const prefix = /^(?:\/(queues?|amq\/queue|topic|exchanges?)\/|(queue|topic):\/\/)/.exec(text);
  const form = prefix === null ? (isTopic ? "topic" : "queue") : (prefix[1] ?? prefix[2]!);
  const rest = text.slice(prefix?.[0].length ?? 0);
  if (form === "topic") return { kind: "exchange", exchange: topicExchange, routingKey: rest };
  if (!form.startsWith("exchange")) return { kind: "queue", name: form === "queue" ? rest : unescaped(rest) };
  const [exchange, ...key] = rest.split("/").map(unescaped);
  return { kind: "exchange", exchange: exchange!, routingKey: key.join("/") };
}

/** Decodes the percent escapes in a part of an address. A `%` that starts no escape stays as it is. */
function unescaped(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function invalid(text: string, problem: string): ExchangeError {
  return new ExchangeError("invalid", `the address ${JSON.stringify(text.slice(0, 80))} ${problem}`);
}
