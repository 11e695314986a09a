// Makes, uses and inherits the {@link Reservation} of a producer's next transaction.

import type { PartitionId } from "@varve/model";
import { reservationMs, reservedPartitionCountMax } from "../limits.ts";
import { activeOf, isCompleting, type Reservation, type TransactionEntry } from "../state.ts";
import { missingFrom, withPartitions } from "./partition-lists.ts";

/**
 * Returns the reservation to store with the commit of the open transaction: its partitions, and those of the
 * producer's other recent transactions. It starts afresh every `reservationMs`, so that it forgets partitions
 * that the producer no longer writes to.
 */
export function nextReservation(entry: TransactionEntry, nowMs: number): Reservation | undefined {
  const written = activeOf(entry)!.partitions;
  if (written.length > reservedPartitionCountMax) return undefined;
  const { reservation } = entry;
  if (reservation?.kind !== "own" || Math.abs(nowMs - reservation.sinceMs) >= reservationMs)
    return { kind: "own", partitions: written, sinceMs: nowMs };
  const partitions = [...written, ...missingFrom(written, reservation.partitions)];
  return { ...reservation, partitions: partitions.slice(0, reservedPartitionCountMax) };
}

/** Whether this coordinator may admit writes to these partitions before it has stored them in the transaction. */
export function isReserved(entry: TransactionEntry | undefined, partitions: readonly PartitionId[]): boolean {
  return entry?.reservation?.kind === "own" && missingFrom(entry.reservation.partitions, partitions).length === 0;
}

/**
 * Adds the partitions of an inherited reservation to the open transaction, which this may begin. Call before
 * any decision about the producer's current epoch. Changes nothing while the previous transaction's markers are due.
 */
export function withInherited(entry: TransactionEntry, startTimeMs: number): TransactionEntry {
  const { reservation } = entry;
  if (reservation?.kind !== "inherited" || isCompleting(entry.phase)) return entry;
  return { ...withPartitions(entry, reservation.partitions, startTimeMs, true), reservation: undefined };
}

/**
 * Removes the assumed partitions to which the producer has sent nothing. One of them may be offline, and its marker
 * would then hold up the producer's next transaction.
 */
export function withoutUnused(entry: TransactionEntry, sent: readonly PartitionId[] | undefined): TransactionEntry {
  const { phase } = entry;
  if (phase.state !== "Ongoing" || phase.assumed === undefined || sent === undefined) return entry;
  const partitions = missingFrom(missingFrom(sent, phase.assumed), phase.partitions);
  return { ...entry, phase: { ...phase, partitions, assumed: undefined } };
}
