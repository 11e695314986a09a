// Transfers a snapshot on its own stream, so that it does not delay other Raft messages.
//
//   first chunk    the encoded snapshot message, with all parts empty
//   later chunks   a flag byte (1 ends a part, else 0), then data; full-size unless it ends a part
//
// The sender closes the stream after the last part. An incomplete snapshot is discarded.

import type { PeerConnection, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError, joinBytes } from "@varve/model";
import { decodeMessage, encodeMessage, type MessageOf } from "@varve/raft";

/** The most bytes of a Raft snapshot that one stream message carries. */
export const snapshotChunkBytesMax = 1_048_576;
/** Size limit of a received snapshot; about ten times the largest possible metadata. */
export const snapshotBytesMax = 268_435_456;

/** A snapshot that is being sent. */
export interface SnapshotTransfer {
  /** Aborts the transfer without calling `failed`. Idempotent, and a no-op once the snapshot is sent. */
  abandon(): void;
}

/**
 * Sends a Raft snapshot to a peer, in chunks.
 * @param failed called once, asynchronously, if the transfer fails.
 */
export function sendSnapshot(
  connection: PeerConnection,
  message: MessageOf<"snapshot">,
  failed: () => void,
): SnapshotTransfer {
  const chunks = chunksOf(message);
  let state: "sending" | "sent" | "abandoned" = "sending";
  const sendChunks = () => {
    while (state === "sending") {
      const chunk = chunks.next();
      if (chunk.done === true) {
        state = "sent";
        stream.close();
      } else if (!stream.send(chunk.value)) return;
    }
  };
  const stream: PeerStream<Uint8Array> = connection.openSnapshot({
    message: () => {},
    drained: sendChunks,
    closed: (error) => {
      const hasFailed = state === "sending" || (state === "sent" && error !== undefined);
      state = "abandoned";
      if (hasFailed) failed();
    },
  });
  sendChunks();
  return {
    abandon() {
      if (state !== "sending") return;
      state = "abandoned";
      stream.close(new ClusterError("NETWORK_EXCEPTION", "the sender aborted the snapshot"));
    },
  };
}

function* chunksOf(message: MessageOf<"snapshot">): Generator<Uint8Array, void> {
  const { snapshot } = message;
  yield encodeMessage({ ...message, snapshot: { ...snapshot, parts: snapshot.parts.map(() => new Uint8Array()) } });
  for (const part of snapshot.parts) {
    let at = 0;
    do {
      const bytes = part.subarray(at, at + snapshotChunkBytesMax - 1);
      at += bytes.length;
      const chunk = new Uint8Array(1 + bytes.length);
      chunk[0] = at === part.length ? 1 : 0;
      chunk.set(bytes, 1);
      yield chunk;
    } while (at < part.length);
  }
}

/**
 * Reassembles a snapshot, closing the stream on invalid input.
 * @param received called with the complete snapshot.
 */
export function receiveSnapshot(
  from: PeerIdentity,
  stream: PeerStream<never>,
  received: (message: MessageOf<"snapshot">) => void,
): PeerStreamEvents<Uint8Array> {
  let message: MessageOf<"snapshot"> | undefined;
  const parts: Uint8Array[] = [];
  let part: Uint8Array[] = [];
  let bytes = 0;
  const take = (chunk: Uint8Array) => {
    bytes += chunk.length;
    if (bytes > snapshotBytesMax)
      throw new ClusterError("MESSAGE_TOO_LARGE", `a snapshot of more than ${snapshotBytesMax} bytes`);
    if (message === undefined) {
      message = headerOf(chunk, from);
      return;
    }
    const isLast = chunk[0] === 1;
    if (!isLast && chunk.length < snapshotChunkBytesMax)
      throw new ClusterError(
        "INVALID_REQUEST",
        `a short snapshot chunk of ${chunk.length} bytes does not end its part`,
      );
    const { length } = message.snapshot.parts;
    if (parts.length === length)
      throw new ClusterError("INVALID_REQUEST", `the snapshot exceeds its announced ${length} parts`);
    part.push(chunk.subarray(1));
    if (!isLast) return;
    parts.push(joinBytes(part));
    part = [];
  };
  return {
    message: (chunk) => {
      try {
        take(chunk);
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        message = undefined;
        stream.close(error);
      }
    },
    drained: () => {},
    closed: (error) => {
      if (
        error !== undefined ||
        message === undefined ||
        part.length > 0 ||
        parts.length !== message.snapshot.parts.length
      )
        return;
      received({ ...message, snapshot: { ...message.snapshot, parts } });
    },
  };
}

/**
 * Decodes the first chunk of a snapshot stream.
 * @throws {ClusterError} INVALID_REQUEST unless it is a snapshot message from this peer.
 */
function headerOf(chunk: Uint8Array, { nodeId }: PeerIdentity): MessageOf<"snapshot"> {
  const message = decodeMessage(chunk);
  if (message.kind === "snapshot" && message.from === nodeId) return message;
  throw new ClusterError(
    "INVALID_REQUEST",
    `node ${nodeId} begins a snapshot with a ${message.kind} of node ${message.from}`,
  );
}
