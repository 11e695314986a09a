// Writes declarations for people.

import type { AmqpArguments, AmqpBinding } from "@varve/client";

/** Formats a queue's or exchange's arguments, as in `x-max-length=5, x-message-ttl=60000 (policy)`. */
export function argumentsText(
  { arguments: table, policy = {} }: { readonly arguments: AmqpArguments; readonly policy?: AmqpArguments },
  ignored: readonly string[] = [],
): string {
  const pair = ([name, value]: [string, unknown]) => `${name}=${JSON.stringify(value)}`;
  const declared = Object.entries(table).filter(([name]) => !Object.hasOwn(policy, name));
  return [
    ...declared.map((entry) => pair(entry) + (ignored.includes(entry[0]) ? " (no effect)" : "")),
    ...Object.entries(policy).map((entry) => `${pair(entry)} (policy)`),
  ].join(", ");
}

/** Describes a binding, as in `orders -> queue mail, key "order.*"`. */
export function bindingName({ source, destination, isToExchange, routingKey }: AmqpBinding): string {
  const key = routingKey === "" ? "" : `, key ${JSON.stringify(routingKey)}`;
  return `${source} -> ${isToExchange ? "exchange" : "queue"} ${destination}${key}`;
}
