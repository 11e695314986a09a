// Sends a queue operation to one partition's leader.

import type { QueueApi } from "@varve/api";
import type { PartitionId } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "../../connection/routing/leader-calls.ts";
import { finalIfHeldBackBy } from "./own-transaction.ts";

/**
 * Runs a queue operation at a partition's current leader.
 * @param call is repeated after a transient failure, so it must be safe to repeat.
 */
export async function callQueueLeader<Value>(
  context: ClientContext,
  partition: TopicPartition,
  what: string,
  signal: AbortSignal | undefined,
  call: (queues: QueueApi, id: PartitionId, signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const tx = context.ports.transactionScope?.getStore()?.();
  const operation: LeaderCall<TopicPartition, PartitionId, Value> = {
    what,
    entryOf: (_, id) => id,
    call: async ({ queues }, [id], within) => {
      try {
        return [{ kind: "ok", value: await call(queues, id!, within) }];
      } catch (error) {
        throw finalIfHeldBackBy(tx, error);
      }
    },
  };
  return (await callLeaders(context, operation, [partition], signal))[0]!;
}
