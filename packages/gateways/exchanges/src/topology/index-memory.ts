// Estimates the heap of what a node derives from the declarations. The catalog counts the entries themselves.

import { expandedSize } from "@varve/gateway";
import { selectorBytesOf } from "../message/selector.ts";
import type { Entry } from "./entries.ts";
import { wordsOf } from "./routing/topic-trie.ts";

/**
 * The heap of the routing indexes for each exchange with bindings, each destination of bindings, and each virtual
 * host in use.
 */
export const indexBytes = { source: 450, destination: 200, virtualHost: 850 } as const;

/** The heap of one node of the routing trie with its word. Patterns that share a start take less. */
const wordBytes = 80;
const directKeyBytes = 160;
/** The heap for the acks and the reader of an exclusive queue. Only its owner has them, but that may be any node. */
const exclusiveQueueBytes = 1_500;
const patternBytes = { base: 12_000, perCharacter: 100 };

/** Estimates the heap that an entry adds to the routing indexes, with its compiled selector or pattern. */
export function derivedBytesOf(entry: Entry): number {
  if (entry.kind === "policy") return patternBytes.base + patternBytes.perCharacter * expandedSize(entry.pattern);
  if (entry.kind === "queue") return entry.storage.kind === "exclusive" ? exclusiveQueueBytes : 0;
  if (entry.kind !== "binding") return 0;
  const { routing, routingKey, selector } = entry;
  const compiled = selector === undefined ? 0 : selectorBytesOf(selector);
  if (routing === "topic") return compiled + wordsOf(routingKey).length * wordBytes;
  return compiled + (routing === "direct" ? directKeyBytes : 0);
}
