// Finds the partitions whose readers an open transaction holds back, and that transaction.

import type { Isolation, TransactionDescription, TransactionSummary } from "@varve/api";
import { ClusterError, commandAdvice, type Offset } from "@varve/model";
import { anySignal } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import { keyOf } from "../../connection/routing/partition-ranges.ts";

export interface HoldingTransaction {
  readonly transactionalId: string;
  /** How long the transaction has been open, by this process's clock. */
  readonly ageMs: number;
  /** The age at which the coordinator aborts the transaction. */
  readonly timeoutMs: number;
}

/**
 * A partition in which an open transaction holds back records from queues and read-committed
 * consumers.
 */
export interface HeldPartition extends TopicPartition {
  /** The last stable offset. Queues and read-committed consumers stop here. */
  readonly stableEnd: Offset;
  /** The high watermark, which is above `stableEnd`. */
  readonly end: Offset;
  /**
   * The oldest transaction that is open in the partition. Undefined if the caller may not describe
   * it, or its coordinator did not respond in time.
   */
  readonly transaction: HoldingTransaction | undefined;
}

interface Transactions {
  list(options: CallOptions): Promise<readonly TransactionSummary[]>;
  describe(transactionalId: string, options: CallOptions): Promise<TransactionDescription>;
}

/** The time limit for finding out which transactions hold the partitions. */
const lookupMsMax = 2_000;
const describedAtOnceMax = 16;
const namedPartitionsMax = 5;

/** Returns the given partitions in which an open transaction holds back records from read-committed readers. */
export async function heldPartitions(
  context: ClientContext,
  transactions: Transactions,
  partitions: readonly TopicPartition[],
  signal: AbortSignal | undefined,
): Promise<readonly HeldPartition[]> {
  const endsOf = async (items: readonly TopicPartition[], isolation: Isolation) => {
    const lookup = { position: "latest", isolation, allowPendingEnd: true } as const;
    const queries = items.map(({ topic, partition }) => ({ topic, partition, ...lookup }));
    return new Map((await listPositions(context, queries, signal)).map((listed) => [keyOf(listed), listed.offset!]));
  };
  // Both only grow, so in this order a write between the two reads does not look held back.
  const ends = await endsOf(partitions, "read-uncommitted");
  const stableEnds = await endsOf(partitions, "read-committed");
  const held = partitions
    .map((item) => ({
      topic: item.topic,
      partition: item.partition,
      stableEnd: stableEnds.get(keyOf(item))!,
      end: ends.get(keyOf(item))!,
    }))
    .filter(({ stableEnd, end }) => stableEnd < end);
  if (held.length === 0) return [];
  const holders = await findHolders(context, transactions, new Set(held.map(keyOf)), signal);
  // A transaction that has ended since is no longer listed, and holds nothing back.
  const laterEnds = await endsOf(held, "read-committed");
  return held
    .filter((item) => laterEnds.get(keyOf(item)) === item.stableEnd)
    .map((item) => ({ ...item, transaction: holders.get(keyOf(item)) }));
}

/**
 * Finds the transaction that holds back each partition.
 * @returns those found in time, by partition key.
 */
async function findHolders(
  { brokers, ports: { clock } }: ClientContext,
  transactions: Transactions,
  keys: ReadonlySet<string>,
  outer: AbortSignal | undefined,
): Promise<ReadonlyMap<string, HoldingTransaction>> {
  const holders = new Map<string, HoldingTransaction>();
  const search = async (signal: AbortSignal) => {
    const listed = await transactions.list({ signal });
    const open = listed
      .filter(({ startTimeMs }) => startTimeMs !== undefined)
      .sort((a, b) => a.startTimeMs! - b.startTimeMs!);
    for (let at = 0; at < open.length && holders.size < keys.size; at += describedAtOnceMax) {
      const page = open
        .slice(at, at + describedAtOnceMax)
        .map(({ transactionalId }) => transactions.describe(transactionalId, { signal }));
      for (const { transactionalId, startTimeMs, timeoutMs, partitions } of await Promise.all(page)) {
        if (startTimeMs === undefined) continue;
        for (const { topicName: topic, partition } of partitions) {
          const key = keyOf({ topic, partition });
          if (keys.has(key) && !holders.has(key))
            holders.set(key, { transactionalId, ageMs: Math.max(0, clock.wallMs() - startTimeMs), timeoutMs });
        }
      }
    }
  };
  try {
    await withDeadline(clock, lookupMsMax, "finding open transactions", anySignal([outer ?? brokers.signal]), search);
  } catch (error) {
    if (outer?.aborted || !(error instanceof ClusterError)) throw error;
  }
  return holders;
}

/**
 * Describes for an operator the open transactions that block read-committed readers, one sentence each: the
 * partitions it blocks, its age, and how to end it.
 */
export function heldPartitionNotes(held: readonly HeldPartition[]): readonly string[] {
  return [...Map.groupBy(held, ({ transaction }) => transaction?.transactionalId).values()].map((partitions) => {
    const { transaction } = partitions[0]!;
    const names = partitions.slice(0, namedPartitionsMax).map((item) => `${keyOf(item)} from offset ${item.stableEnd}`);
    const list = `${names.join(", ")}${partitions.length > names.length ? ", …" : ""}`;
    if (transaction === undefined)
      return `an open transaction holds back ${list}; an operator can find it with \`varve txn ls\` and end it with \`varve txn abort\``;
    const { transactionalId, ageMs, timeoutMs } = transaction;
    const age = `open for ${Math.floor(ageMs / 1_000)} s of at most ${Math.ceil(timeoutMs / 1_000)} s`;
    return `transaction ${transactionalId}, ${age}, holds back ${list}; if its producer is gone, run ${commandAdvice("txn abort", transactionalId)}`;
  });
}
