// Prefixes each message between controllers with a big-endian CRC-32C. A bit flip that TCP misses
// could otherwise make metadata diverge or fake a vote.

import type { PeerConnection, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError, type Compression } from "@varve/model";
import type { Logger } from "@varve/runtime";

const checksumByteLength = 4;

type Checksums = Pick<Compression, "crc32c">;

/** Wraps `connection` to checksum outgoing quorum and snapshot messages. */
export function checkedConnection(connection: PeerConnection, compression: Checksums): PeerConnection {
  const checked = (stream: PeerStream<Uint8Array>): PeerStream<Uint8Array> => ({
    send: (bytes) => stream.send(withChecksum(bytes, compression)),
    close: (error) => stream.close(error),
  });
  return {
    address: connection.address,
    controller: connection.controller,
    node: connection.node,
    openQuorum: (events) => checked(connection.openQuorum(events)),
    openSnapshot: (events) => checked(connection.openSnapshot(events)),
    openMetadata: (events) => connection.openMetadata(events),
    openReplication: (events) => connection.openReplication(events),
    openPresence: (events) => connection.openPresence(events),
    close: () => connection.close(),
  };
}

/** Verifies and strips checksums. The first mismatch closes `stream` and drops all later messages. */
export function checkedEvents(
  events: PeerStreamEvents<Uint8Array>,
  stream: PeerStream<never>,
  { compression, logger }: { readonly compression: Checksums; readonly logger: Logger },
): PeerStreamEvents<Uint8Array> {
  let failure: ClusterError | undefined;
  return {
    message(bytes) {
      if (failure !== undefined) return;
      const content = withoutChecksum(bytes, compression);
      if (content !== undefined) return events.message(content);
      const what = "a message from another controller failed its checksum";
      logger.warn(what);
      failure = new ClusterError("CORRUPT_MESSAGE", what);
      stream.close(failure);
    },
    drained: () => events.drained(),
    closed: (error) => events.closed(error ?? failure),
  };
}

export function withChecksum(content: Uint8Array, compression: Checksums): Uint8Array {
  const bytes = new Uint8Array(checksumByteLength + content.length);
  bytes.set(content, checksumByteLength);
  new DataView(bytes.buffer).setUint32(0, compression.crc32c(content));
  return bytes;
}

/**
 * Verifies and strips a message's checksum.
 * @returns undefined on a mismatch.
 */
export function withoutChecksum(bytes: Uint8Array, compression: Checksums): Uint8Array | undefined {
  if (bytes.length < checksumByteLength) return undefined;
  const content = bytes.subarray(checksumByteLength);
  const expected = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(0);
  return compression.crc32c(content) === expected ? content : undefined;
}
