// Decides a transaction's outcome, for its producer or for the coordinator, and completes it.

import type { EndTransactionRequest, ProducerIdentity } from "@varve/api";
import { ClusterError, invariant } from "@varve/model";
import { isCompleting, isSameProducer, type Phase, type TransactionEntry } from "../state.ts";
import {
  bumped,
  type DecisionContext,
  isCurrent,
  requireCurrent,
  requireNotCompleting,
  type Transition,
  usable,
} from "./context.ts";
import { nextReservation, withInherited, withoutUnused } from "./reservation.ts";

/**
 * Commits or aborts a transaction at its producer's request. Responds with the identity for the next transaction.
 * @param mayReserve whether the cluster's feature level allows a reservation for that transaction.
 */
export function end(
  found: TransactionEntry | undefined,
  request: EndTransactionRequest,
  context: DecisionContext,
  mayReserve: boolean,
): Transition<ProducerIdentity> {
  const repeated = found && endAgain(found, request, context);
  if (repeated !== undefined) return repeated;
  const { outcome, protocol, sent } = request;
  const entry = withoutUnused(withInherited(requireCurrent(found, request), context.nowMs), sent);
  requireNotCompleting(entry);
  const { producer: writer } = entry;
  if (entry.phase.state !== "Ongoing" && outcome === "commit") {
    throw new ClusterError(
      "INVALID_TXN_STATE",
      `${JSON.stringify(request.transactionalId)} has no open transaction to commit`,
    );
  }
  // Protocol 2 bumps the epoch even if nothing was added, because a write may still be in flight.
  const next = protocol === 2 ? bumped(writer) : writer;
  const phase: Phase =
    entry.phase.state === "Ongoing"
      ? {
          ...entry.phase,
          state: outcome === "commit" ? "PrepareCommit" : "PrepareAbort",
          markerEpoch: next.producerEpoch,
        }
      : { state: "CompleteAbort" };
  const response = usable(next, context);
  const previous = protocol === 2 ? writer : entry.previous;
  const reserves = mayReserve && protocol === 2 && sent !== undefined && outcome === "commit";
  return {
    entry: {
      ...entry,
      producer: response,
      previous,
      phase,
      ended: { writer, outcome, response },
      reservation: reserves ? nextReservation(entry, context.nowMs) : undefined,
      updateTimeMs: context.nowMs,
    },
    response,
  };
}

/**
 * Handles an EndTxn request for a transaction that has already ended, as by an earlier attempt or a timeout.
 * Undefined for any other request.
 */
function endAgain(
  entry: TransactionEntry,
  request: EndTransactionRequest,
  context: DecisionContext,
): Transition<ProducerIdentity> | undefined {
  const { ended } = entry;
  if (request.protocol === 2 && isCurrent(entry, request)) return undefined;
  if (ended !== undefined && isSameProducer(ended.writer, request)) {
    // This holds even if the sender has been fenced since: its transaction did end this way.
    if (ended.outcome === request.outcome) return { entry, response: ended.response };
    if (isCurrent(entry, request) || isSameProducer(entry.previous, request)) {
      throw new ClusterError(
        "INVALID_TXN_STATE",
        `the transaction has already been ${ended.outcome === "commit" ? "committed" : "aborted"}`,
      );
    }
  }
  if (request.outcome === "commit" || !isSameProducer(entry.previous, request)) return undefined;
  const producer = usable(entry.producer, context);
  return { entry: { ...entry, producer }, response: producer };
}

/** Aborts the open transaction, if there is one. The bumped epoch in the markers fences its writes. */
export function abortByCoordinator(found: TransactionEntry, nowMs: number): TransactionEntry {
  const entry = withInherited(found, nowMs);
  if (entry.phase.state !== "Ongoing") return entry;
  const producer = bumped(entry.producer);
  const phase = { ...entry.phase, state: "PrepareAbort", markerEpoch: producer.producerEpoch } as const;
  return { ...entry, producer, previous: entry.producer, phase, reservation: undefined, updateTimeMs: nowMs };
}

/** Marks a transaction as complete. Call once all its markers are committed. */
export function complete(entry: TransactionEntry, nowMs: number): TransactionEntry {
  invariant(isCompleting(entry.phase), "a transaction completed without a decided outcome");
  const state = entry.phase.state === "PrepareCommit" ? "CompleteCommit" : "CompleteAbort";
  return { ...entry, phase: { state }, updateTimeMs: nowMs };
}
