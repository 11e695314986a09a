// Picks one binding of an x-local-random exchange. Every node serves a queue that is not exclusive,
// so only an exclusive queue of another node is not local.

import type { BindingSpec } from "../../contract.ts";
import { ExchangeError } from "../../errors.ts";
import { localRandomType } from "../arguments.ts";
import type { Declarations } from "../declarations.ts";
import type { BindingEntry, QueueEntry } from "../entries.ts";

/**
 * What an `x-local-random` exchange needs from the node that routes a message: which queues are local, and random
 * numbers.
 */
export interface RoutingNode {
  serves(queue: QueueEntry): boolean;
  randomUint32(): number;
}

/**
 * Validates a binding on an `x-local-random` exchange.
 * @throws {ExchangeError} "precondition", as RabbitMQ does.
 */
export function checkLocalRandomBinding({ destinationKind, routingKey }: BindingSpec): void {
  if (destinationKind === "queue" && routingKey === "") return;
  throw new ExchangeError("precondition", `an ${localRandomType} exchange binds only queues, with an empty key`);
}

/**
 * Chooses a random binding to a queue on this node. Falls back to another node's queue, since the brokers of a
 * host share a port and a client cannot choose among them.
 * @returns one binding, unless there is none.
 */
export function pickLocalRandom(
  state: Declarations,
  node: RoutingNode,
  bindings: readonly BindingEntry[],
): BindingEntry[] {
  const local = bindings.filter(({ destinationId }) => {
    const destination = state.byId(destinationId);
    return destination?.kind === "queue" && node.serves(destination);
  });
  const candidates = local.length > 0 ? local : bindings;
  const picked = candidates[node.randomUint32() % candidates.length];
  return picked === undefined ? [] : [picked];
}
