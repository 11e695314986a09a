// The limits of the Pulsar gateway.
// docs/reference/limits.md lists those that a user can reach.

import { catalogEntityLimits } from "@varve/api";

/** What clients are told, and where they start to chunk. Source: Pulsar's maxMessageSize. */
export const pulsarMessageBytesMax = 5_242_880;
/** Clients add this to the size of a frame, in both directions. */
export const pulsarFramePaddingBytes = 10_240;
/** A command, or the metadata of a message. */
export const pulsarHeadBytesMax = 1_048_576;
/** A batch or message as records, after decompression. Also `max.message.bytes` of a topic that the gateway creates. */
export const pulsarBatchBytesMax = 8_388_608;
/** Properties of a message. */
export const pulsarPropertiesMax = 1_000;
/** Characters in the name of a producer, consumer or subscription. */
export const pulsarNameLengthMax = 512;
/** Characters in the full name of a topic. */
export const pulsarTopicNameLengthMax = 1_024;
/** Producers and consumers of a connection. Each partition counts. */
export const pulsarEndpointsMax = 10_000;
/** What each of them takes of the node's memory for subscriptions. */
export const pulsarEndpointBytes = 16_384;
/** A connection is paused while this many of its requests are unfinished. */
export const pulsarRequestsMax = 256;
/** A request then fails with ServiceNotReady. Clients wait 30 s. */
export const pulsarRequestMsMax = 20_000;
/** A connection is paused while its unacknowledged sends take more memory. */
export const pulsarSendBytesMax = 8_388_608;
/** The same for a node, which then closes producers. It has a reserve; see `poolReserveShare`. */
export const pulsarNodeSendBytesMax = 268_435_456;
/** Of a Shared or Key_Shared consumer. Source: Pulsar's maxUnackedMessagesPerConsumer. */
export const pulsarConsumerUnackedMax = 50_000;
/** Of a subscription, per partition. */
export const pulsarUnackedMax = 250_000;
/** Messages of a subscription's partition that wait for one consumer while the others get later ones. */
export const pulsarLookAheadMax = 10_000;
/** The same in bytes. */
export const pulsarLookAheadBytesMax = 4_194_304;
/** In the cluster. */
export const pulsarSubscriptionsMax = 100_000;
/** Of a topic. */
export const pulsarSchemaVersionsMax: number = catalogEntityLimits.pulsarSchemaVersions;
/** A schema's definition and properties. */
export const pulsarSchemaBytesMax = 262_144;
/** All schema versions of a topic, as stored. */
export const pulsarTopicSchemasBytesMax: number = catalogEntityLimits.pulsarTopicSchemasBytes;
/** A connection gets a ping this often, and is closed after two intervals without input. */
export const pulsarKeepAliveMs = 30_000;
/** The body of a request to the admin API. */
export const pulsarAdminBodyBytesMax = 1_048_576;
/** Tenants and namespaces that the admin API has created, in the cluster. */
export const pulsarNamespacesMax = 10_000;
/** The roles and clusters of a tenant, as JSON. */
export const pulsarTenantBytesMax = 8_192;
