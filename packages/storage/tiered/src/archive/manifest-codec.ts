// Encodes the bucket's copy of a partition's manifest. Layout: docs/formats/tiered-storage.md.

import type { Compression, Offset } from "@varve/model";
import type { BucketManifest, RemoteSegment } from "../contract.ts";
import { EnvelopeReader, EnvelopeWriter } from "./envelope.ts";

/** The magic number that starts a manifest object (a partition's list of remote segments): "VMAN" in ASCII. */
const magic = 0x56_4d_41_4e;

export function encodeManifest(manifest: BucketManifest, compression: Compression): Uint8Array {
  const writer = new EnvelopeWriter(magic);
  writer.text(manifest.topicName);
  writer.int32(manifest.partitionCount);
  writer.array(Object.entries(manifest.config), ([key, value]) => {
    writer.text(key);
    writer.text(value);
  });
  writer.int32(manifest.leaderEpoch);
  writer.signed(manifest.writtenAtMs);
  writer.uint64(manifest.startOffset);
  writer.uint64(manifest.endOffset);
  writer.array(manifest.segments, (segment) => {
    writer.uint64(segment.baseOffset);
    writer.uint64(segment.endOffset);
    writer.uint64(segment.bytes);
    writer.signed(segment.maxTimestampMs);
    writer.signed(segment.uploadedAtMs);
    writer.text(segment.uploadId);
  });
  if (manifest.originOffset || manifest.growths) writer.uint64(manifest.originOffset ?? 0);
  if (manifest.growths) writer.growths(manifest.growths);
  return writer.finish(compression);
}

/**
 * Decodes the object in the bucket that lists a partition's remote segments (its manifest).
 * @throws {RemoteObjectError} if it is corrupt.
 */
export function decodeManifest(key: string, bytes: Uint8Array, compression: Compression): BucketManifest {
  const reader = new EnvelopeReader(key, bytes, magic, compression);
  let previousEnd = 0;
  const readSegment = (): RemoteSegment => {
    const segment = {
      baseOffset: reader.natural<Offset>(),
      endOffset: reader.natural<Offset>(),
      bytes: reader.natural(),
      maxTimestampMs: reader.int64(),
      uploadedAtMs: reader.int64(),
      uploadId: reader.text(),
    };
    const { baseOffset, endOffset, uploadId } = segment;
    if (baseOffset < previousEnd || endOffset <= baseOffset || !/^[0-9a-z-]{1,32}$/.test(uploadId))
      throw reader.error(`its segment at offset ${baseOffset} is invalid`);
    previousEnd = endOffset;
    return segment;
  };
  return {
    topicName: reader.text(),
    partitionCount: reader.uint32(),
    config: Object.fromEntries(reader.array(() => [reader.text(), reader.text()])),
    leaderEpoch: reader.int32(),
    writtenAtMs: reader.int64(),
    startOffset: reader.natural<Offset>(),
    endOffset: reader.natural<Offset>(),
    segments: reader.array(readSegment),
    ...(reader.remaining > 0 && { originOffset: reader.natural<Offset>() }),
    ...(reader.remaining > 0 && { growths: reader.growths() }),
  };
}
