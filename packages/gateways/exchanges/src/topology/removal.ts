// Decides the deletion of queues and exchanges, including those that are deleted automatically.

import { type ExchangeEntry, keys, type QueueEntry, queueValueOf } from "./entries.ts";
import type { Draft } from "./writer.ts";

/**
 * Adds a queue's deletion to an atomic change of the declarations (`draft`). A background task later removes the
 * queue's storage and its bindings, which have no effect meanwhile.
 */
export function dropQueue(draft: Draft, queue: QueueEntry): void {
  const { storage } = queue;
  draft.delete(queue.key);
  if (storage.kind === "exclusive") return;
  draft.delete(keys.use(queue.id));
  // An unfinished adoption leaves the topic and its group alone.
  if (storage.kind === "topic" && queue.isCreating && !storage.ownsTopic) draft.delete(keys.topic(storage.topic));
  else draft.put(keys.removed(queue.id), queueValueOf(queue));
}

export function dropExchange(draft: Draft, exchange: ExchangeEntry): void {
  draft.delete(exchange.key);
  draft.delete(keys.use(exchange.id));
}

/** Whether the node that owned or was creating the queue has been fenced. */
export function isAbandoned(queue: QueueEntry): boolean {
  return (queue.isExclusive || queue.isCreating === true) && queue.owner === undefined;
}

/**
 * Adds the deletion of a stored exchange, queue or other entry to a change (`draft`), if nothing keeps it any
 * longer.
 */
export function collect(draft: Draft, key: string): void {
  const { state } = draft;
  const entry = state.entries.get(key);
  if (entry?.kind === "binding" && !state.isLive(entry)) draft.delete(key);
  if (entry?.kind !== "exchange" && entry?.kind !== "queue") return;
  const isDue = entry.isAutoDelete && state.wasUsed(entry.id);
  if (entry.kind === "exchange") {
    if (isDue && !state.isBound(entry.id)) dropExchange(draft, entry);
  } else if (isAbandoned(entry) || (isDue && !entry.isExclusive && state.claimsOn(entry.id).size === 0))
    dropQueue(draft, entry);
}

/**
 * The least interval between two writes that record the use of a queue with `x-expires`. The queue expires this
 * much later to make up for it.
 */
export function expirySlackMs(expiresMs: number): number {
  return Math.min(expiresMs / 10, 10_000);
}
