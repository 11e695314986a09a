// Commits a sender's transaction: routes its messages, checks quotas and queue limits, and stores all copies or none.

import { awaitQuota, type BusCaller, type Gateway, producedBytes } from "@varve/gateway";
import { TimeSlicer, untilAborted } from "@varve/runtime";
import { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import { translated } from "../stores/group/failures.ts";
import type { Queue, Topology } from "../topology/contract.ts";
import type { Copier, Routed } from "./copies.ts";
import { type LengthLimit, QueueFullError } from "./length-limit.ts";
import { copyOverheadFields, transactionFieldsMax } from "./limits.ts";
import { type PlacedCopy, placed, storeAtomically } from "./transaction.ts";

export interface CommitOptions {
  readonly gateway: Gateway;
  readonly topology: Topology;
  readonly copier: Copier;
  readonly caller: BusCaller;
  /** Checks and routes a message. */
  readonly route: (message: Message) => Routed | ExchangeError;
  /** Writes the record of an AMQP or STOMP transaction that has only one record, and so needs no Kafka transaction. */
  readonly storeAlone: (copy: PlacedCopy) => Promise<void>;
}

const commitMsMax = 25_000;

/**
 * Routes and stores a transaction's messages, all or none.
 * @returns one result per message.
 * @throws {ExchangeError}
 */
export async function commitMessages(
  options: CommitOptions,
  messages: readonly Message[],
): Promise<("stored" | "unroutable")[]> {
  const { gateway, topology, copier, caller, route, storeAlone } = options;
  const { clock } = gateway.ports;
  const deadline = new AbortController();
  const late = () => new ExchangeError("unavailable", `the transaction was not confirmed within ${commitMsMax} ms`);
  const timer = clock.setTimer(commitMsMax, () => deadline.abort(late()));
  const { signal } = deadline;
  try {
    const { produceQuota } = caller.session.quotasOf(caller.clientId);
    await awaitQuota(clock, produceQuota, Infinity, signal);
    await untilAborted(Promise.resolve(topology.whenCurrent()), signal);
    const slicer = new TimeSlicer(clock);
    const routes: (readonly Queue[])[] = [];
    const results = async () => {
      const kept = routes.map((queues) => queues.length > 0 && topology.isKept(queues));
      return (await untilAborted(Promise.all(kept), signal)).map(resultOf);
    };
    const copies: PlacedCopy[] = [];
    let fields = 0;
    for (const message of messages) {
      const routed = route(message);
      if (routed instanceof ExchangeError) throw routed;
      routes.push(routed.queues);
      for (const copy of routed.copies) {
        copies.push(placed(copy, message.body));
        fields += copy.headers.length + copyOverheadFields;
      }
      if (fields > transactionFieldsMax)
        throw new ExchangeError("too-large", "the transaction's messages have too many copies; commit more often");
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    const sequence = ++copier.sequence;
    for (let wait = admitAll(copies, sequence); wait !== undefined; wait = admitAll(copies, sequence))
      await untilAborted(wait, signal);
    if (copies.length === 1) {
      await untilAborted(storeAlone(copies[0]!), signal);
      return await results();
    }
    for (const { target, record } of copies) {
      target.limit?.enter(record.value.length);
      if (produceQuota.bytesPerSecond !== Infinity) produceQuota.charge(producedBytes(record));
    }
    try {
      if (copies.length > 0) await storeAtomically(gateway, topology, copies, signal);
    } finally {
      const trims = new Set(copies.map(({ target }) => target.limit?.leave()));
      await untilAborted(Promise.all(trims), signal).catch(() => {});
    }
    return await results();
  } catch (error) {
    throw translated(error);
  } finally {
    timer.cancel();
  }
}

/**
 * Checks a transaction's messages against their queues' length limits.
 * @returns a promise if the check must be repeated once it resolves.
 * @throws {ExchangeError} if a queue is full.
 */
function admitAll(copies: readonly PlacedCopy[], sequence: number): Promise<void> | undefined {
  const byLimit: Map<LengthLimit | undefined, PlacedCopy[]> = Map.groupBy(copies, ({ target }) => target.limit);
  for (const [limit, some] of byLimit) {
    const bytes = some.reduce((sum, { record }) => sum + record.value.length, 0);
    const admits = limit?.admits(some.length, bytes, sequence) ?? true;
    if (admits instanceof Promise) return admits;
    if (!admits) throw new QueueFullError(some[0]!.target.queue!);
  }
  return undefined;
}

export function resultOf(isKept: boolean): "stored" | "unroutable" {
  return isKept ? "stored" : "unroutable";
}
