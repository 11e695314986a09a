// Rows of docs/limits.md for record batches and the network protocols.

import * as fetchBudget from "../../packages/broker/src/fetch-budget.ts";
import * as requestDeadlines from "../../packages/broker/src/request-deadlines.ts";
import * as partition from "../../packages/partition/src/partition.ts";
import * as decompressedSize from "../../packages/record/src/decompressed-size.ts";
import * as compression from "../../packages/runtime/src/node/compression.ts";
import * as lz4Frame from "../../packages/runtime/src/node/lz4-frame.ts";
import * as snappyBlocks from "../../packages/runtime/src/node/snappy-blocks.ts";
import * as grpcLimits from "../../packages/transport-grpc/src/limits.ts";
import * as networkSettings from "../../packages/transport-grpc/src/node/settings.ts";
import * as topicIds from "../../packages/transport-grpc/src/topic-ids.ts";
import * as wireReader from "../../packages/transport-grpc/src/wire-reader.ts";
import * as kafkaLimits from "../../packages/transport-kafka/src/limits.ts";
import { constant, type Section, setting } from "./limit-table.ts";

export const protocolSections: readonly Section[] = [
  {
    title: "Batches and records",
    limits: [
      setting("max.message.bytes", "Batch size", "MESSAGE_TOO_LARGE"),
      setting("segment.bytes", "Segment size", "segment rolls; a larger batch gets RECORD_LIST_TOO_LARGE"),
      setting("message.timestamp.after.max.ms", "Timestamp ahead of the broker's clock", "INVALID_TIMESTAMP"),
      constant(decompressedSize, "decompressedBytesMax", "Decompressed batch size", "INVALID_RECORD on decompression"),
      constant(decompressedSize, "decompressedFreeBytes", "Decompressed size allowed at any ratio", "ratio limit applies"),
      constant(
        decompressedSize,
        "decompressedRatioMax",
        "Compression ratio beyond that size, for batches that a broker opens or the SDK writes",
        "INVALID_RECORD on decompression",
      ),
      constant(decompressedSize, "consumerRatioMax", "The same ratio in consumers and offline tools", "INVALID_RECORD on decompression"),
      constant(compression, "zstdWindowLogMax", "Log2 of the zstd window (128 MiB)", "INVALID_RECORD on decompression"),
      constant(snappyBlocks, "expansionMax", "Compression ratio of a snappy block", "treated as corrupt"),
      constant(lz4Frame, "expansionMax", "Compression ratio of an lz4 block", "treated as corrupt"),
    ],
  },
  {
    title: "gRPC messages",
    limits: [
      constant(grpcLimits, "messageBytesMax", "Stream message size", "RESOURCE_EXHAUSTED; stream closed"),
      constant(grpcLimits, "adminRequestBytesMax", "Encoded unary request size", "INVALID_REQUEST"),
      constant(grpcLimits, "entriesMax", "Entries per produce or fetch request, or repeated field", "INVALID_REQUEST"),
      constant(grpcLimits, "topicConfigEntriesMax", "Config keys per topic in a request", "INVALID_REQUEST"),
      constant(wireReader, "groupDepthMax", "Nesting of unknown protobuf groups", "INVALID_REQUEST"),
      constant(topicIds, "topicIdsCachedMax", "Cached topic id conversions per direction", "recomputed"),
      constant(networkSettings, "statusMessageCharactersMax", "gRPC status message length", "truncated"),
    ],
  },
  {
    title: "gRPC produce streams",
    intro: ["Streams use flow control: the receiver grants *credit*, the bytes that the sender may send."],
    limits: [
      constant(
        grpcLimits,
        "initialCreditBytes",
        "Credit before the first grant; one message may overdraw it",
        "THROTTLING_QUOTA_EXCEEDED; stream closed",
      ),
      constant(grpcLimits, "produceWindowBytesMax", "Credit plus in-flight bytes per stream", "credit withheld"),
      constant(grpcLimits, "produceInFlightMax", "In-flight requests per stream", "reading pauses"),
      setting(
        "memory.pool.bytes",
        "In-flight bytes of all streams",
        "THROTTLING_QUOTA_EXCEEDED for streams above their share; for all at twice the limit",
      ),
      constant(grpcLimits, "resultsPerResponseMax", "Results per response", "split"),
      constant(grpcLimits, "produceTimeoutMsDefault", "Timeout when a request gives 0", "REQUEST_TIMED_OUT"),
      constant(grpcLimits, "produceTimeoutMsMax", "Requested timeout", "capped"),
      constant(requestDeadlines, "sweepIntervalMs", "Interval between timeout checks", "expired writes get REQUEST_TIMED_OUT"),
      constant(partition, "waitingAppendsMax", "Appends queued per partition", "THROTTLING_QUOTA_EXCEEDED"),
    ],
  },
  {
    title: "gRPC fetch streams",
    limits: [
      constant(grpcLimits, "fetchInFlightMax", "In-flight requests per stream", "THROTTLING_QUOTA_EXCEEDED; stream closed"),
      constant(grpcLimits.defaultGrpcLimits, "fetchesInProcessMax", "In-flight requests of all streams", "THROTTLING_QUOTA_EXCEEDED"),
      constant(grpcLimits, "fetchWaitMsMax", "Long-poll wait", "capped"),
      constant(grpcLimits, "fetchBytesMax", "Response size; a larger first batch is sent whole", "capped"),
      constant(grpcLimits, "fetchCreditBytesMax", "Accumulated credit", "capped"),
      constant(grpcLimits.defaultGrpcLimits, "fetchUnsentBytesMax", "Unsent responses of all streams", "next row applies"),
      constant(grpcLimits, "fetchBytesUnderPressureMax", "Response size under backpressure", "capped"),
      constant(fetchBudget, "turnBudgetBytes", "Bytes fetched per event loop turn; a larger fetch runs alone", "queued"),
      constant(fetchBudget, "diskBudgetBytes", "Concurrent disk reads; a larger fetch runs alone", "queued, up to the fetch's wait time"),
      constant(networkSettings, "unsentBytesMax", "Send buffer per stream; one message may exceed it", "sending pauses"),
    ],
  },
  {
    title: "gRPC client connections",
    limits: [
      setting("connections", "Connections with an open stream", "THROTTLING_QUOTA_EXCEEDED"),
      setting("connection.streams", "Streams per connection", "stream does not start"),
      constant(
        grpcLimits.defaultGrpcLimits,
        "dataStreamsPerConnectionMax",
        "Produce and fetch streams per connection",
        "THROTTLING_QUOTA_EXCEEDED",
      ),
      constant(grpcLimits.defaultGrpcLimits, "streamsMax", "Streams of all connections", "THROTTLING_QUOTA_EXCEEDED"),
      constant(grpcLimits.defaultGrpcLimits, "streamIdleMsMax", "Idle time with nothing in flight", "UNAVAILABLE; stream closed"),
      constant(grpcLimits.defaultGrpcLimits, "streamStallMsMax", "Peer not reading", "THROTTLING_QUOTA_EXCEEDED; stream closed"),
      constant(networkSettings, "flushStallMsMaxDefault", "Peer not reading a finished stream", "stream reset"),
      constant(grpcLimits, "acquireWaitMsMax", "Wait for a queue's jobs; the fetch limits also apply", "clamped"),
      constant(grpcLimits, "unaryCallMsMax", "Unary call duration", "REQUEST_TIMED_OUT"),
      setting("shutdown.grace.ms", "In-flight requests at shutdown", "aborted"),
      constant(grpcLimits, "sweepIntervalMs", "Interval between checks for idle and stalled streams", "such streams are closed"),
      constant(networkSettings, "silenceMsMaxDefault", "Peer silence; a ping is sent after half of it", "disconnected"),
      constant(networkSettings, "connectMsMaxDefault", "Time to connect", "attempt fails"),
      constant(networkSettings, "idleConnectionMs", "Connection without streams", "closed"),
      constant(networkSettings, "sessionMegabytesMax", "Memory per HTTP/2 session, in MB", "new streams rejected"),
    ],
    notes: ["An HTTP/2 header block may use 64 KiB."],
  },
  {
    title: "Kafka listener",
    limits: [
      setting("connections", "Kafka connections, counted apart from gRPC ones", "new connection closed"),
      setting("connections.max.idle.ms", "Idle time with nothing in flight", "connection closed"),
      constant(kafkaLimits, "requestBytesMax", "Request size", "connection closed"),
      constant(
        kafkaLimits,
        "unpooledRequestBytesMax",
        "Request read on an idle connection while the memory pool is full",
        "waits for memory",
      ),
      constant(kafkaLimits, "elementsPerMessageMax", "Array elements and tagged fields per request", "connection closed"),
      constant(kafkaLimits, "requestsInFlightMax", "Pipelined requests per connection", "reading pauses"),
      constant(kafkaLimits, "connectionUnsentBytesMax", "Unsent responses per connection", "reading pauses"),
      constant(
        kafkaLimits.defaultKafkaLimits,
        "unsentBytesMax",
        "Unsent responses of all connections",
        "fetches shrink; at twice the limit the slowest readers are closed",
      ),
      constant(kafkaLimits, "stallMsMax", "Stall of a partly transferred request or response", "connection closed"),
      constant(kafkaLimits, "transferBytesPerMsMin", "Slowest transfer that the stall limit allows for", "connection closed"),
      constant(kafkaLimits, "produceTimeoutMsMax", "Requested produce timeout", "capped"),
      constant(kafkaLimits, "fetchWaitMsMax", "Long-poll wait", "capped"),
      constant(kafkaLimits, "fetchBytesMax", "Fetch response size; a larger first batch is sent whole", "capped"),
      constant(kafkaLimits, "fetchBytesUnderPressureMax", "Fetch response size under backpressure", "capped"),
      constant(kafkaLimits, "shareSessionsMax", "Share sessions per broker", "SHARE_SESSION_LIMIT_REACHED"),
      constant(kafkaLimits, "connectionShareSessionsMax", "Share sessions per connection", "SHARE_SESSION_LIMIT_REACHED"),
      constant(kafkaLimits, "shareSessionPartitionsMax", "Partitions in all share sessions", "SHARE_SESSION_LIMIT_REACHED; session closed"),
      constant(kafkaLimits, "shareSubscriptionLengthMax", "Characters of topic names in a share subscription", "INVALID_REQUEST"),
      constant(kafkaLimits, "autoCreatedTopicsMax", "Topics created per Metadata request", "the client's retry creates the rest"),
      constant(kafkaLimits, "adminTimeoutMsMax", "Requested admin timeout; also the default", "capped"),
      constant(kafkaLimits, "changedTopicsMax", "Topics changed per admin request", "POLICY_VIOLATION for all of them"),
      constant(kafkaLimits, "adminNamesMax", "Resources, or nonexistent partitions, per admin request", "connection closed"),
      constant(kafkaLimits, "configEntriesMax", "Config keys per topic in a request", "INVALID_REQUEST"),
      constant(kafkaLimits, "assignedReplicasMax", "Replicas in a topic's manual assignment", "INVALID_REPLICA_ASSIGNMENT"),
      constant(kafkaLimits, "partitionReplicasMax", "Replicas in a partition's manual assignment", "INVALID_REPLICA_ASSIGNMENT"),
      constant(kafkaLimits, "createdConfigsMax", "Topics whose configs a CreateTopics response lists", "configs omitted"),
      constant(kafkaLimits, "describedPartitionsMax", "Partitions per DescribeTopicPartitions response", "paginated"),
      constant(kafkaLimits, "errorTextLengthMax", "Characters of error messages per admin response", "further errors have only a code"),
    ],
  },
  {
    title: "Inter-node connections",
    limits: [
      constant(grpcLimits, "peerMessageBytesMax", "Message size", "RESOURCE_EXHAUSTED; stream closed"),
      constant(grpcLimits, "replicationMessageBytesMax", "Batch bytes per replication message", "split"),
      constant(grpcLimits, "replicationEntriesMax", "Entries per replication message", "split; INVALID_REQUEST if received"),
      constant(grpcLimits, "replicationErrorCharactersMax", "Length of a leader's partition error", "truncated"),
      constant(grpcLimits, "peerContentBytesMax", "Outgoing Raft message, snapshot chunk or metadata update", "process exits (a bug)"),
      constant(grpcLimits, "controllerRequestBytesMax", "Encoded controller request size", "INVALID_REQUEST"),
      constant(grpcLimits, "controllerCallMsMax", "A node's own controller call", "NETWORK_EXCEPTION"),
      constant(grpcLimits, "coordinationCallMsMax", "A call of transactions or queues", "NETWORK_EXCEPTION"),
      constant(grpcLimits, "forwardedCallMsMax", "A call forwarded for a client", "NETWORK_EXCEPTION"),
      constant(grpcLimits, "forwardedCallsMax", "Forwarded calls in flight per connection", "THROTTLING_QUOTA_EXCEEDED"),
      constant(
        grpcLimits.defaultPeerLimits,
        "connectionsMax",
        "Cluster listener connections with an open stream",
        "THROTTLING_QUOTA_EXCEEDED",
      ),
      constant(grpcLimits, "handshakeMsMax", "Handshake duration", "REQUEST_TIMED_OUT; stream closed"),
      constant(grpcLimits, "peerSilenceMsMax", "Peer silence; stalls under half of this are safe", "streams closed"),
      constant(grpcLimits, "peerCloseMsMax", "Graceful stream close", "aborted"),
      constant(grpcLimits, "peerDisconnectMsMax", "Graceful connection close", "aborted"),
    ],
  },
];
