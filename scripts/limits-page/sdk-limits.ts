// Rows of docs/limits.md for the SDK.

import * as clusterView from "../../packages/client/src/cluster-view.ts";
import * as connect from "../../packages/client/src/connect.ts";
import * as connections from "../../packages/client/src/connections.ts";
import * as metadataCache from "../../packages/client/src/metadata-cache.ts";
import * as accumulator from "../../packages/client/src/producer/accumulator.ts";
import * as batchIntake from "../../packages/client/src/producer/batch-intake.ts";
import * as builderPool from "../../packages/client/src/producer/builder-pool.ts";
import * as idempotence from "../../packages/client/src/producer/idempotence.ts";
import * as topicIds from "../../packages/client/src/topic-ids.ts";
import * as grpcLimits from "../../packages/transport-grpc/src/limits.ts";
import { constant, type Section } from "./limit-table.ts";

export const sdkSections: readonly Section[] = [
  {
    title: "The SDK",
    intro: [
      "The [SDK guide](sdk.md) lists the configurable limits. An out-of-range option throws INVALID_CONFIG. A record",
      "above `batchBytesMax` fails with MESSAGE_TOO_LARGE, and a topic still missing after `unknownTopicMs` with",
      "UNKNOWN_TOPIC_OR_PARTITION.",
    ],
    limits: [
      constant(connect, "bootstrapMax", "Bootstrap addresses", "INVALID_CONFIG"),
      constant(clusterView, "brokersMax", "Cached brokers", "oldest evicted"),
      constant(metadataCache, "topicsMax", "Cached topics", "oldest evicted"),
      constant(topicIds, "topicIdsMax", "Deleted topic ids cached", "oldest evicted"),
      constant(topicIds, "retiredMsMax", "Time that a deleted topic id is cached", "evicted"),
      constant(metadataCache, "topicsPerLookUpMax", "Topics per metadata request", "split"),
      constant(metadataCache, "lookupBackoffMs", "Minimum gap between metadata requests", "delayed"),
      constant(metadataCache, "lookupBackoffMsMax", "That gap after repeated backoff", "capped"),
      constant(connections, "streamsPerConnectionMax", "Produce and fetch streams per connection", "new connection"),
      constant(accumulator, "producerTopicsMax", "Topics per producer", "POLICY_VIOLATION"),
      constant(builderPool, "spareBuildersMax", "Pooled batch builders per producer", "discarded"),
      constant(builderPool, "spareGrownBytesMax", "Pooled arrays above 64 KiB, per producer", "discarded"),
      constant(builderPool, "spareArraysMax", "Pooled arrays per producer", "discarded"),
      constant(
        batchIntake,
        "lostShareMax",
        "Share of `deliveryTimeoutMs`, beyond `lingerMs`, that a record loses by joining an older batch",
        "new batch",
      ),
      constant(
        idempotence,
        "conservingEpochMin",
        "Epoch bumps per partition for batches with unknown outcome",
        "bumps only when the broker reports a sequence gap",
      ),
      constant(idempotence, "conservingSequenceMax", "Sequence number after such batches", "epoch bump"),
      constant(idempotence, "producerEpochMax", "Producer epoch per partition", "INVALID_PRODUCER_EPOCH; fatal"),
      constant(grpcLimits, "callerProduceInFlightMax", "In-flight produce requests per stream", "queued"),
      constant(grpcLimits, "uploadBytesPerMsMin", "Slowest upload that timeouts allow for", "retried"),
      constant(grpcLimits, "callerResponseGraceMs", "Wait beyond a request's timeout and upload time", "NETWORK_EXCEPTION; stream closed"),
      constant(grpcLimits, "callerDownloadMsMax", "Wait for an overdue response while data arrives", "NETWORK_EXCEPTION"),
      constant(grpcLimits, "callerCallMsDefault", "Default unary call timeout", "REQUEST_TIMED_OUT"),
      constant(grpcLimits, "fetchWindowBytesDefault", "In-flight or unreleased responses per fetch stream", "broker pauses"),
    ],
  },
];
