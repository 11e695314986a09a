// Prints docs/reference/limits.md: the limits that a user can reach, with their values from the source.

import { waitErrorLengthMax, waitsPerReportMax } from "../../packages/base/api/src/waits.ts";
import { amqpConfigTable } from "../../packages/base/model/src/config/amqp-config.ts";
import * as model from "../../packages/base/model/src/index.ts";
import * as record from "../../packages/base/record/src/decompressed-size.ts";
import { limitWarningRatio, type StateLimit, stateLimits } from "../../packages/base/runtime/src/state-limits.ts";
import { schemaLimits as schemas } from "../../packages/base/schemas/src/limits.ts";
import * as values from "../../packages/base/schemas/src/values/value.ts";
import * as jobs from "../../packages/broker/src/queues/limits.ts";
import * as remoteFetches from "../../packages/broker/src/tiering/remote-fetches.ts";
import { concurrentUploadsMax } from "../../packages/broker/src/tiering/tiering.ts";
import { waitBytesMax, waitBytesPerUserMax } from "../../packages/broker/src/waits/wait-registry.ts";
import { flowBytesMax } from "../../packages/client/src/jobs/queue-object/flow-size.ts";
import { pendingRequestsMax } from "../../packages/client/src/jobs/request-reply/requester.ts";
import { producerTopicsMax, rememberedTopicsMax } from "../../packages/client/src/log/producer/idle-topics.ts";
import { schemaCacheLimits } from "../../packages/client/src/log/schemas/schema-cache.ts";
import { passwordBytesMax } from "../../packages/client/src/log/security-admin/requests.ts";
import { pipelineIdLengthMax } from "../../packages/client/src/log/transaction/pipeline.ts";
import { pooledTransactionsMax } from "../../packages/client/src/log/transaction/transactions.ts";
import { entryLengthMax } from "../../packages/client/src/state/tasks/partition-state.ts";
import * as group from "../../packages/cluster/coordinators/src/groups/limits.ts";
import { ledgerLimits } from "../../packages/cluster/coordinators/src/queues/ledger/limits.ts";
import * as share from "../../packages/cluster/coordinators/src/queues/limits.ts";
import * as transaction from "../../packages/cluster/coordinators/src/transactions/limits.ts";
import * as cluster from "../../packages/controller/src/limits.ts";
import * as amqpBoth from "../../packages/gateways/amqp/src/limits.ts";
import * as amqp10 from "../../packages/gateways/amqp/src/v10/limits.ts";
import * as amqp from "../../packages/gateways/amqp/src/v091/limits.ts";
import * as management from "../../packages/gateways/amqp-management/src/limits.ts";
import { loneFrameMatchBytes } from "../../packages/gateways/core/src/bus/message.ts";
import { catchUpMs } from "../../packages/gateways/core/src/commands/log-ends.ts";
import * as gateway from "../../packages/gateways/core/src/limits.ts";
import * as publishing from "../../packages/gateways/core/src/publishing/limits.ts";
import * as queues from "../../packages/gateways/core/src/queues/limits.ts";
import * as streams from "../../packages/gateways/core/src/subscriptions/limits.ts";
import * as exchanges from "../../packages/gateways/exchanges/src/limits.ts";
import * as sending from "../../packages/gateways/exchanges/src/sending/limits.ts";
import * as exclusive from "../../packages/gateways/exchanges/src/stores/exclusive/limits.ts";
import * as publish from "../../packages/gateways/grpc/src/limits.ts";
import * as admin from "../../packages/gateways/http/src/admin/limits.ts";
import * as http from "../../packages/gateways/http/src/limits.ts";
import * as sockets from "../../packages/gateways/http/src/streams/limits.ts";
import * as nats from "../../packages/gateways/nats/src/limits.ts";
import * as pubsub from "../../packages/gateways/pubsub/src/limits.ts";
import * as pulsar from "../../packages/gateways/pulsar/src/limits.ts";
import * as redis from "../../packages/gateways/redis/src/limits.ts";
import { tailFilterLengthMax } from "../../packages/gateways/rest-api/src/subjects.ts";
import * as registry from "../../packages/gateways/schema-registry/src/limits.ts";
import { schemasTable } from "../../packages/gateways/schema-registry/src/store/entries.ts";
import * as sqs from "../../packages/gateways/sqs/src/limits.ts";
import * as stomp from "../../packages/gateways/stomp/src/limits.ts";
import * as zeromq from "../../packages/gateways/zeromq/src/limits.ts";
import { descriptorBudget } from "../../packages/server/src/connection-limits.ts";
import { openTransactionsMax } from "../../packages/storage/log/src/producers/append-rules.ts";
import { brokerProducersMax } from "../../packages/storage/log/src/producers/producer-eviction.ts";
import { producersMax } from "../../packages/storage/log/src/producers/producers.ts";
import { manifestTable } from "../../packages/storage/tiered/src/manifest-records.ts";
import { restoreJobsMax } from "../../packages/storage/tiered/src/restore/restorer.ts";
import * as grpc from "../../packages/transports/grpc/src/limits.ts";
import { headerBytesMax } from "../../packages/transports/grpc/src/node/framing/hpack.ts";
import * as http2 from "../../packages/transports/grpc/src/node/settings.ts";
import * as kafka from "../../packages/transports/kafka/src/limits.ts";
import * as hostHttp from "../../packages/transports/listener/src/http/limits.ts";
import * as host from "../../packages/transports/listener/src/limits.ts";
import * as security from "../../packages/transports/security/src/limits.ts";
import { count, rate, size, time } from "./units.ts";

