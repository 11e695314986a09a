// Method paths and codecs of the five stream kinds between nodes. Their common lifecycle is in
// opened-stream.ts and accepted-stream.ts.

import type { FollowerMessage, LeaderMessage, MetadataUpdate } from "@varve/api";
import { type ClusterError, errorOf, type Failure, invariant, TopicIds } from "@varve/model";
import {
  callerMessage,
  metadataMethod,
  metadataUpdate,
  presenceMethod,
  quorumMethod,
  replicateMethod,
  snapshotMethod,
} from "@varve/proto";
import { fromFailure, invalidRequest, toFailure, toOffset } from "../admin/values.ts";
import { peerContentBytesMax } from "../limits.ts";
import type { PeerMethod } from "../server-streams/transport-metrics.ts";
import type { EncodedMessage } from "../wire/wire-writer.ts";
import { decodeFollowerMessage, encodeFollowerMessage, splitFollowerMessage } from "./follower-codec.ts";
import { decodeLeaderMessage, encodeLeaderEntries, splitLeaderMessage } from "./leader-codec.ts";

/**
 * The method and codecs of one kind of stream between nodes. `Up` messages go from caller to server, and `Down`
 * messages back.
 */
export interface StreamKind<Up, Down> {
  /** The stream's path, as in `/varve.v1.Cluster/Method`. */
  readonly method: string;
  readonly name: PeerMethod;
  /** Whether a clean close is reported only after the server has received everything. */
  readonly isEndConfirmed: boolean;
  /** Encodes a caller's message, as several if one would exceed a limit. */
  encodeUp(message: Up): readonly EncodedMessage[];
  /**
   * Decodes a caller's message.
   * @returns a `ClusterError` if the caller is closing with an error.
   * @throws {ClusterError} INVALID_REQUEST for a malformed message.
   */
  decodeUp(bytes: Uint8Array): Up | ClusterError;
  encodeDown(message: Down): readonly EncodedMessage[];
  /**
   * Decodes a server's message.
   * @throws {ClusterError} INVALID_REQUEST if it is malformed.
   */
  decodeDown(bytes: Uint8Array): Down;
}

export interface StreamKinds {
  readonly quorum: StreamKind<Uint8Array, never>;
  readonly snapshot: StreamKind<Uint8Array, never>;
  readonly metadata: StreamKind<never, MetadataUpdate>;
  readonly replication: StreamKind<FollowerMessage, LeaderMessage>;
  readonly presence: StreamKind<never, never>;
}

/** Creates the codecs for one client or server, with their own topic id cache. */
export function streamKinds(): StreamKinds {
  const topicIds = new TopicIds();
  return {
    quorum: { method: quorumMethod, name: "quorum", isEndConfirmed: false, ...contentUp, ...nothingDown },
    snapshot: { method: snapshotMethod, name: "snapshot", isEndConfirmed: true, ...contentUp, ...nothingDown },
    metadata: {
      method: metadataMethod,
      name: "metadata",
      isEndConfirmed: false,
      ...nothingUp,
      encodeDown: (update) => [encodeUpdate(update)],
      decodeDown: decodeUpdate,
    },
    replication: {
      method: replicateMethod,
      name: "replicate",
      isEndConfirmed: false,
      encodeUp: (message) => splitFollowerMessage(message).map((part) => encodeFollowerMessage(part, topicIds)),
      decodeUp: (bytes) => decodeFollowerMessage(bytes, topicIds),
      encodeDown: (message) => splitLeaderMessage(message).map((entries) => encodeLeaderEntries(entries, topicIds)),
      decodeDown: (bytes) => decodeLeaderMessage(bytes, topicIds),
    },
    presence: { method: presenceMethod, name: "presence", isEndConfirmed: false, ...nothingUp, ...nothingDown },
  };
}

/** Encodes the caller's last message when it closes a stream with an error. */
export function encodeCloseError(failure: Failure): Uint8Array {
  return callerMessage.encode({ failure: fromFailure(failure) });
}

const contentUp: Pick<StreamKind<Uint8Array, never>, "encodeUp" | "decodeUp"> = {
  encodeUp: (content) => {
    checkContent(content);
    return [encoded(callerMessage.encode({ content }))];
  },
  decodeUp: (bytes) => {
    const { content, failure } = callerMessage.decode(bytes);
    return failure === null ? content : errorOf(toFailure(failure));
  },
};

const nothingUp: Pick<StreamKind<never, never>, "encodeUp" | "decodeUp"> = {
  encodeUp: () => [],
  decodeUp: (bytes) => {
    const { failure } = callerMessage.decode(bytes);
    if (failure === null) throw invalidRequest("this stream accepts no messages after the Hello");
    return errorOf(toFailure(failure));
  },
};

const nothingDown: Pick<StreamKind<never, never>, "encodeDown" | "decodeDown"> = {
  encodeDown: () => [],
  decodeDown: () => {
    throw invalidRequest("unexpected server message on a one-way stream");
  },
};

function encodeUpdate(update: MetadataUpdate): EncodedMessage {
  const { index, records } = update;
  checkContent(records);
  const message =
    update.kind === "entry" ? { entry: { index, records } } : { snapshot: { index, records, last: update.isLast } };
  return encoded(metadataUpdate.encode(message));
}

function decodeUpdate(bytes: Uint8Array): MetadataUpdate {
  const { entry, snapshot } = metadataUpdate.decode(bytes);
  if (entry != null) return { kind: "entry", index: toOffset(entry.index, "index"), records: entry.records };
  if (snapshot == null) throw invalidRequest("unknown kind of metadata update");
  return {
    kind: "snapshot",
    index: toOffset(snapshot.index, "index"),
    records: snapshot.records,
    isLast: snapshot.last,
  };
}

function checkContent({ length }: Uint8Array): void {
  invariant(
    length <= peerContentBytesMax,
    () => `a message for another node has ${length} bytes, the limit is ${peerContentBytesMax}`,
  );
}

function encoded(message: Uint8Array): EncodedMessage {
  return { message, byteLength: message.length };
}
