// The limits of the Pulsar gateway.
// docs/reference/limits.md lists those that a user can reach.

import { catalogEntityLimits } from "@varve/api";

/** The largest message that clients are told of, and so where they start to chunk. Source: Pulsar's maxMessageSize. */
export const pulsarMessageBytesMax = 5_242_880;
/** The bytes by which clients let a frame exceed the largest message, in both directions. */
export const pulsarFramePaddingBytes = 10_240;
/** The largest command, and the largest metadata of a message. */
export const pulsarHeadBytesMax = 1_048_576;
/**
 * The largest batch or message as records, after decompression. It is also `max.message.bytes` of a topic that the
 * gateway creates.
 */
export const pulsarBatchBytesMax = 8_388_608;
/** The most properties of a message. */
export const pulsarPropertiesMax = 1_000;
/** The most characters in the name of a producer, consumer or subscription. */
export const pulsarNameLengthMax = 512;
/** The most characters in the full name of a topic. */
export const pulsarTopicNameLengthMax = 1_024;
/** The most producers and consumers of a connection. Each partition counts. */
export const pulsarEndpointsMax = 10_000;
/** The bytes that each producer or consumer counts against the node's memory for subscriptions. */
export const pulsarEndpointBytes = 16_384;
/** A connection is paused while this many of its requests are unfinished. */
export const pulsarRequestsMax = 256;
/** How long a request may run before it fails with ServiceNotReady. Clients wait 30 s. */
export const pulsarRequestMsMax = 20_000;
/** A connection is paused while its unacknowledged sends take more than this many bytes. */
export const pulsarSendBytesMax = 8_388_608;
/**
 * The most bytes of unacknowledged sends on a node, beyond which it closes producers. Users that hold little of it
 * may go further; see `poolReserveShare`.
 */
export const pulsarNodeSendBytesMax = 268_435_456;
/**
 * The most unacknowledged messages of a Shared or Key_Shared consumer. Source: Pulsar's
 * maxUnackedMessagesPerConsumer.
 */
export const pulsarConsumerUnackedMax = 50_000;
/** The most unacknowledged messages of a subscription, per partition. */
export const pulsarUnackedMax = 250_000;
/** The most messages of a subscription's partition that wait for one consumer while the others get later ones. */
export const pulsarLookAheadMax = 10_000;
/** The most bytes of a subscription's partition that wait for one consumer while the others get later messages. */
export const pulsarLookAheadBytesMax = 4_194_304;
/** The most Pulsar subscriptions in the cluster. */
export const pulsarSubscriptionsMax = 100_000;
/** The most schema versions of a topic. */
export const pulsarSchemaVersionsMax: number = catalogEntityLimits.pulsarSchemaVersions;
/** The most bytes of a schema's definition and properties. */
export const pulsarSchemaBytesMax = 262_144;
/** The most bytes of all schema versions of a topic, as stored. */
export const pulsarTopicSchemasBytesMax: number = catalogEntityLimits.pulsarTopicSchemasBytes;
/** How often a connection is sent a ping. It is closed after two such intervals without input. */
export const pulsarKeepAliveMs = 30_000;
/** The largest body of a request to the admin API. */
export const pulsarAdminBodyBytesMax = 1_048_576;
/** The most tenants and namespaces that the admin API may create in the cluster. */
export const pulsarNamespacesMax = 10_000;
/** The most bytes of a tenant's roles and clusters, as JSON. */
export const pulsarTenantBytesMax = 8_192;
