// Builds the batch of one append to a key.

import { ClusterError, topicConfigTable } from "@varve/model";
import { BatchBuilder, batchHeaderBytes, type HeaderField, recordBytesBound } from "@varve/record";
import { unknownOptionNames } from "../../base/options/option-names.ts";
import {
  checkFields,
  checkIsRecord,
  checkNumbers,
  headerFields,
  namingRecord,
  type ProducerRecord,
} from "../../base/records/producer-record.ts";
import type { ClientPorts } from "../../connection/client-context.ts";

const fieldNames = ["value", "headers", "timestamp"];
/** Leaves space for the rest of the largest request. */
const batchBytesMax = topicConfigTable["max.message.bytes"].max - 1_024;

/**
 * @param traceHeaders are added to each record.
 * @throws {ClusterError} INVALID_RECORD, INVALID_TIMESTAMP, MESSAGE_TOO_LARGE
 */
export function appendBatchOf(
  { clock, compression, entropy }: ClientPorts,
  key: Uint8Array,
  records: readonly ProducerRecord[],
  traceHeaders: readonly HeaderField[],
): Uint8Array {
  if (records.length === 0) throw new ClusterError("INVALID_RECORD", "append needs at least one record");
  let bytesMax = batchHeaderBytes;
  const headersOf = records.map((record, index) => {
    try {
      checkIsRecord(record);
      checkFields(key, record.value);
      checkNumbers(record);
      const [unknown] = unknownOptionNames(record, fieldNames);
      if (unknown !== undefined)
        throw new ClusterError(
          "INVALID_RECORD",
          `append takes records with ${fieldNames.join(", ")}, and not with ${unknown}`,
        );
      const headers = [...headerFields(record.headers ?? []), ...traceHeaders];
      bytesMax += recordBytesBound(key, record.value, headers);
      return headers;
    } catch (error) {
      throw namingRecord(error, index, records.length);
    }
  });
  bytesMax = Math.min(bytesMax, batchBytesMax);
  const builder = new BatchBuilder({ bytesTarget: bytesMax, bytesMax }, compression);
  const nowMs = clock.wallMs();
  for (const [index, { timestamp = nowMs, value }] of records.entries())
    if (!builder.append(timestamp, key, value, headersOf[index]))
      throw new ClusterError("MESSAGE_TOO_LARGE", `one append holds at most ${batchBytesMax} bytes`);
  // Without a producer id these two fields are free. The leader recognizes a retry by them.
  const producer = { id: -1, epoch: entropy.u32() >>> 17, baseSequence: entropy.u32() >>> 1 || 1 };
  return builder.finish({ producer });
}
