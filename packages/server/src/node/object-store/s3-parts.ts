// Divides an object into the parts of an upload, and computes their checksums as S3 does.

import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { slabs } from "@varve/runtime";

/**
 * The checksum that an S3 upload carries. `md5` works on every server, but only an ETag confirms it, and under KMS
 * an ETag is no checksum.
 */
export type ChecksumKind = "md5" | "crc32";

export interface Part {
  /**
   * The part's bytes, copied into pooled buffers. Keeping the originals until they are sent would make V8 mark the
   * whole heap every 64 MB.
   */
  readonly chunks: readonly Uint8Array[];
  readonly length: number;
  readonly checksum: Buffer;
}

interface Hash {
  update(bytes: Uint8Array): unknown;
  digest(): Buffer;
}

/**
 * Divides an object into the parts of an upload, at least one. It yields the last only once `chunks` has ended, so
 * that a body that fails completes no upload.
 */
export async function* partsOf(
  chunks: AsyncIterable<Uint8Array>,
  partBytes: number,
  kind: ChecksumKind,
): AsyncGenerator<Part> {
  let part = { chunks: [] as Uint8Array[], length: 0, hash: hashOf(kind) };
  const finished = (): Part => ({ chunks: part.chunks, length: part.length, checksum: part.hash.digest() });
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      if (part.length === partBytes) {
        yield finished();
        part = { chunks: [], length: 0, hash: hashOf(kind) };
      }
      const piece = slabs.take(Math.min(chunk.length - at, partBytes - part.length));
      piece.set(chunk.subarray(at, at + piece.length));
      part.hash.update(piece);
      part.chunks.push(piece);
      part.length += piece.length;
      at += piece.length;
    }
  }
  yield finished();
}

/** The checksum of a multipart object: that of its parts' checksums. */
export function compositeChecksum(checksums: readonly Buffer[], kind: ChecksumKind): Buffer {
  const hash = hashOf(kind);
  for (const checksum of checksums) hash.update(checksum);
  return hash.digest();
}

function hashOf(kind: ChecksumKind): Hash {
  if (kind === "md5") return createHash("md5");
  let value = 0;
  return {
    update(bytes) {
      value = crc32(bytes, value);
    },
    digest: () => Buffer.from(value.toString(16).padStart(8, "0"), "hex"),
  };
}
