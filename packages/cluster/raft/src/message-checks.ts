// Validates incoming messages, so that a faulty peer cannot crash this process.

import type { Message } from "./message.ts";

/** How far ahead a peer's term may be. Without a bound, one message could exhaust the term range. */
const termsAheadMax = 2 ** 32;

/** Why a Raft message is invalid; undefined if it is valid. */
export function messageProblem(message: Message, ownTerm: number): string | undefined {
  for (const [name, value] of Object.entries(message)) {
    if (typeof value === "number" && !(Number.isSafeInteger(value) && value >= 0)) return `its ${name} is ${value}`;
  }
  if (message.term > ownTerm + termsAheadMax)
    return `its term is ${message.term}, too far ahead of local term ${ownTerm}`;
  if (message.kind === "append") return problemOfAppend(message);
  if (message.kind !== "snapshot") return undefined;
  const { index, term, configuration } = message.snapshot;
  if (!Number.isSafeInteger(index) || index < 1) return `its snapshot is at ${index}`;
  if (!Number.isSafeInteger(term) || term < 0 || term > message.term)
    return `its snapshot is of term ${term}, but the message has term ${message.term}`;
  return configuration.voters.length === 0 ? "its snapshot has no voters" : undefined;
}

function problemOfAppend({
  term,
  prevIndex,
  prevTerm,
  entries,
}: Extract<Message, { readonly kind: "append" }>): string | undefined {
  let lastTerm = prevTerm;
  for (const [at, entry] of entries.entries()) {
    if (entry.index !== prevIndex + 1 + at)
      return `entry ${entry.index} is out of order; expected ${prevIndex + 1 + at}`;
    if (!Number.isSafeInteger(entry.term) || entry.term < lastTerm)
      return `entry ${entry.index} is of term ${entry.term}, but follows term ${lastTerm}`;
    lastTerm = entry.term;
  }
  return lastTerm > term ? `its entries are of term ${lastTerm}, but the message has term ${term}` : undefined;
}
