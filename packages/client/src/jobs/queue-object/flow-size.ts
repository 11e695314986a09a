// Checks that a flow (a tree of jobs) fits one batch. A partly stored flow would leave a parent waiting forever.

import { ClusterError } from "@varve/model";
import { BatchBuilder, batchHeaderBytes } from "@varve/record";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { wholeBatchOf } from "../../log/producer/whole-batch.ts";

/**
 * The size limit of a flow (a tree of parent and child jobs). Its records go into one batch, which must fit the
 * default `max.message.bytes`.
 */
export const flowBytesMax = 1_000_000;

/**
 * Checks that the records of a flow (a tree of jobs) fit one batch.
 * @throws {ClusterError} INVALID_RECORD, MESSAGE_TOO_LARGE
 */
export function checkFlowSize({ ports }: ClientContext, queue: string, flow: readonly ProducerRecord[]): void {
  const { records, bytes: bytesBound } = wholeBatchOf(flow);
  if (bytesBound <= flowBytesMax) return;
  // The bound counts three bytes per character.
  const limits = { bytesTarget: Number.POSITIVE_INFINITY, bytesMax: Number.POSITIVE_INFINITY };
  const builder = new BatchBuilder(limits, ports.compression);
  for (const { key, value, headers } of records) {
    builder.append(0, key, value, headers);
    checkFlowBytes(queue, builder.sizeBytes - batchHeaderBytes);
  }
}

/**
 * Checks the size of a flow's first jobs, so that the rest need not be encoded.
 * @throws {ClusterError} MESSAGE_TOO_LARGE
 */
export function checkFlowBytes(queue: string, bytes: number): void {
  if (bytes <= flowBytesMax) return;
  const problem = `the flow has at least ${bytes} bytes, and the limit is ${flowBytesMax}`;
  throw new ClusterError("MESSAGE_TOO_LARGE", `queue ${queue}: ${problem}; put large data elsewhere`);
}
