// The headers in which RabbitMQ shows a message's history of dead-lettering.

import type { Death, HeaderValue } from "./message.ts";

/** Builds the header `x-death` and its summary headers. Empty for a message that was never dead-lettered. */
export function deathHeaders(deaths: readonly Death[]): [string, HeaderValue][] {
  const [last] = deaths;
  if (last === undefined) return [];
  const first = deaths.reduce((earliest, death) => (death.firstTimeMs <= earliest.firstTimeMs ? death : earliest));
  const summary = (prefix: string, death: Death) =>
    (["exchange", "queue", "reason"] as const).map((field): [string, string] => [prefix + field, death[field]]);
  return [
    ["x-death", { kind: "list", items: deaths.map(deathTable) }],
    ...summary("x-first-death-", first),
    ...summary("x-last-death-", last),
  ];
}

function deathTable(death: Death): HeaderValue {
  const entries: [string, HeaderValue][] = [
    ["count", BigInt(death.count)],
    ["reason", death.reason],
    ["queue", death.queue],
    ["time", { kind: "timestamp", ms: death.firstTimeMs }],
    ["exchange", death.exchange],
    ["routing-keys", { kind: "list", items: death.routingKeys }],
  ];
  if (death.ttlMs !== undefined) entries.push(["original-expiration", String(death.ttlMs)]);
  return { kind: "table", entries };
}
