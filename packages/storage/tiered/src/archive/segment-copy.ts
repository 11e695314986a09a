// Reads a whole segment and verifies each block: to check it, or to copy it to another topic's prefix.

import type { PartitionId } from "@varve/model";
import { anySignal, release } from "@varve/runtime";
import { RemoteObjectError, type RemoteSegment } from "../contract.ts";
import type { Layout } from "./layout.ts";
import { type Block, decodeSidecar, type Sidecar } from "./sidecar.ts";
import type { StoreClient } from "./store-client.ts";

export interface PartitionPrefix {
  readonly layout: Layout;
  readonly id: PartitionId;
}

interface SegmentReadOptions {
  readonly client: StoreClient;
  readonly onBytes?: (bytes: number) => void;
  readonly signal: AbortSignal;
}

export interface SegmentCopyOptions extends SegmentReadOptions {
  readonly source: PartitionPrefix;
  readonly target: PartitionPrefix;
  /** The object keys that already exist under the target's prefix, from an earlier attempt at the copy. */
  readonly existing: ReadonlySet<string>;
}

const readAheadBlocks = 4;

/**
 * Copies a remote segment to another topic's prefix: first its data, and then its sidecar, the object with its
 * index and state.
 * @throws {RemoteObjectError} if the source is missing or corrupt. Otherwise as `StoreClient`.
 */
export async function copySegment(options: SegmentCopyOptions, segment: RemoteSegment): Promise<void> {
  const { client, source, target, onBytes, signal } = options;
  if (await isCopied(options, segment)) return onBytes?.(segment.bytes);
  const { bytes, blocks } = await readSidecar(options, source, segment);
  let reportedBytes = 0;
  const copyData = () => {
    let readBytes = 0;
    const reportOnce = (blockBytes: number) => {
      readBytes += blockBytes;
      if (readBytes <= reportedBytes) return;
      reportedBytes = readBytes;
      onBytes?.(blockBytes);
    };
    const chunks = readBlocks({ client, signal, onBytes: reportOnce }, source.layout.data(source.id, segment), blocks);
    return client.putStream(target.layout.data(target.id, segment), { length: segment.bytes, chunks }, signal);
  };
  await client.outlastOutage(copyData, signal);
  await client.put(target.layout.sidecar(target.id, segment), bytes, signal);
}

/**
 * Whether a remote segment's objects exist and match their checksums. It reads them in full.
 * @throws {ClusterError} if the object store fails.
 */
export async function isSegmentIntact(
  options: SegmentReadOptions,
  prefix: PartitionPrefix,
  segment: RemoteSegment,
): Promise<boolean> {
  try {
    const { blocks } = await readSidecar(options, prefix, segment);
    let bytes = 0;
    for await (const block of readBlocks(options, prefix.layout.data(prefix.id, segment), blocks)) {
      bytes += block.length;
      release(block);
    }
    return bytes === segment.bytes;
  } catch (error) {
    if (error instanceof RemoteObjectError) return false;
    throw error;
  }
}

/**
 * Whether an earlier attempt has copied the segment intact. The caller may delete the source next, so that copy is
 * read in full.
 */
async function isCopied(
  { client, target, existing, signal }: SegmentCopyOptions,
  segment: RemoteSegment,
): Promise<boolean> {
  return (
    existing.has(target.layout.sidecar(target.id, segment)) && isSegmentIntact({ client, signal }, target, segment)
  );
}

function readSidecar(
  { client, signal }: SegmentReadOptions,
  { layout, id }: PartitionPrefix,
  segment: RemoteSegment,
): Promise<Sidecar & { readonly bytes: Uint8Array }> {
  const key = layout.sidecar(id, segment);
  return client.getWhole(
    key,
    (bytes) => ({ bytes, ...decodeSidecar(key, bytes, segment, client.compression) }),
    signal,
  );
}

async function* readBlocks(
  { client, onBytes, signal }: SegmentReadOptions,
  key: string,
  blocks: readonly Block[],
): AsyncGenerator<Uint8Array> {
  const reads: Promise<Uint8Array>[] = [];
  for (const [at, block] of blocks.entries()) {
    const read = client.getBlock(key, block, anySignal([signal]));
    // A read's error surfaces when the read is awaited in its turn, or never.
    read.catch(() => {});
    reads.push(read);
    for (const next of reads.splice(0, at === blocks.length - 1 ? reads.length : reads.length - readAheadBlocks)) {
      const bytes = await next;
      onBytes?.(bytes.length);
      yield bytes;
    }
  }
}
