// Every bound of the gRPC transport, in one place. See docs/limits.md.

// Messages

/** A longer message ends its stream with RESOURCE_EXHAUSTED. Source: correctness.md 9.1, request frame. */
export const messageBytesMax = 12_582_912;
/** A longer unary request is refused with INVALID_REQUEST before it is decoded. */
export const adminRequestBytesMax = 1_048_576;
/** Elements of one repeated field of a request, and entries of a produce or fetch request. Objects are bounded, not only bytes. */
export const entriesMax = 1_000;

/** Keys of one topic's configuration in one request. */
export const topicConfigEntriesMax = 100;

// Produce

/** What a stream may send before it has been granted anything; part of the contract (data.proto). */
export const initialCreditBytes = 65_536;
/** Most credit that one stream holds, its requests in flight included. */
export const produceWindowBytesMax = 4_194_304;
/** Requests of one stream that are unanswered; past it the server stops reading the stream until it has answered some. */
export const produceInFlightMax = 1_024;
/** Entries whose results go out in one message; further answers follow in the next. */
export const resultsPerResponseMax = 4_096;
/** In force where a request says 0. Source: Kafka's request.timeout.ms. */
export const produceTimeoutMsDefault = 30_000;
/** A request that asks for more gets this. */
export const produceTimeoutMsMax = 300_000;

// Fetch

/** Requests of one stream that are unanswered; one more ends the stream with RESOURCE_EXHAUSTED. */
export const fetchInFlightMax = 100;
/** A request that asks to wait longer is answered after this. */
export const fetchWaitMsMax = 60_000;
/** Batches in one answer; a request that asks for more gets this. A first batch that is larger comes whole. */
export const fetchBytesMax = 6_291_456;
/** Batches in one answer while `fetchUnsentBytesMax` is exceeded. A first batch that is larger comes whole. */
export const fetchBytesUnderPressureMax = 65_536;
/** Credit that a client can add up; more is of no use to it. */
export const fetchCreditBytesMax = 1_073_741_824;

// Consumer groups

/** Topics that one group request names. */
export const groupTopicsMax = 10_000;
/** Partitions that one group request names, over all of its topics. */
export const groupPartitionsMax = 100_000;
/** Pending heartbeats of one stream; further ones fail with THROTTLING_QUOTA_EXCEEDED. */
export const heartbeatsPerStreamMax = 32_768;
/** Pending heartbeats of all streams; further ones fail with THROTTLING_QUOTA_EXCEEDED. */
export const heartbeatsInProcessMax = 262_144;
/** Encoded bytes of the pending heartbeats of all streams, with the same error. */
export const heartbeatBytesInProcessMax = 67_108_864;

// Unary calls

/** From the opening of a call to its answer; past it the call ends with DEADLINE_EXCEEDED. */
export const unaryCallMsMax = 60_000;

// Connections and streams: what a deployment may change, with its defaults

export interface GrpcLimits {
  /** Connections that have an open stream. The stream of one more is refused with RESOURCE_EXHAUSTED. */
  readonly connectionsMax: number;
  readonly streamsPerConnectionMax: number;
  /** Produce and fetch streams among them: each may keep megabytes in the transport. A client needs one of each. */
  readonly dataStreamsPerConnectionMax: number;
  /** Streams of all connections. */
  readonly streamsMax: number;
  /** What the requests in flight of all produce streams may hold before streams beyond their share are refused. */
  readonly producePoolBytesMax: number;
  /** Fetch requests of all streams that are unanswered; further ones are answered with THROTTLING_QUOTA_EXCEEDED. */
  readonly fetchesInProcessMax: number;
  /** Answers that clients have not taken off the transport; past it further answers are asked for in small pieces. */
  readonly fetchUnsentBytesMax: number;
  /** A stream without a message for so long, and with nothing in flight, is ended. Source: Kafka's connections.max.idle.ms. */
  readonly streamIdleMsMax: number;
  /** A stream whose peer takes nothing off the transport for so long is ended. */
  readonly streamStallMsMax: number;
}

export const defaultGrpcLimits: GrpcLimits = {
  connectionsMax: 10_000,
  streamsPerConnectionMax: 100,
  dataStreamsPerConnectionMax: 16,
  streamsMax: 20_000,
  producePoolBytesMax: 67_108_864,
  fetchesInProcessMax: 10_000,
  fetchUnsentBytesMax: 134_217_728,
  streamIdleMsMax: 600_000,
  streamStallMsMax: 60_000,
};

/** Between two looks at streams that may be idle or stalled. */
export const sweepIntervalMs = 10_000;

// The calling side

/** Produce requests of one stream that wait for their answer. */
export const callerProduceInFlightMax = 512;
/** How long past a request's own time-out its answer may be missing before the stream is given up. */
export const callerAnswerGraceMs = 10_000;
/** Timeouts allow for a link as slow as this (200 kbit/s) while a request is uploaded. */
export const uploadBytesPerMsMin = 25;
/** How long past its timeout a response is awaited while data keeps arriving on its connection. */
export const callerDownloadMsMax = 600_000;
/** How long a unary call may take where its caller does not say. */
export const callerCallMsDefault = 30_000;
/** Answers of one fetch stream that may be on their way or unreleased, where its caller does not say. */
export const fetchWindowBytesDefault = 16_777_216;

// Between the nodes of a cluster

/** A longer message ends its stream with RESOURCE_EXHAUSTED. Nodes send none: the next four bounds keep below it. */
export const peerMessageBytesMax = 16_777_216;
/**
 * Batches in one entry of a replication message, and in one message on the wire: the largest batch that a topic may allow. A `LeaderMessage` that
 * holds more in several entries goes out as several. Source: max.message.bytes.
 */
export const replicationMessageBytesMax = 12_582_912;
/** Entries of one replication message on the wire; more go out as several. */
export const replicationEntriesMax = 1_000;
/** Characters of the sentence with which a leader refuses a partition; the rest is cut off. */
export const refusalCharactersMax = 1_000;
/** One message of the quorum, one piece of a snapshot, the records of one metadata update. */
export const peerContentBytesMax = 16_711_680;

/** One request to the controller: the largest that a client may make is passed on, and is a little longer then. */
export const controllerRequestBytesMax = 2_097_152;

/**
 * A node that gives no sign of life for so long is given up; one that stands still for less than half of it keeps its streams, and that half is
 * the session's time-out. Source: broker.session.timeout.ms.
 */
export const peerSilenceMsMax = 12_000;
/** From the opening of a stream until its caller has said who it is. */
export const greetingMsMax = 10_000;
/** How long a stream that was closed here may take to deliver what it holds and to end at the other side; then it is cut. */
export const peerCloseMsMax = 30_000;
/** The same once the whole connection is to close. */
export const peerFarewellMsMax = 500;
/** How long the controller may take to answer what a node asks for itself. */
export const controllerCallMsMax = 5_000;
/** The same for what a node passes on for a client, which may be much. */
export const passedOnCallMsMax = 30_000;
/** Calls of one connection that are passed on and unanswered; one more is refused, so that there is always room for the node's own. */
export const passedOnCallsMax = 200;

/** What a node's listener for the others takes. No client shares it. */
export interface PeerLimits {
  /** Connections that have an open stream; each node has one or two. */
  readonly connectionsMax: number;
  readonly streamsPerConnectionMax: number;
}

export const defaultPeerLimits: PeerLimits = { connectionsMax: 1_000, streamsPerConnectionMax: 1_000 };
