// Limits of the Google Pub/Sub gateway. Most are Google's (cloud.google.com/pubsub/quotas).
// docs/reference/limits.md lists those that a user can reach.

import { catalogEntityLimits } from "@varve/api";

/** The largest encoded Publish request, which also bounds a message. */
export const publishBytesMax = 10_485_760;
export const publishMessagesMax = 1_000;
/** The `max.message.bytes` of a topic that the gateway creates. It leaves space for a dead letter's headers. */
export const topicMessageBytesMax = 10_551_296;
export const attributesMax = 100;
export const attributeKeyBytesMax = 256;
export const attributeValueBytesMax = 1_024;
export const orderingKeyBytesMax = 1_024;
export const labelsMax = 64;
export const filterBytesMax = 256;

export const schemaBytesMax = 307_200;
export const schemaRevisionsMax: number = catalogEntityLimits.pubsubSchemaRevisions;
/** The most bytes of all a schema's revisions, which are stored as one value in the cluster's key-value store. */
export const schemaTotalBytesMax: number = catalogEntityLimits.pubsubSchemaBytes;
/** The most bindings of an IAM policy, and the most members of a binding. */
export const policyEntriesMax = 1_500;
/** The most characters of an IAM policy's bindings, as JSON. */
export const policyLengthMax = 65_536;

/** The largest REST request body, which fits the largest Publish request in base64 with its attributes. */
export const restBodyBytesMax = 16_777_216;
/** The most JSON values in a REST request. A full Publish request has about 104,000. */
export const restJsonValuesMax = 120_000;
export const restParametersMax = 32;

/** The most topics in a cluster. Subscriptions, snapshots and schemas each have the same limit. */
export const resourcesMax = 10_000;
export const pageSizeDefault = 100;
export const pageSizeMax = 1_000;

export const ackDeadlineSecondsDefault = 10;
export const ackDeadlineSecondsMax = 600;
export const retentionMsDefault = 604_800_000;
export const retentionMsMin = 600_000;
export const retentionMsMax = 2_678_400_000;
export const backoffMsMax = 600_000;
export const deliveryAttemptsDefault = 5;
export const deliveryAttemptsMax = 100;
export const snapshotLifetimeMs = 604_800_000;
/**
 * The most individually acked messages, beyond a partition's first unacked one, that a snapshot records. A seek to
 * the snapshot delivers any others again.
 */
export const snapshotAcksMax = 10_000;

/** The most elements of any repeated field, such as ack ids. */
export const elementsMax = 10_000;
/** The most messages per Pull response, and per request of a stream to the partitions' leaders. */
export const pullMessagesMax = 1_000;
/** The size limit of a response, below gRPC's default of 4 MiB. A larger message gets a response of its own. */
export const responseBytesMax = 4_000_000;
/** How long a Pull waits for a first message. */
export const pullWaitMs = 5_000;
/** The most consecutive messages of one ordering key that a subscriber gets at once. */
export const messagesPerKeyMax = 100;
/** How long an ack waits for that of the previous message of its ordering key. */
export const orderedAckWaitMs = 3_000;
/** The cap on a client's `max_outstanding_messages`, since the node tracks each message. */
export const outstandingMessagesMax = 100_000;
/** The unsent bytes at which a StreamingPull call gets no more messages until its client has read some. */
export const streamUnsentBytesMax = 1_048_576;

/** The most push requests in flight per subscription and node. */
export const pushWindowMax = 32;
/** The most push requests in flight per node. The subscriptions share them equally, and each gets at least one. */
export const pushesMax = 1_000;
/** The most bytes of pushed messages in flight per node. */
export const pushBytesMax = 67_108_864;
export const pushBackoffMsMin = 100;
export const pushBackoffMsMax = 60_000;
export const pushEndpointLengthMax = 2_048;
