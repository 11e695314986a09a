// Encodes a segment's sidecar: its block index and the log's state. Layout: docs/formats/tiered-storage.md.

import type { Compression, Offset } from "@varve/model";
import type { RemoteSegment, SegmentName, SegmentState } from "../contract.ts";
import { EnvelopeReader, EnvelopeWriter } from "./envelope.ts";

/** A run of whole batches in a remote segment: the unit of indexing, checksums, requests and caching. */
export interface Block {
  readonly position: number;
  readonly bytes: number;
  /** The offset after the block's last batch. */
  readonly endOffset: Offset;
  readonly maxTimestampMs: number;
  /** The block's CRC-32C. Unlike a batch's own, it also covers base offsets and leader epochs. */
  readonly checksum: number;
}

export interface Sidecar extends SegmentState {
  readonly blocks: readonly Block[];
}

/** The magic number that starts a sidecar object (a remote segment's index and state): "VSEG" in ASCII. */
const magic = 0x56_53_45_47;
/** The largest valid block of a remote segment, which is above the largest `max.message.bytes`. */
const blockBytesMax = 16_777_216;

export function encodeSidecar(name: SegmentName, sidecar: Sidecar, compression: Compression): Uint8Array {
  const writer = new EnvelopeWriter(magic);
  writer.uint64(name.baseOffset);
  writer.text(name.uploadId);
  writer.array(sidecar.blocks, ({ bytes, endOffset, maxTimestampMs, checksum }) => {
    writer.int32(bytes);
    writer.uint64(endOffset);
    writer.signed(maxTimestampMs);
    writer.int32(checksum);
  });
  writer.array(sidecar.epochs, ({ epoch, startOffset }) => {
    writer.int32(epoch);
    writer.uint64(startOffset);
  });
  writer.array(sidecar.aborted, ({ producerId, firstOffset, markerOffset }) => {
    writer.uint64(producerId);
    writer.uint64(firstOffset);
    writer.uint64(markerOffset);
  });
  writer.bytes(sidecar.producerSnapshot);
  return writer.finish(compression);
}

/**
 * Decodes a remote segment's sidecar: its block index and log state.
 * @throws {RemoteObjectError} unless the bytes are the sidecar of `segment`, and agree with its entry.
 */
export function decodeSidecar(
  key: string,
  bytes: Uint8Array,
  segment: SegmentName | RemoteSegment,
  compression: Compression,
): Sidecar {
  const reader = new EnvelopeReader(key, bytes, magic, compression);
  if (reader.natural() !== segment.baseOffset || reader.text() !== segment.uploadId)
    throw reader.error("it belongs to another segment");
  let position = 0;
  let offset = segment.baseOffset;
  const blocks = reader.array((): Block => {
    const block: Block = {
      position,
      bytes: reader.uint32(),
      endOffset: reader.natural(),
      maxTimestampMs: reader.int64(),
      checksum: reader.uint32(),
    };
    if (block.bytes === 0 || block.bytes > blockBytesMax || block.endOffset <= offset)
      throw reader.error(`the block at byte ${position} is invalid`);
    position += block.bytes;
    offset = block.endOffset;
    return block;
  });
  if (blocks.length === 0 || ("bytes" in segment && (position !== segment.bytes || offset !== segment.endOffset)))
    throw reader.error("its size or end offset differs from the manifest's");
  const epochs = reader.array(() => ({ epoch: reader.int32(), startOffset: reader.natural<Offset>() }));
  const aborted = reader.array(() => ({
    producerId: reader.natural(),
    firstOffset: reader.natural<Offset>(),
    markerOffset: reader.natural<Offset>(),
  }));
  return { blocks, epochs, aborted, producerSnapshot: reader.bytes() };
}

export function maxTimestampOf(blocks: readonly Block[]): number {
  return blocks.reduce((max, block) => Math.max(max, block.maxTimestampMs), -1);
}
