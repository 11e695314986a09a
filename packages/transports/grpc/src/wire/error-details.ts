// Encodes and decodes the `ErrorDetails` message of data.proto.

import type { ErrorDetails, ErrorReason } from "@varve/model";
import { WireReader } from "./wire-reader.ts";
import { WireWriter } from "./wire-writer.ts";

const detailsTag = { reason: 10, limit: 16, nowMs: 24, allowsAnyRatio: 32 } as const;

export function encodeErrorDetails(details: ErrorDetails): Uint8Array {
  const fields = (["limit", "nowMs", "allowsAnyRatio"] as const)
    .map((name) => ({ tag: detailsTag[name], value: Math.floor(Number(details[name])) }))
    .filter(({ value }) => Number.isSafeInteger(value));
  const writer = new WireWriter();
  writer.text(detailsTag.reason, details.reason);
  for (const { tag, value } of fields) writer.int64(tag, value);
  return writer.finish().message as Uint8Array;
}

/**
 * Decodes the details of an error from its protobuf message.
 * @throws {ClusterError} INVALID_REQUEST if it is malformed.
 */
export function decodeErrorDetails(message: Uint8Array): ErrorDetails {
  const reader = new WireReader(message);
  const details: { -readonly [Name in keyof ErrorDetails]: ErrorDetails[Name] } = { reason: "" as ErrorReason };
  while (reader.more) {
    const tag = reader.tag();
    if (tag === detailsTag.reason) details.reason = reader.text() as ErrorReason;
    else if (tag === detailsTag.limit) details.limit = reader.int64();
    else if (tag === detailsTag.nowMs) details.nowMs = reader.int64();
    else if (tag === detailsTag.allowsAnyRatio) details.allowsAnyRatio = reader.uint32() !== 0;
    else reader.skip(tag);
  }
  return details;
}
