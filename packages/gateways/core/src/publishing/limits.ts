// The limits of publishing through MQTT, NATS, Redis and ZeroMQ.
// docs/reference/limits.md lists those that a user can reach.

/** The `max.message.bytes` of a topic that a gateway creates: a payload of 1 MiB with its subject and headers. */
export const busMessageBytesMax = 1_310_720;
/** The `retention.ms` of the topics `nats` and `redis`, if a gateway creates them. */
export const transientRetentionMs = 3_600_000;
/** The `retention.bytes` of `mqtt`, `nats`, `redis` and `zeromq`, as a share of the free disk space at their creation. */
export const busDiskShare = 0.125;
export const busRetentionBytesMin = 67_108_864;
/** How long a published message waits for a leader with a full disk to hand over to another replica. */
export const fullDiskTimeoutMs = 5_000;

/** A connection is paused while its unacknowledged messages take more than this many bytes. */
export const publishWindowBytes = 2_097_152;
/**
 * The lower limit on a connection's unacknowledged bytes, which replaces `publishWindowBytes` while its
 * partition is under pressure; see `publishBacklogBytes`.
 */
export const publishWindowUnderPressureBytes = 16_384;
/**
 * The bytes of unacknowledged messages, per topic and node, above which a publisher may have only
 * `publishWindowUnderPressureBytes` in flight, if its partition has more than an equal part of these bytes.
 */
export const publishBacklogBytes = 16_777_216;
/**
 * The limit on the bytes of a node's unacknowledged messages. Above it a message fails, unless its user has few in
 * that topic.
 */
export const publishBytesMax = 268_435_456;
