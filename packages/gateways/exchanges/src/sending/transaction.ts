// Stores the copies of a commit in one short transaction.

import { CommitUnknownError, type Receipt, type Varve } from "@varve/client";
import { type DirectRecord, type Gateway, producedBytes } from "@varve/gateway";
import { ClusterError, failureOf, hasCode } from "@varve/model";
import { sleep, TimeSlicer, untilAborted } from "@varve/runtime";
import { gatewayNodePrincipal } from "@varve/security";
import { ExchangeError } from "../errors.ts";
import { retrying } from "../stores/group/failures.ts";
import type { Topology } from "../topology/contract.ts";
import { type Copy, recordOfCopy } from "./copies.ts";

/**
 * The shortest timeout of the Kafka transaction that commits a client's messages; each 8 MB adds a second. If the
 * node dies during a commit, the consumers of the target queues wait that long.
 */
export const transactionMsMin = 3_000;
const bytesPerMs = 8_000;
/**
 * How long a commit waits for its records to become readable. Another producer's open transaction may hide them
 * for much longer.
 */
const visibleMsMax = 1_000;

export interface PlacedCopy extends Copy {
  readonly record: DirectRecord;
}

/** Prepares a record for a transaction. Records without a key all go to one partition, which keeps their order. */
export function placed(copy: Copy, body: Uint8Array): PlacedCopy {
  return { ...copy, record: recordOfCopy(copy.key === null ? { ...copy, partition: 0 } : copy, body) };
}

/**
 * Writes records in one transaction, and repeats it if a failover has aborted it.
 * @throws {ExchangeError}
 */
export function storeAtomically(
  gateway: Gateway,
  topology: Topology,
  copies: readonly PlacedCopy[],
  signal: AbortSignal,
): Promise<void> {
  const { clock } = gateway.ports;
  const bytes = copies.reduce((sum, { record }) => sum + producedBytes(record), 0);
  const timeoutMs = transactionMsMin + Math.ceil(bytes / bytesPerMs);
  const isWanted = ({ target: { queue } }: Copy) => queue === undefined || topology.queueById(queue.id) !== undefined;
  return retrying(clock, signal, async () => {
    const wanted = copies.filter(isWanted);
    for (const target of new Set(wanted.map(({ target }) => target))) await untilAborted(target.ensure(), signal);
    using lease = await gateway.acquire(gatewayNodePrincipal("amqp"), signal);
    const { varve } = lease;
    /** The receipt of the last record in each partition. */
    const receipts = new Map<string, Receipt>();
    const written = Promise.withResolvers<void>();
    let unsettled = wanted.length;
    const settled = (_: unknown, receipt: Receipt | undefined) => {
      if (--unsettled === 0) written.resolve();
      if (receipt !== undefined) receipts.set(`${receipt.topic} ${receipt.partition}`, receipt);
    };
    try {
      await varve.transaction(
        async (tx) => {
          const slicer = new TimeSlicer(clock);
          for (const { target, record } of wanted) {
            if (!tx.post(target.destination.name, record, settled)) await tx.ready();
            if (slicer.shouldYield) await slicer.yieldNow();
          }
          if (unsettled > 0) await untilAborted(written.promise, tx.signal);
          // A producer follows a topic's name, so it may have written to the successor of a deleted queue.
          await topology.whenCurrent();
          if (!wanted.every(isWanted)) throw new ClusterError("REQUEST_TIMED_OUT", "a queue was deleted meanwhile");
        },
        { timeoutMs, signal },
      );
    } catch (error) {
      if (error instanceof CommitUnknownError) throw new ExchangeError("unavailable", error.message);
      if (!hasCode(error, "TRANSACTION_ABORTABLE", "PRODUCER_FENCED", "INVALID_PRODUCER_ID_MAPPING")) throw error;
      throw new ClusterError("REQUEST_TIMED_OUT", failureOf(error).message);
    }
    await Promise.all([...receipts.values()].map((receipt) => awaitVisible(gateway, varve, receipt)));
  });
}

/**
 * Waits until committed records are readable. A commit reaches its partitions just after it resolves, and a
 * `basic.get` must not come first. Never rejects.
 */
async function awaitVisible({ ports: { clock }, node }: Gateway, varve: Varve, receipt: Receipt): Promise<void> {
  const { topic, partition, offset = 0 } = receipt;
  const options = { partitions: [partition], isolation: "read-committed", signal: node.signal } as const;
  try {
    for (let backoffMs = 1; backoffMs < visibleMsMax; backoffMs *= 2) {
      const [end] = await varve.admin.listOffsets(topic, "latest", options);
      if ((end?.offset ?? 0) > offset) return;
      await sleep(clock, backoffMs, node.signal);
    }
  } catch (error) {
    // The commit is durable all the same.
    failureOf(error);
  }
}
