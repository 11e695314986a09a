// Picks one binding of a consistent-hash exchange by weighted rendezvous hashing. The pick depends only on the key and
// on the destinations' names and weights, so all nodes agree, and a change moves only the keys of that destination.

import { avalanche, hashText } from "@varve/model";
import { ExchangeError } from "../../errors.ts";
import type { Message } from "../../message/message.ts";
import type { BindingEntry, ExchangeEntry } from "../entries.ts";
import { argumentOf, valueText } from "../values.ts";

const weightMax = 1_000_000;

/**
 * Validates the routing key of a consistent-hash binding, which is its weight.
 * @throws {ExchangeError} "precondition"
 */
export function checkWeight(routingKey: string): void {
  if (/^\d+$/.test(routingKey) && Number(routingKey) >= 1 && Number(routingKey) <= weightMax) return;
  const rule = `the binding key of a consistent-hash exchange must be a weight from 1 to ${weightMax}`;
  throw new ExchangeError("precondition", `${rule}, not '${routingKey}'`);
}

/**
 * Chooses a binding by the message's hash.
 * @returns one binding, unless there is none.
 */
export function pickByHash(
  exchange: ExchangeEntry,
  message: Message,
  bindings: readonly BindingEntry[],
): BindingEntry[] {
  const seed = hashOf(keyOf(exchange, message), 0x811c9dc5);
  let best: BindingEntry | undefined;
  let bestScore = 0;
  for (const binding of bindings) {
    const uniform = (hashOf(binding.destination, seed) + 0.5) / 2 ** 32;
    const score = -Number(binding.routingKey) / Math.log(uniform);
    if (score > bestScore || (score === bestScore && binding.key < best!.key)) [best, bestScore] = [binding, score];
  }
  return best === undefined ? [] : [best];
}

/** Returns the text to hash for a message. Messages that lack the header or property share one key. */
function keyOf({ hashHeader, hashProperty }: ExchangeEntry, { routingKey, headers, properties }: Message): string {
  if (hashHeader !== undefined) return valueText(argumentOf(headers, hashHeader) ?? "");
  if (hashProperty === "message_id") return properties.messageId ?? "";
  if (hashProperty === "correlation_id") return properties.correlationId ?? "";
  return hashProperty === "timestamp" ? String(properties.timestampMs ?? "") : routingKey;
}

/** Hashes text with FNV-1a and MurmurHash3's finalizer. Changing this would move keys during an upgrade. */
function hashOf(text: string, seed: number): number {
  return avalanche(hashText(text, seed)) >>> 0;
}
