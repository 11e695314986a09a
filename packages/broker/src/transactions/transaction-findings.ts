// Reports the transactions, coordinated here, that have held back their partitions for long.

import type { TransactionDescription } from "@varve/api";
import { commandAdvice, offsetsTopicName } from "@varve/model";
import type { LocalFinding } from "../health-sources.ts";

/** Health reports a transaction that has been incomplete for this long. */
export const longTransactionMs = 10_000;
const namedPartitionsMax = 5;

/**
 * Reports the transactions that have held back their partitions for long.
 * @param incomplete those that began at least `longTransactionMs` before `nowMs`.
 */
export function* transactionFindings(
  incomplete: readonly TransactionDescription[],
  nowMs: number,
): Iterable<LocalFinding> {
  const oldestFirst = incomplete.toSorted((a, b) => a.startTimeMs! - b.startTimeMs!);
  for (const { transactionalId, state, startTimeMs, timeoutMs, partitions } of oldestFirst) {
    if (partitions.length === 0) continue;
    const named = partitions.slice(0, namedPartitionsMax);
    const list = named.map(({ topicName, partition }) => `${topicName}-${partition}`).join(", ");
    const ageSeconds = Math.floor((nowMs - startTimeMs!) / 1_000);
    const topics = new Set(named.map(({ topicName }) => topicName).filter((name) => name !== offsetsTopicName));
    yield {
      kind: "open-transaction",
      severity: "warning",
      what: `transaction ${transactionalId} has been open for ${ageSeconds} s, and ${state === "Ongoing" ? "holds" : "may hold"} back readers of ${list}${partitions.length > named.length ? ", …" : ""}`,
      next:
        state === "Ongoing"
          ? `it times out after ${Math.ceil(timeoutMs / 1_000)} s; if its producer is gone, run ${commandAdvice("txn abort", transactionalId)}`
          : "its outcome is decided, and it ends when all its partitions accept writes",
      resources: [
        { type: "transactional-id", name: transactionalId },
        ...[...topics].map((name) => ({ type: "topic" as const, name })),
      ],
    };
  }
}
