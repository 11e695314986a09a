// The calls of transactions and queues to another broker. Batches of any length are split into requests.

import type { QueuePeerApi, TransactionPeerApi } from "@varve/api";
import { onePerItem } from "../admin/values.ts";
import type { CallOperation } from "../call-unary.ts";
import { entriesMax } from "../limits.ts";
import { queueGroupCaller } from "../queues/group-operations.ts";
import { resetQueue } from "../queues/operations.ts";
import {
  appendDeadLetters,
  forwarded,
  listShardQueues,
  loadQueueState,
  queueReaders,
  queueStatus,
  writeQueueState,
} from "./queue-operations.ts";
import { checkTransactions, verifyTransactions, writeMarkers } from "./transaction-operations.ts";

export function transactionPeerCaller(call: CallOperation): TransactionPeerApi {
  return {
    verifyTransactions: (requests, signal) => inChunks(requests, (chunk) => call(verifyTransactions, chunk, signal)),
    writeMarkers: (markers, signal) => inChunks(markers, (chunk) => call(writeMarkers, chunk, signal)),
    checkTransactions: (open, signal) => inChunks(open, (chunk) => call(checkTransactions, chunk, signal)),
  };
}

/** @param download for large responses, which must not share a connection with large requests. */
export function queuePeerCaller(call: CallOperation, download: CallOperation): QueuePeerApi {
  return {
    ...queueGroupCaller((operation, request, signal) => call(forwarded(operation), request, signal)),
    loadQueueState: (query, signal) => download(loadQueueState, query, signal),
    writeQueueState: (writes, signal) => inChunks(writes, (chunk) => call(writeQueueState, chunk, signal)),
    listShardQueues: (partition, after, signal) => call(listShardQueues, { partition, after }, signal),
    queueReaders: (shard, id, signal) => download(queueReaders, { shard, id }, signal),
    queueStatus: (groupId, ids, signal) => inChunks(ids, (partitions) => call(queueStatus, { groupId, partitions }, signal)),
    resetQueue: (groupId, id, to, signal) => call(forwarded(resetQueue), { groupId, id, to }, signal),
    appendDeadLetters: (id, batch, signal) => call(appendDeadLetters, { id, batch }, signal),
  };
}

async function inChunks<Item, Result>(
  items: readonly Item[],
  send: (chunk: readonly Item[]) => Promise<readonly Result[]>,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += entriesMax) {
    const chunk = items.slice(at, at + entriesMax);
    results.push(...onePerItem(chunk, await send(chunk)));
  }
  return results;
}