const socketsUnder = (limit: number): string =>
  count(
    descriptorBudget(model.defaults(model.serverConfigTable), { disk: { descriptorLimit: () => limit } as never })
      .clientSocketsMax,
  );

const batchSize = model.topicConfigTable["max.message.bytes"];
const header = "| Limit | Value | Beyond it |\n|---|---|---|";
const usualEffect = "new ones are rejected";
const warningLimits = Object.entries<StateLimit>(stateLimits).sort(([one], [other]) => (one < other ? -1 : 1));
/** Limits with the same effect and remedy share a row. */
const warningRows = [...Map.groupBy(warningLimits, ([, { effect, remedy }]) => `${effect} ${remedy}`).values()].map(
  (limits) => {
    const { effect, remedy } = limits[0]![1];
    const names = limits.map(([name]) => `\`${name}\``).join("; ");
    const counted = limits.map(([, { counts, per }]) => (per ? `${counts} per ${per}` : counts)).join("; ");
    return `| ${names} | ${counted} | ${effect === usualEffect ? "rejected" : effect} | ${remedy} |`;
  },
);

process.stdout.write(`# Limits

The limits that an application or operator can reach. [Settings](settings.md) has the configurable ones, and the pages on
[groups](groups.md#limits), [compaction](compaction.md#limits), [replay](replay.md) and [input files](input.md#limits) have their own. Internal
bounds are constants in the source, mostly in each package's \`limits.ts\`. This page is generated by \`scripts/limits-page\`.

A broker's [memory budget](memory.md) may be full before any of these. The limits on state that accumulates [warn first](#limits-that-warn).
A node's limits on the bytes of requests and responses in progress are those of a large node, and [shrink on a small one](memory-sizing.md#requests-in-progress).

## Topics and records

${header}
| Topic name | ${model.topicNameLengthMax} characters | INVALID_TOPIC_EXCEPTION |
| Partitions per topic | ${count(cluster.topicPartitionsMax)} | INVALID_PARTITIONS |
| Per cluster | ${count(cluster.brokersMax)} brokers, ${count(cluster.topicsMax)} topics, ${count(cluster.partitionsMax)} partitions, ${count(cluster.replicasMax)} replicas, ${count(cluster.configuredGroupsMax)} consumer groups with settings | POLICY_VIOLATION |
| Deleted topics that a broker, even a dead one, has yet to clean up | ${count(cluster.removedTopicsMax)} | POLICY_VIOLATION on creation |
| Batch size, \`max.message.bytes\` | ${size(batchSize.default)} by default, at most ${size(batchSize.max)} | MESSAGE_TOO_LARGE |
| Batch, decompressed | ${size(record.decompressedBytesMax)} | MESSAGE_TOO_LARGE |
| Topics that one SDK producer writes to at a time | ${count(producerTopicsMax)}. Above ${count(rememberedTopicsMax)}, it forgets idle ones; below that, only those unused for over a day. | POLICY_VIOLATION |
| Idempotent producers | ${count(producersMax)} per partition, ${count(brokerProducersMax)} per broker | Idle ones are [evicted](../formats/segment.md#producer-eviction) |

## Requests

${header}
| gRPC message | ${size(grpc.messageBytesMax)}; an admin call ${size(grpc.adminRequestBytesMax)} and ${count(grpc.entriesMax)} items | RESOURCE_EXHAUSTED; INVALID_REQUEST |
| gRPC \`Publish\` | ${size(publish.publishBytesMax)}, ${count(publish.publishRecordsMax)} records | INVALID_REQUEST |
| gRPC streams per broker | ${count(grpc.defaultGrpcLimits.streamsMax)}, with ${count(grpc.defaultGrpcLimits.fetchesInProcessMax)} waiting fetches | THROTTLING_QUOTA_EXCEEDED |
| Kafka request | ${size(kafka.requestBytesMax)}, ${count(kafka.elementsPerMessageMax)} array elements | Connection closed |
| Kafka connections per broker | \`connections\`, as far as the [file descriptors](#file-descriptors) allow | New ones are reset |
| Kafka fetch sessions | ${count(kafka.fetchSessionsMax)} per broker, with ${count(kafka.fetchSessionSizeMax)} partitions; ${100 * kafka.fetchSessionUserShare}% of each per user; ${kafka.connectionFetchSessionsMax} per connection | An idle one is evicted, or the consumer sends full fetches |
| Kafka share sessions | ${count(kafka.shareSessionsMax)} per broker, ${kafka.connectionShareSessionsMax} per connection | One is evicted, or SHARE_SESSION_LIMIT_REACHED |
| Fetch | ${size(grpc.fetchBytesMax)} or one batch, and a wait of ${time(grpc.fetchWaitMsMax)} | Capped |
| Produce timeout | ${time(grpc.produceTimeoutMsMax)} | Capped |
| A stalled client | ${time(grpc.defaultGrpcLimits.streamStallMsMax)}, and for Kafka a second more for each ${kafka.transferBytesPerMsMin} kB in transfer; ${time(kafka.contendedStallMsMax)} for a Kafka upload while memory is short | Disconnected |
| Kafka responses that clients have not read, apart from \`memory.pool.bytes\` | ${size(kafka.defaultKafkaLimits.unsentBytesMax)} per broker | Fetches shrink; at twice that, the slowest readers are disconnected |

## gRPC connections

| Limit | Value | Beyond it |
|---|---|---|
| Streams per connection, of any methods | \`connection.streams\`, by default ${grpc.defaultGrpcLimits.streamsPerConnectionMax}; at most ${grpc.sessionlessStreamsMax} before a login | The client or proxy waits, or opens another connection |
| Partly received messages per listener | ${size(grpc.defaultInputLimits.partialMessageBytesMax)} | The oldest end with UNAVAILABLE |
| Input that waits under backpressure, per listener | ${size(grpc.defaultInputLimits.pausedInputBytesMax)} | The streams with the most end with UNAVAILABLE |
| Unsent responses per produce or fetch stream | ${size(grpc.defaultGrpcLimits.fetchUnsentBytesMax)} divided by the node's such streams when it opens, from ${size(grpc.fetchBytesUnderPressureMax)} to ${size(grpc.unsentBytesMax)} | The stream waits for its client |
| Cancelled calls | ${rate(http2.streamResets)} | New calls need a new connection |
| Headers of a request | ${size(headerBytesMax)}, ${http2.headerFieldsMax} fields, ${http2.continuationsMax} CONTINUATION frames | Stream reset, or connection closed |
| Settings in one frame | ${http2.settingsPerFrameMax} | Connection closed |
| Unsent acks of pings and settings | ${count(http2.repliesMax)} | Connection closed |
| Frames that do no work: empty DATA, PRIORITY, unknown types, needless acks, headers and resets on closed streams | ${count(http2.wastedFrames.atFirst)}, plus ${http2.wastedFrames.perStream} for each stream and one for each frame with data, up to ${count(http2.wastedFrames.savedMax)}. Clients other than Varve's have \`node:http2\`'s budgets | Connection closed |
| Silence, despite pings | ${time(http2.silenceMsMaxDefault)} | Connection closed |

## File descriptors

A node sets part of \`ulimit -n\` aside for connections. The protocol gateways get \`gateway.connections\`, up to a share of the limit: half of a limit up to 1,280,
all but 640 of one up to 3,200, and 80% of a higher one. That is 512 of 1,024, or 52,428 of 65,536. A Kafka listener gets
\`connections\`, up to such a share of the remainder. The total is at least \`connections\` or half of the limit, whichever is lower. The *rest* is what that leaves, less 64.

| Limit | Value | Beyond it |
|---|---|---|
| Sockets of gRPC, Kafka, the HTTP API and the gateways together | What is set aside, and a quarter of the rest. With gRPC alone, ${socketsUnder(1_024)} of 1,024 or ${socketsUnder(65_536)} of 65,536 | The longest idle gRPC or HTTP connection or TLS handshake closes, or else the new socket |
| Idle sockets of the cluster listener | A sixteenth of the rest, and at least 16 | The longest idle one closes |

## Groups, transactions and queues

A *shard* is one partition of the coordinator's internal topic.

${header}
| Group id; transactional id; pipeline id | ${model.groupIdLengthMax}; ${model.transactionalIdLengthMax}; ${pipelineIdLengthMax} characters | Rejected |
| A key of a pipeline's state, with its value | ${count(entryLengthMax)} characters | The attempt fails with MESSAGE_TOO_LARGE |
| Per shard | ${count(group.groupsPerShardMax)} groups; ${count(transaction.transactionalIdsPerShardMax)} transactional ids | An unused one is evicted, or POLICY_VIOLATION |
| Topics per group | ${count(group.groupTopicsMax)} | Rejected; a pattern adds no more |
| Topic pattern | ${count(group.patternLengthMax)} characters | INVALID_REGULAR_EXPRESSION |
| Session timeout | ${time(model.sessionTimeoutMsMin)} to ${time(model.sessionTimeoutMsMax)} | INVALID_SESSION_TIMEOUT |
| Commit | ${count(model.commitOffsetsMax)} offsets, each with ${size(model.offsetMetadataBytesMax)} of metadata | Rejected |
| Wait reports | ${count(waitsPerReportMax)} waits per client, each with ${count(waitErrorLengthMax)} characters of error; ${size(waitBytesPerUserMax)} per user and ${size(waitBytesMax)} per broker | Further waits are not shown |
| Member metadata of a classic group | ${size(group.classicGroupBytesMax)} | GROUP_MAX_SIZE_REACHED |
| Transaction | ${count(transaction.transactionPartitionCountMax)} partitions; ${count(group.pendingOffsetsMax)} pending offsets per group | POLICY_VIOLATION |
| Open transactions per partition | ${count(openTransactionsMax)} | POLICY_VIOLATION |
| Open transactions without an \`id\`, per client | ${pooledTransactionsMax} | Further calls wait |
| Queues per shard | ${count(share.queuesPerShardMax)}, with ${count(share.queuePartitionsPerShardMax)} partitions and ${size(share.queueLimits.queueShardBytesMax)} of state | POLICY_VIOLATION; large queues [reject delayed jobs](managing-queues.md#full-queues) |
| Blocked and delayed jobs that are not packed, per queue and partition | ${count(share.queueLimits.trackedJobsMax)} | The queue [rejects delayed jobs](managing-queues.md#full-queues) |
| Jobs that wait for their key, once at least ${share.hotKeysMax} keys have a backlog | ${count(share.queueLimits.blockedJobsMax)} per partition | Later records are read more slowly |
| Job | ${size(jobs.jobBytesMax)} decompressed, ${count(jobs.jobHeadersMax)} headers | Dead-lettered without delivery |
| Job ids per shard | ${size(ledgerLimits.entryBytesMax)}, at about 50 bytes each | Large queues [reject delayed jobs](managing-queues.md#full-queues). Further ids spill to disk |
| Flow | ${count(model.flowJobsMax)} jobs and ${size(flowBytesMax)} | Rejected, and nothing is added |
| Deliveries in one window of a rate limit per key | ${count(share.keyWindowDeliveriesMax)} per partition | Jobs wait; health and workers warn |
| Log of a job | ${count(model.jobLogLengthMax)} characters | The oldest lines are dropped |
| Result of a job | ${size(model.jobResultBytesMax)} | The job is accepted without it |
| Progress of a job | ${size(model.jobProgressBytesMax)} | The SDK drops it with a warning; other clients get INVALID_REQUEST |
| Dead-letter topics that a record passes through | ${model.deadLetterHopsMax} | It stays in the last one |
| Schedules; the record of one | ${count(model.scheduleLimits.schedulesMax)}, or ${size(model.scheduleLimits.bytesMax)}; ${size(model.scheduleLimits.recordBytesMax)} | POLICY_VIOLATION; MESSAGE_TOO_LARGE |
| Requests awaiting a reply, per client | ${count(pendingRequestsMax)} | THROTTLING_QUOTA_EXCEEDED |

## HTTP and streams

A limit marked † has a reserve of half as much again, for users (or addresses without a login) who hold little of it.

${header}
| Connections per node | ${count(http.httpConnectionsMax)}, each idle for up to ${time(http.httpIdleMs)} | The oldest idle one closes |
| Callers with an administrative request in progress, by user and address † | ${count(gateway.gatewayClientsMax)} | It waits its turn; 429 after ${time(gateway.gatewayClientWaitMs)} |
| URL and headers | ${size(http.httpHeaderBytesMax)}, sent within ${time(http.httpHeadersMs)} | 431; 408 |
| Body, decompressed | ${size(http.recordsBodyBytesMax)} and ${count(gateway.produceRecordsMax)} records to produce, else ${size(http.jsonBodyBytesMax)} | 413 |
| Record | ${count(gateway.recordHeadersMax)} headers, JSON nested ${gateway.jsonDepthMax} deep | 400 |
| Time to ack a record; for other requests | ${time(gateway.gatewayDeliveryMs)}; ${time(gateway.gatewayRequestMs)} | 5xx |
| Page | ${count(gateway.pageRecordsMax)} records or ${size(gateway.pageBytesMax)}, from a scan of ${size(gateway.scanBytesMax)} or ${time(gateway.scanMsMax)} | The page ends |
| Filter | ${count(gateway.filterLengthMax)} characters, ${gateway.filterTermsMax} terms, ${gateway.filterAdditionsMax} uses of \`+\`, patterns of ${gateway.filterRegexSizeMax} characters, \`contains\` of ${gateway.filterSubstringLengthMax} | 400 |
| Record size for a filter with a loop or pattern | ${size(gateway.filterLoopBytesMax)}; up to 16 times that with only short patterns | A download or stream fails; others skip it with a warning |
| Take | ${admin.jobsPerRequestMax} jobs, and a wait of ${time(admin.takeWaitMsMax)} | 400 |
| Redrives or diffs † | ${admin.longRequestsMax} at a time, for ${time(admin.longRequestMs)}; a redrive moves ${count(admin.redriveJobsMax)} jobs | 429; 504; \`more\` is set |
| Running replays | ${admin.runningReplaysMax} per node and ${admin.runningReplaysPerUserMax} per user, for ${time(admin.replayMsMax)} | 429; it fails |
| Subscriptions per node † | ${count(streams.subscriptionsMax)}, on ${streams.subscribedTopicsMax} topics, with ${count(streams.subscriptionFiltersMax)} different complex filters | 429 |
| One subscription | ${streams.subscriptionTopicsMax} topics, ${streams.subscriptionWildcardsMax} wildcards, a cursor of ${count(streams.streamCursorLengthMax)} characters plus 7 per topic (about 2,000 partitions) | 400 |
| Subject tails per node † | ${size(sockets.tailsBytesMax)} of memory, with a filter of up to ${count(tailFilterLengthMax)} characters each | 429; 400 |
| One subject tail | ${size(sockets.tailUnsentBytesMax)} unsent; with \`sample\`, ${size(sockets.tailSampleBytesMax)} per second | Messages are skipped and counted |
| WebSocket | ${sockets.socketSubscriptionsMax} subscriptions; messages of ${size(sockets.socketMessageBytesMax)} | 429; close code 1009 |

## Connections of the protocol gateways

Each is closed beyond these limits, with its protocol's error where there is one.

| Limit | Value |
|---|---|
| Connections per node | \`gateway.connections\`, and at most [50 to 80%](#file-descriptors) of \`ulimit -n\`. Health warns from 80% of that. At the limit, the oldest connection without a login gives way to a new one. |
| Frame before a login | ${size(security.unauthenticatedBytesMax)} |
| Incomplete frames of up to ${size(host.unpooledFrameBytesMax)}, and input before a login | ${size(host.nodeInputBytesMax)} per node, where the oldest go first |
| Pause within a frame of over ${size(host.unpooledFrameBytesMax)} | ${time(host.stallMsMax)}; while the node is short of memory ${time(host.contendedStallMsMax)}, and ${time(host.contendedUploadMsMax)} for the whole frame |
| Wait for that frame's memory | ${time(host.memoryWaitMsMax)} |
| Time to send that frame | ${time(host.stallMsMax)}, and a second more for each ${host.transferBytesPerMsMin} kB |
| Output that the client has not read | ${size(host.connectionOutputBytesMax)}; ${size(host.nodeOutputBytesMax)} per node, where the slowest readers go first |
| Time in which the socket takes none of it. Kernel buffers can hide a few MiB of reading | ${time(host.outputStallMsMax)} |

## Messages of the protocol gateways

${header}
| Message with subject and headers, in a topic that a gateway created | ${size(publishing.busMessageBytesMax)} | MESSAGE_TOO_LARGE |
| Unacknowledged messages per connection | ${size(publishing.publishWindowBytes)}; ${size(publishing.publishWindowUnderPressureBytes)} while the node has ${size(publishing.publishBacklogBytes)} for that topic, and the partition is over its equal part of that | The connection is paused |
| Unacknowledged messages per node † | ${size(publishing.publishBytesMax)} | THROTTLING_QUOTA_EXCEEDED |
| Time to ack a message | ${time(gateway.gatewayDeliveryMs)} | It fails, with the later ones for its partition |
| Subscriptions of all protocols on a node † | ${size(gateway.subscriptionBytesMax)}, at 0.5 kB each, about as much per level, and 0.2 kB per character of a selector | An error for the subscription; ZeroMQ closes the connection |
| MQTT sessions in the cluster | \`mqtt.sessions.bytes\` | Rejected |
| Readers for absent MQTT sessions on a node | [By its memory](memory-sizing.md#what-gateways-derive), and 250,000 levels of filters | The sessions [take turns](mqtt.md#sessions-that-wait-for-a-reader), and retention waits |
| Retained MQTT messages in the cluster † | \`mqtt.retained.messages\`, \`mqtt.retained.bytes\` | Rejected |
| Shared subscriptions that one user has created | ${count(queues.temporaryQueuesPerUserMax)}, each with about ${count(queues.queueIdentityLengthMax)} bytes of name and filter | Rejected |
| ZeroMQ: frames per message; a prefix | ${count(zeromq.messageFramesMax)}; ${size(loneFrameMatchBytes)} | The connection is closed |

## NATS and Redis

${header}
| Wait for a subscription's start; for its last messages | ${time(gateway.gatewayRequestMs)}; ${time(catchUpMs)} | An error, or with NATS a close; it ends without them |
| NATS line; CONNECT; headers of a message | ${size(nats.controlLineBytesMax)}; ${size(nats.connectLineBytesMax)}; ${count(gateway.recordHeadersMax)} | Connection closed |
| Redis command; inline command | ${count(redis.argumentsMax)} arguments; ${size(redis.inlineBytesMax)} | Connection closed |
| Redis channel or pattern | ${size(redis.channelBytesMax)} | \`ERR\` |
| Redis pattern with text between two \`*\` | Counts as ${size(gateway.patternSearchBytes)} of subscriptions; with \`?\` or \`[\` in that text, as much per character | \`ERR\` |
| Redis commands after MULTI † | ${size(redis.transactionBytesMax)}, and ${size(redis.nodeTransactionBytesMax)} per node | \`OOM\`, and EXEC fails |

## Google Pub/Sub

${header}
| A Publish request | ${size(pubsub.publishBytesMax)}; ${count(pubsub.publishMessagesMax)} messages | INVALID_ARGUMENT |
| Attributes of a message; a key; a value | ${count(pubsub.attributesMax)}; ${size(pubsub.attributeKeyBytesMax)}; ${size(pubsub.attributeValueBytesMax)} | INVALID_ARGUMENT |
| An ordering key; a filter; labels | ${size(pubsub.orderingKeyBytesMax)}; ${size(pubsub.filterBytesMax)}; ${count(pubsub.labelsMax)} | INVALID_ARGUMENT |
| Ack ids of a request; any request but Publish | ${count(pubsub.elementsMax)}; ${size(grpc.adminRequestBytesMax)} | INVALID_ARGUMENT |
| A REST request's body; its JSON values | ${size(pubsub.restBodyBytesMax)}; ${count(pubsub.restJsonValuesMax)} | INVALID_ARGUMENT |
| A schema's definition; an IAM policy as JSON | ${size(pubsub.schemaBytesMax)}; ${count(pubsub.policyLengthMax)} characters | INVALID_ARGUMENT |
| Revisions of a schema | ${pubsub.schemaRevisionsMax}, of ${size(pubsub.schemaTotalBytesMax)} in all | FAILED_PRECONDITION |
| Topics, subscriptions, snapshots and schemas per cluster | ${count(pubsub.resourcesMax)} each | RESOURCE_EXHAUSTED |
| Outstanding messages of a stream | ${count(pubsub.outstandingMessagesMax)} | Deliveries wait |
| Push requests per node † | ${count(pubsub.pushWindowMax)} per subscription, ${count(pubsub.pushesMax)} or one per subscription in all, and ${size(pubsub.pushBytesMax)} | Pushes wait |

## AMQP 0-9-1

[Declarations](#exchanges-and-bindings) have limits too.

${header}
| Message body | \`amqp.message.bytes\`, at most ${count(amqpConfigTable["amqp.message.bytes"].max)} bytes, also in STOMP, and for a whole message in AMQP 1.0; less if a topic's \`max.message.bytes\` is lower | 406 |
| Properties and headers of a delivery | One frame of the consumer's \`frame_max\` | 406, and the message stays in its queue |
| Frame; nesting of tables and arrays | ${size(amqp.frameBytesMax)}; ${amqp.tableDepthMax} | 501; 502 |
| Channels; consumers per connection | ${count(amqp.channelsMax)}; ${count(amqp.connectionConsumersMax)}. Each counts as a subscription of ${size(amqpBoth.endpointBytes)}. | 530; 506 without memory |
| Unacked messages per channel | ${count(amqp.unackedMax)} | Deliveries wait, and \`basic.get\` gets 406 |
| Messages of a transaction | ${size(amqpBoth.transactionBytesMax)} | 406 |
| Commands that wait for slow ones, per connection | ${size(amqp.backlogBytesMax)} | The connection is paused |
| Those commands, transactions and incomplete messages on a node † | ${size(amqpBoth.nodeBufferBytesMax)} | 506 |

## RabbitMQ management

${header}
| Request | ${size(management.requestBytesMax)} | 413 |
| Items of a page; of a listing without pages, or of exported definitions | ${count(management.pageSizeMax)}; ${count(management.listedItemsMax)} | 400 |
| One user's requests in progress on a node | ${count(management.requestsPerUserMax)} | 429 |
| Messages of one \`get\`; their JSON | ${count(management.messagesPerGetMax)}; ${size(management.bytesPerGetMax)} | 400; the rest stay in the queue |
| Policies per virtual host; characters of a pattern, with its repeats written out | ${count(exchanges.policiesPerHostMax)}; ${count(exchanges.patternSizeMax)} | 400 |

## Registered records

| Limit | Value | Beyond it |
|---|---|---|
| Depth of a value | ${count(values.valueDepthMax)} | It is not decoded, or is rejected |
| A decoded Avro or Protobuf value as JSON | About ${size(values.decodedLengthBase)} plus ${count(values.decodedLengthPerByte)} times its bytes, and at most ${size(values.decodedLengthMax)} | It is not decoded |
| Steps to encode or validate one value | ${count(values.encodeStepsMax)} | It is rejected |
| Patterns of a JSON Schema per HTTP request, with repeats written out | ${count(gateway.schemaPatternsSizeMax)} characters | The request is rejected |
| Schema text that a client or a node's gateway caches | ${size(schemaCacheLimits.charactersMax)}; at most ${size(gateway.decoderCacheBytesMax / gateway.parsedSchemaBytesPerCharacter)} in a gateway, and [less on a small node](memory-sizing.md#what-gateways-derive) | The oldest is fetched again |

## Exchanges and bindings

AMQP and STOMP share these. A declaration beyond them is rejected.

| Limit | Value |
|---|---|
| A name or a routing key; one declaration as stored | ${size(exchanges.nameBytesMax)}; ${size(exchanges.declarationBytesMax)} |
| Exchanges, queues and bindings per user | ${count(exchanges.usagePerUserMax.entries)}, of ${size(exchanges.usagePerUserMax.bytes)} together |
| Queues that are not exclusive, per user | ${count(exchanges.usagePerUserMax.storedQueues)} |
| [Comparisons](amqp.md#limits-on-declarations) in a user's headers bindings, selectors and patterns | ${count(exchanges.usagePerUserMax.comparisons)} |
| Entries per cluster | ${count(exchanges.clusterEntriesMax)}, of ${size(exchanges.clusterBytesMax)} together |
| Patterns and bindings that one message's \`CC\` and \`BCC\` keys visit; beyond this the message is rejected | ${count(exchanges.copyKeyStepsMax)} |
| Characters of one message's headers that the selectors of bindings test; beyond this the message is rejected | ${count(exchanges.selectorCharactersMax)} |

A message may have ${count(sending.messageHeadersMax)} headers. In a transaction, each copy of a message counts as its record's headers plus ${count(sending.copyOverheadFields)}, up to ${count(sending.transactionFieldsMax)} in all.

## Exclusive queues

These also serve reply addresses, and the subscriptions of STOMP and AMQP 1.0 that are not durable.

${header}
| Waiting messages that priorities, delays, selectors and browsers see | ${count(exclusive.exclusiveWindowMax)} per queue; ${count(exclusive.exclusiveWindowUnderPressure)} while a node tracks ${count(exclusive.exclusivePositionsMax)} | Later ones wait in the log, in order |
| Unacknowledged messages | ${count(exclusive.exclusiveUnsettledMax)} per queue, or the same lower limit | Deliveries wait |
| Age of a message | The retention of the topic \`amqp.exclusive\`, an hour unless you change it | The consumer's channel (406), link or STOMP connection closes once with an error, and the node logs the loss |

## STOMP

${header}
| Wait for CONNECT | ${time(stomp.stompConnectMsMax)} | \`ERROR\` |
| Headers of a frame | ${count(stomp.stompHeadersMax)}, of ${size(stomp.stompHeadBytesMax)} together | \`ERROR\` |
| Subscriptions per connection | ${count(stomp.stompSubscriptionsMax)}, which count as ${size(stomp.stompSubscriptionBytes)} each | \`ERROR\` |
| Memory for receipts and frames that wait for an earlier one | ${size(stomp.stompStepBytesMax)} | The connection is paused |
| Open transactions † | ${count(stomp.stompTransactionsMax)} per connection, with ${size(stomp.stompTransactionBytesMax)} of frames; ${size(stomp.stompNodeTransactionBytesMax)} per node | \`ERROR\` |

## Amazon SQS

${header}
| A message with its attributes, or a batch | ${size(sqs.sqsMessageBytesMax)} | \`InvalidParameterValue\`, \`BatchRequestTooLong\` |
| Entries of a batch; attributes of a message; tags of a queue | ${sqs.sqsBatchEntriesMax}; ${sqs.sqsMessageAttributesMax}; ${sqs.sqsTagsMax} | \`TooManyEntriesInBatchRequest\`; \`InvalidParameterValue\` |
| Delay; long poll; visibility timeout | ${sqs.sqsDelaySecondsMax} s; ${sqs.sqsWaitSecondsMax} s; ${count(sqs.sqsVisibilitySecondsMax)} s | \`InvalidParameterValue\` |
| Queues per cluster | ${count(sqs.sqsQueuesMax)}, each with a partition | \`OverLimit\` |
| Messages to all FIFO queues and topics within ${time(sqs.sqsDeduplicationMs)} | ${count(sqs.sqsDeduplicationIdsMax)} times \`catalog.topic.num.partitions\` | \`RequestThrottled\` |
| An SNS message with its attributes, or a batch; its attributes | ${size(sqs.snsMessageBytesMax)}; ${sqs.snsMessageAttributesMax} | \`InvalidParameter\`, \`BatchRequestTooLong\`; \`ParameterValueInvalid\` |
| SNS topics per cluster; subscriptions per cluster | ${count(sqs.snsTopicsMax)}, each with a partition; ${count(sqs.snsClusterSubscriptionsMax)} | \`TopicLimitExceeded\` |
| Subscriptions of an SNS topic | ${sqs.snsSubscriptionsMax} | \`SubscriptionLimitExceeded\` |
| Delayed SNS copies per cluster | ${count(sqs.snsBacklogMax)} | The newest ones of the subscribers with the most are dead-lettered or dropped, and health reports that |
| Delayed publishes of all subscriptions, and FIFO topics' groups of the last five minutes, per catalog shard | ${count(sqs.snsOutboxEntriesMax)}, or ${size(sqs.snsOutboxBytesMax)} | \`Throttled\` |
| A node's concurrent publishes to FIFO topics | ${sqs.snsLockCallsMax} | Others wait, and after ${sqs.snsLockWaitMsMax / 1_000} s get \`ServiceUnavailable\` |
| A filter policy's characters; keys; combinations of values | ${count(sqs.snsPolicyLengthMax)}; ${sqs.snsFilterKeysMax}; ${sqs.snsFilterCombinationsMax} | \`InvalidParameter\` |
| Distance of a signature's date from the node's time | ${time(sqs.sqsClockSkewMsMax)} | \`SignatureDoesNotMatch\` |
| Request body; its JSON values; attribute prefixes of a receive | ${count(sqs.sqsRequestBytesMax)} bytes; ${count(sqs.sqsJsonValuesMax)}; ${sqs.sqsAttributePrefixesMax} | \`InvalidParameterValue\` |
| Form parameters | ${count(sqs.sqsFormParametersMax)} | \`MalformedQueryString\` |

The schema registry's listener and Pub/Sub's REST API have these too:

${header}
| Request line and headers | ${size(hostHttp.httpHeadBytesMax)} and ${hostHttp.httpFieldsMax} fields, within ${time(hostHttp.httpHeadMsMax)} | An error, and the connection closes |
| Time between requests | ${time(hostHttp.httpIdleMsMax)} | Connection closed |
| Bodies of a listener's requests in progress | ${size(hostHttp.httpBodiesBytesMax)}, and ${size(hostHttp.anonymousBodiesBytesMax)} before a login | The oldest incomplete ones get 503 |

## Pulsar

${header}
| A message or chunk as sent; a command or a message's metadata | ${size(pulsar.pulsarMessageBytesMax)}; ${size(pulsar.pulsarHeadBytesMax)} | Connection closed |
| A message or batch after decompression | ${size(pulsar.pulsarBatchBytesMax)}, or the topic's lower \`max.message.bytes\` | \`NotAllowedError\` |
| Properties of a message; characters of a producer's, consumer's or subscription's name | ${count(pulsar.pulsarPropertiesMax)}; ${pulsar.pulsarNameLengthMax} | \`NotAllowedError\` |
| Characters of a topic's name | ${count(pulsar.pulsarTopicNameLengthMax)} | \`InvalidTopicName\` |
| Producers of a connection, and its consumers | ${count(pulsar.pulsarEndpointsMax)} each. Each counts as a subscription of ${size(pulsar.pulsarEndpointBytes)}. | \`NotAllowedError\` |
| Unconfirmed sends of a connection; its unfinished requests | ${size(pulsar.pulsarSendBytesMax)}; ${pulsar.pulsarRequestsMax} | The connection is paused |
| Unconfirmed sends of a node † | ${size(pulsar.pulsarNodeSendBytesMax)} | The producer reconnects and sends again |
| Unacknowledged messages in a partition | ${count(pulsar.pulsarConsumerUnackedMax)} per Shared or Key_Shared consumer; ${count(pulsar.pulsarUnackedMax)} per subscription | Deliveries wait |
| Key_Shared messages that wait for a slow consumer | ${count(pulsar.pulsarLookAheadMax)}, of ${size(pulsar.pulsarLookAheadBytesMax)} | The other consumers wait too |
| Subscriptions in the cluster | ${count(pulsar.pulsarSubscriptionsMax)} | \`NotAllowedError\` |
| A schema; its versions per topic | ${size(pulsar.pulsarSchemaBytesMax)}; ${count(pulsar.pulsarSchemaVersionsMax)}, of ${size(pulsar.pulsarTopicSchemasBytesMax)} | \`NotAllowedError\` |
| A request to the admin API; a tenant's description | ${size(pulsar.pulsarAdminBodyBytesMax)}; ${size(pulsar.pulsarTenantBytesMax)} | 413 |
| Created tenants and namespaces | ${count(pulsar.pulsarNamespacesMax)} | 412 |
| Silence of a client | ${time(2 * pulsar.pulsarKeepAliveMs)} | Connection closed |

## AMQP 1.0

${header}
| Frame; its values; their nesting | ${size(amqp10.frameBytesMax)}; ${count(amqp10.valuesMax)}; ${amqp10.valueDepthMax} | Connection closed |
| Values of a message without its body; their nesting | The same | \`rejected\` |
| Sessions of a connection; links of a session | ${count(amqp10.sessionsMax)}; ${count(amqp10.linksMax)}. Each counts as a subscription of ${size(amqpBoth.endpointBytes)}. | Connection closed |
| A publisher's credit; unsettled deliveries of a session | ${count(amqp10.publisherCredit)}; ${count(amqp10.unsettledMax)} | Messages wait |
| A transaction; open ones of a connection | ${size(amqpBoth.transactionBytesMax)}; ${count(amqp10.transactionsMax)} | \`rejected\`, and the commit fails |
| Time for SASL; silence after it | ${time(amqpBoth.handshakeMsMax)}; ${time(amqp10.idleMsMax)} | Connection closed |

## Tiered storage

${header}
| Manifests in one catalog shard | ${size(manifestTable.bytesMax)}, or about three million remote segments | Uploads fail, and records stay on disk |
| A broker's uploads at once | ${concurrentUploadsMax} | Segments wait on disk |
| Remote records that a broker holds for fetches; for one partition of a fetch | ${size(remoteFetches.remoteFetchBytesMax)}; ${size(remoteFetches.remoteReadBytesMax)} | Remote reads wait; a shorter response |
| Partitions that a broker restores at once | ${restoreJobsMax} | THROTTLING_QUOTA_EXCEEDED |

## Schema registry

${header}
| A schema; with all its references; its metadata and rules | ${size(schemas.textBytesMax)}; ${count(schemas.totalCharactersMax)} characters; ${count(registry.contractCharactersMax)} characters | 42201 |
| Direct and indirect references; nesting; characters of a full name | ${schemas.referencesMax}; ${schemas.depthMax}; ${count(schemas.nameCharactersMax)} | 42201 |
| Work to parse a schema, or to compare two | ${count(schemas.stepsMax)} steps, enough for 5,000 fields | 42201 |
| Subject | ${registry.subjectBytesMax} bytes | 42208 |
| Versions of a subject, with soft-deleted ones | ${count(registry.versionsPerSubjectMax)} | 42205 |
| Per cluster | ${size(schemasTable.bytesMax)}, and ${count(schemasTable.entriesMax)} entries: two per schema and one per version | 42205 |
| Request; response of \`GET /schemas\` | ${size(registry.requestBytesMax)}; ${size(registry.listedCharactersMax)} | 413; 422 |
| One user's schemas that wait to be parsed on a node; time for an operation | ${count(registry.parsingPerCallerMax)}; ${time(registry.operationMsMax)} | 429; 50002 |

## Security

${header}
| Per cluster | ${count(model.usersMax)} users, ${count(model.aclsMax)} ACLs, ${count(model.quotasMax)} quotas | POLICY_VIOLATION |
| Access keys | ${model.accessKeysPerUserMax} per user, ${count(model.accessKeysMax)} per cluster | POLICY_VIOLATION |
| User name; password; token | ${size(model.userNameBytesMax)}; ${size(passwordBytesMax)}; ${size(security.loginMessageBytesMax)} | Rejected |
| Connections without a login | ${count(security.unauthenticatedConnectionsMax)}, for ${time(security.loginMsMax)} each unless it watches gRPC health | The oldest closes |
| The same for the protocol gateways | As many again, and up to ${count(security.waitingGatewayLoginsMax)} that are younger than ${time(security.gatewayLoginGraceMs)} | The oldest closes |
| Passwords that wait to be hashed, per protocol | ${count(security.waitingPasswordsMax)}; ${count(security.waitingGatewayLoginsMax)} for a protocol gateway's clients that have sent at most ${size(security.smallLoginBytesMax)} | THROTTLING_QUOTA_EXCEEDED |
| Failed logins per address | ${rate(security.userFailures)} for one user; ${rate(security.addressFailures)} in all | THROTTLING_QUOTA_EXCEEDED |
| Browser login | ${time(http.browserLoginMs)}; ${http.browserLoginsPerUserMax} per user and ${count(http.browserLoginsMax)} per node | 401; the oldest ends |
| Logins that wait for the OpenID Connect provider | ${http.oidcRequestsMax} per node | 429 |
| Distinct audit events per user or address | ${security.auditEventsMax} in ${time(security.auditWindowMs)} | Only counted |

## Limits that warn

Each of these has a series of \`varve_limit_fill_ratio{limit}\`, for the shard, table, user or node where it is fullest. From ${100 * limitWarningRatio}%, health has the
warning \`limit\`, or for connections \`connection-limit\`. Where holders differ in size, \`largest-holders\` names the largest.

The catalog's tables hold the resources of SQS, SNS, Pub/Sub, Pulsar and the schema registry, and the manifests of tiered topics.
*Rejected* means that ${usualEffect}.

| Name | Counts | At the limit | Remedy |
|---|---|---|---|
${warningRows.join("\n")}
`);
