// Limits of the gRPC transport.
// docs/reference/limits.md lists those that a user can reach.

// Messages

/** The largest gRPC message. A larger one ends its stream with RESOURCE_EXHAUSTED. */
export const messageBytesMax = 12_582_912;
/** The largest unary request. A larger one is rejected with INVALID_REQUEST before decoding. */
export const adminRequestBytesMax = 1_048_576;
/** The most elements per repeated field of a request, including produce and fetch entries. */
export const entriesMax = 1_000;

/** The most keys of one topic's configuration in one request. */
export const topicConfigEntriesMax = 100;

// Produce

/**
 * The bytes that may be sent on a new produce or fetch stream before the receiver grants any flow-control credit.
 * Fixed by the protocol (data.proto).
 */
export const initialCreditBytes = 65_536;
/**
 * The most flow-control credit of one produce stream, including its requests in flight. It must cover the bytes
 * being fsynced and those that arrive meanwhile, or the disk and the client take turns.
 */
export const produceWindowBytesMax = 16_777_216;
/** Pending requests per stream at which the server pauses reading. */
export const produceInFlightMax = 1_024;
/** The most results per produce response message; the rest go in further messages. */
export const resultsPerResponseMax = 4_096;
/** The produce timeout for a request whose timeout is 0. Matches Kafka's request.timeout.ms. */
export const produceTimeoutMsDefault = 30_000;
/** The longest produce timeout. Longer ones are clamped to this. */
export const produceTimeoutMsMax = 300_000;

// Fetch

/** The most pending requests per fetch stream; one more ends the stream with RESOURCE_EXHAUSTED. */
export const fetchInFlightMax = 100;
/** The longest wait of a fetch. Longer ones are clamped to this. */
export const fetchWaitMsMax = 60_000;
/** The most batch bytes per fetch response. An oversized first batch is returned whole. */
export const fetchBytesMax = 6_291_456;
/** The most batch bytes per fetch response while the process's unsent responses exceed `fetchUnsentBytesMax`. */
export const fetchBytesUnderPressureMax = 65_536;
/**
 * The most fetch streams of one process that may omit repeated entries (use runs). Each keeps up to `entriesMax`
 * entries and results.
 */
export const fetchRunStreamsMax = 500;
/** The fewest entries in a fetch request for which the client asks to omit repeated ones (use runs). */
export const fetchRunEntriesMin = 16;
/** The most flow-control credit, in bytes, that a fetch stream can accumulate. */
export const fetchCreditBytesMax = 1_073_741_824;

// Consumer groups

/** The most topics that one group request names. */
export const groupTopicsMax = 10_000;
/** The most partitions that one group request names, over all of its topics. */
export const groupPartitionsMax = 100_000;
/** Pending heartbeats of one stream; further ones fail with THROTTLING_QUOTA_EXCEEDED. */
export const heartbeatsPerStreamMax = 32_768;
/** Pending heartbeats of all streams; further ones fail with THROTTLING_QUOTA_EXCEEDED. */
export const heartbeatsInProcessMax = 262_144;
/**
 * The most encoded bytes of the pending heartbeats of all streams; further ones fail with
 * THROTTLING_QUOTA_EXCEEDED.
 */
export const heartbeatBytesInProcessMax = 67_108_864;

// Queues. Acquire also has the fetch limits on response size, pending requests and unsent bytes.

/** Longer waits for jobs are clamped to this, which leaves time to respond within `unaryCallMsMax`. */
export const acquireWaitMsMax = 30_000;

/**
 * The most acknowledgements and holds (requests that keep a worker's jobs locked) in progress on one job
 * subscription; further ones fail with THROTTLING_QUOTA_EXCEEDED.
 */
export const subscriptionRequestsMax = 300;
/**
 * The most bytes of the acknowledgements and holds (requests that keep a worker's jobs locked) in progress on one
 * job subscription.
 */
export const subscriptionBytesMax = 12_582_912;
/**
 * The most numbers in a request that keeps a worker's jobs locked (a hold). It lists the jobs with three numbers
 * for each range.
 */
export const heldNumbersMax = 3_000_000;

// Fair shares

/**
 * The fraction of the limits on pending fetches and heartbeats that busy streams may fill. The rest is kept for
 * acquire calls, for the first fetch of a stream, and for heartbeat streams below `quietStreamHeartbeatsMax` and
 * `quietStreamHeartbeatBytesMax`.
 */
export const busyStreamsShare = 0.75;
export const quietStreamHeartbeatsMax = 64;
export const quietStreamHeartbeatBytesMax = 65_536;

// Unary calls

/** The server's deadline for a unary call, after which it ends with DEADLINE_EXCEEDED. */
export const unaryCallMsMax = 60_000;

// Logins and quotas

/**
 * Concurrent streams on a connection that has not logged in; clients queue further ones. All of them may
 * be logins or health calls, since a pooling proxy carries those of many clients.
 */
export const sessionlessStreamsMax = 100;
/**
 * When a user's quota delay exceeds this, even the requests that were already admitted wait: produce requests
 * within granted flow-control credit, and reads already begun.
 */
export const quotaDebtMsMax = 1_000;
/** A throttled fetch without a rack gets an empty response this long past its wait, before the client would time out. */
export const throttledFetchMsMax = 5_000;

// Configurable connection and stream limits

