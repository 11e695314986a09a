// Gives a producer its identity, and fences the earlier holders of its transactional id.

import type { InitTransactionsRequest, ProducerIdentity } from "@varve/api";
import { isSameProducer, type TransactionEntry } from "../state.ts";
import {
  bumped,
  type DecisionContext,
  fenced,
  newProducer,
  requireNotCompleting,
  type Transition,
  usable,
} from "./context.ts";
import { abortByCoordinator } from "./end.ts";
import { withInherited, withoutUnused } from "./reservation.ts";

/**
 * Gives a producer its id and epoch, and fences earlier holders of its transactional id. It can start a
 * transaction only after any active one has completed.
 */
export function init(
  entry: TransactionEntry | undefined,
  { transactionalId, timeoutMs, current, producerKey, sent }: InitTransactionsRequest,
  context: DecisionContext,
): Transition<ProducerIdentity> {
  const changes = { timeoutMs, updateTimeMs: context.nowMs };
  if (entry === undefined) {
    const producer = newProducer(context);
    const phase = { state: "Empty" } as const;
    // If the id expired or was evicted, `previous` lets its producer repeat this request.
    return {
      entry: { ...changes, producer, previous: current, producerKey, transactionNumber: 0, phase, ended: undefined },
      response: producer,
    };
  }
  if (current === undefined && producerKey !== undefined && producerKey === entry.producerKey) {
    // A retry, or a delayed attempt. The producer may have moved on, and a bump would fence it.
    return { entry, response: entry.producer };
  }
  const isOngoing = entry.phase.state === "Ongoing";
  // The client missed a bump: a timeout aborted its transaction, or a response was lost.
  const missedBump = current !== undefined && isSameProducer(entry.previous, current) && !isOngoing;
  if (current !== undefined && !missedBump && !isSameProducer(entry.producer, current)) throw fenced(transactionalId);

  // The inherited partitions need markers of their own, which must wait for the previous ones.
  if (entry.reservation?.kind === "inherited") requireNotCompleting(entry);

  const knowsSent = current !== undefined && isSameProducer(entry.producer, current);
  const used = withoutUnused(withInherited(entry, context.nowMs), knowsSent ? sent : undefined);
  const { phase, transactionNumber } = abortByCoordinator(used, context.nowMs);
  // An abort's markers fence the current epoch, so the client cannot be given that one.
  const keepsEpoch = missedBump && entry.reservation?.kind !== "inherited";
  const producer = usable(keepsEpoch ? entry.producer : bumped(entry.producer), context);
  return {
    entry: {
      ...entry,
      ...changes,
      producer,
      previous: current,
      producerKey: producerKey ?? (current && entry.producerKey),
      phase: "writer" in phase ? phase : { state: "Empty" },
      transactionNumber,
      reservation: undefined,
    },
    response: producer,
  };
}
