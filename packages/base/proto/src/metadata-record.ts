// Encodes and decodes metadata log records. packages/cluster/metadata interprets them.

import { type MessageCodec, messageCodec } from "./codec.ts";
import type { MetadataRecord, MetadataRecordInput } from "./contract.gen.ts";
import * as tables from "./tables.gen.ts";

const codec: MessageCodec<MetadataRecordInput, MetadataRecord> = messageCodec(tables.MetadataRecord);

/** Encodes a record of the metadata log. The caller owns the returned bytes. */
export function encodeMetadataRecord(record: MetadataRecordInput): Uint8Array {
  return codec.encode(record);
}

/**
 * Decodes a record of the metadata log. `kind` names the field that is set; it is absent for a kind that this
 * version does not know.
 * @throws {ClusterError} as `MessageCodec.decode`.
 */
export function decodeMetadataRecord(bytes: Uint8Array): MetadataRecord {
  return codec.decode(bytes);
}