export interface GrpcLimits {
  /** The most connections with an open stream. Streams of further connections get RESOURCE_EXHAUSTED. */
  readonly connectionsMax: number;
  readonly streamsPerConnectionMax: number;
  /**
   * The most produce and fetch streams per connection. There is no limit by default: HTTP/2 cannot advertise it,
   * so a pooling proxy would not open a second connection.
   */
  readonly dataStreamsPerConnectionMax: number;
  /** The most streams of all connections together. */
  readonly streamsMax: number;
  /** Total bytes of pending produce requests, above which streams over their share are throttled. */
  readonly producePoolBytesMax: number;
  /** Pending fetches across all streams; further ones fail with THROTTLING_QUOTA_EXCEEDED. */
  readonly fetchesInProcessMax: number;
  /** Total bytes of unsent fetch responses, above which reads shrink. */
  readonly fetchUnsentBytesMax: number;
  /** Idle timeout of a stream with nothing in flight, like Kafka's connections.max.idle.ms. */
  readonly streamIdleMsMax: number;
  /** A stream is closed if its client reads nothing for this long. */
  readonly streamStallMsMax: number;
}

export const defaultGrpcLimits: GrpcLimits = {
  connectionsMax: 10_000,
  streamsPerConnectionMax: 100,
  dataStreamsPerConnectionMax: Number.POSITIVE_INFINITY,
  streamsMax: 20_000,
  producePoolBytesMax: 67_108_864,
  fetchesInProcessMax: 10_000,
  fetchUnsentBytesMax: 134_217_728,
  streamIdleMsMax: 600_000,
  streamStallMsMax: 60_000,
};

export interface InputLimits {
  /**
   * The most bytes of partly received messages on one listener. Above it, the streams whose messages began first
   * end with UNAVAILABLE.
   */
  readonly partialMessageBytesMax: number;
  /**
   * The most bytes of input in the paused streams of one listener. Above it, the streams that hold the most end
   * with UNAVAILABLE.
   */
  readonly pausedInputBytesMax: number;
}

export const defaultInputLimits: InputLimits = {
  partialMessageBytesMax: 268_435_456,
  pausedInputBytesMax: 1_073_741_824,
};

/** Unsent bytes per stream at which `write` returns false. It is writable again at half of this. */
export const unsentBytesMax = 2_097_152;

/** Interval between checks for idle and stalled streams. */
export const sweepIntervalMs = 10_000;

// Client side

/** The most produce requests that a client has pending per stream. */
export const callerProduceInFlightMax = 512;
/** How long past a request's timeout the client waits before it cancels the stream. */
export const callerResponseGraceMs = 10_000;
/** Timeouts allow for a link as slow as this (200 kbit/s) while a request is uploaded. */
export const uploadBytesPerMsMin = 25;
/**
 * A client pings a connection after this long without input. After as long again, it tests on a new connection
 * whether the broker is alive.
 */
export const callerQuietMs = 1_750;
/** How long past its timeout a response is awaited while data keeps arriving on its connection. */
export const callerDownloadMsMax = 600_000;
/** Default timeout of a unary call. */
export const callerCallMsDefault = 30_000;
/** Timeout of a login, including the call to the token function. */
export const callerLoginMsMax = 15_000;
/** Default limit on a fetch stream's response bytes in transit or unreleased. */
export const fetchWindowBytesDefault = 16_777_216;

// Between the nodes of a cluster

/** The largest message between nodes. A larger one ends its stream with RESOURCE_EXHAUSTED. */
export const peerMessageBytesMax = 16_777_216;
/**
 * Batch bytes per replication entry and per wire message: the highest allowed max.message.bytes. A
 * larger `LeaderMessage` is split between entries.
 */
export const replicationMessageBytesMax = 12_582_912;
/** Entries per replication message; larger messages are split. */
export const replicationEntriesMax = 1_000;
/** A leader's error message for a partition is truncated to this length. */
export const replicationErrorCharactersMax = 1_000;
/** The largest Raft message, snapshot chunk, metadata update or coordination request. */
export const peerContentBytesMax = 16_711_680;

/** The largest controller request. It must fit the largest client request plus forwarding overhead. */
export const controllerRequestBytesMax = 2_097_152;

/**
 * A peer that is silent for this long is disconnected. Streams survive a stall of under half of it,
 * which matches broker.session.timeout.ms.
 */
export const peerSilenceMsMax = 12_000;
/**
 * A node pings a connection after this long without input. After as long again, it tests on a new connection
 * whether the peer is alive.
 */
export const peerQuietMs = 750;
/** The time limit for the first message (`Hello`) on a new stream between nodes, which identifies the caller. */
export const handshakeMsMax = 10_000;
/** How long a locally closed stream may take to flush and end before it is cancelled. */
export const peerCloseMsMax = 30_000;
/** How long a closed stream between nodes may take to flush, once its whole connection is closing. */
export const peerDisconnectMsMax = 500;
/** Timeout of a node's own calls to the controller and to other nodes. */
export const controllerCallMsMax = 5_000;
/** Timeout of calls between coordinators and partition leaders, which wait for replication. */
export const coordinationCallMsMax = 30_000;
/** Timeout of calls forwarded for clients, which can be large. */
export const forwardedCallMsMax = 30_000;
/** Pending forwarded calls per connection. The cap leaves capacity for the node's own calls. */
export const forwardedCallsMax = 200;

/** Limits of the cluster listener, independent of client traffic. */
export interface PeerLimits {
  /** The most connections that have an open stream; each node has up to four. */
  readonly connectionsMax: number;
  readonly streamsPerConnectionMax: number;
}

export const defaultPeerLimits: PeerLimits = { connectionsMax: 1_000, streamsPerConnectionMax: 1_000 };
