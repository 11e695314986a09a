// Counts the messages of any queue from any node. Only its owner's node knows those of an exclusive one.

import { callJson, serveJson } from "@varve/gateway";
import type { Claims } from "../session/claims.ts";
import type { QueueFigures, QueueStore } from "../stores/contract.ts";
import type { QueueEntry } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";

const service = "amqp.exclusive-figures";

export function serveExclusiveFigures(model: Model, store: QueueStore, claims: Claims): void {
  serveJson(model.context.gateway.links, service, async ({ id }: { id: string }, signal) => {
    const queue = model.queueById(id);
    return queue === undefined
      ? null
      : { ...(await store.figures(queue, signal)), consumers: claims.consumersOf(queue) };
  });
}

/**
 * Fetches a queue's message counts.
 * @returns undefined if the queue's node cannot tell.
 * @throws {ExchangeError}
 * @throws {ClusterError}
 */
export async function figuresOf(
  model: Model,
  queue: QueueEntry,
  signal: AbortSignal,
): Promise<QueueFigures | undefined> {
  const { id, storage, rules, owner } = queue;
  if (storage.kind !== "exclusive")
    return (rules.stream === undefined ? model.groupStore : model.streamStore).figures(queue, signal);
  if (owner === undefined) return undefined;
  return (
    (await callJson<QueueFigures | null>(model.context.gateway.links, owner.nodeId, service, { id }, signal)) ??
    undefined
  );
}
