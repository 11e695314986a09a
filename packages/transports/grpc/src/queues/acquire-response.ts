// Encodes an AcquireResponse without copying its batches.

import type { AcquiredJobs, Outcome } from "@varve/api";
import { queueOperations } from "../operations/queues.ts";
import { copiedSize, type EncodedMessage, lengthSize, WireWriter } from "../wire/wire-writer.ts";

const resultsTag = 0x0a;
const batchesTag = 0x1a;

export function encodeAcquireResponse(outcomes: readonly Outcome<AcquiredJobs>[]): EncodedMessage {
  let byteLength = 0;
  let attachedBytes = 0;
  const results = outcomes.map((outcome) => {
    const chunks = outcome.kind === "ok" ? outcome.value.chunks : [];
    const fields = otherFields(outcome);
    let batchesBytes = 0;
    for (const { length } of chunks) {
      batchesBytes += length;
      attachedBytes += length - copiedSize(length);
    }
    const size = fields.length + (batchesBytes === 0 ? 0 : 1 + lengthSize(batchesBytes));
    byteLength += 1 + lengthSize(size);
    return { fields, chunks, batchesBytes, size };
  });
  const writer = new WireWriter(byteLength - attachedBytes);
  for (const { fields, chunks, batchesBytes, size } of results) {
    writer.tag(resultsTag);
    writer.uint32(size);
    writer.raw(fields);
    if (batchesBytes === 0) continue;
    writer.tag(batchesTag);
    writer.uint32(batchesBytes);
    for (const chunk of chunks) writer.attach(chunk);
  }
  return { message: writer.finish(), byteLength };
}

/** The AcquireResult without `batches`: a response of one result, less that result's tag and length. */
function otherFields(outcome: Outcome<AcquiredJobs>): Uint8Array {
  const response = queueOperations.acquire.encodeResult([outcome]);
  const lengthEnd = response.findIndex((byte, at) => at > 0 && byte < 0x80);
  return response.subarray(lengthEnd + 1);
}
