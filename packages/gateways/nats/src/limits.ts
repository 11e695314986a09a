// The limits of the NATS gateway.
// docs/reference/limits.md lists those that a user can reach.

/** The longest control line of an operation, as in nats-server. */
export const controlLineBytesMax = 4_096;
/** The longest CONNECT line, which may hold a JWT. */
export const connectLineBytesMax = 32_768;

/** The least `max_payload`. It is larger if the topic `nats` takes larger messages. */
export const payloadBytesMin = 1_048_576;
/** The bytes that a record may need in addition to its payload. */
export const recordOverheadBytes = 262_144;

/** The node sends PING to each connection this often. */
export const pingIntervalMs = 120_000;
/**
 * The most PINGs that may go without a response or any other input. If another is then due, the connection is
 * stale.
 */
export const pingsOutstandingMax = 2;
/** How long clients have at shutdown, after the lame duck notice, to drain or to move to another node. */
export const lameDuckMs = 500;

/**
 * The most queue group messages that wait on a node for the nodes to agree on the group's members. It also limits,
 * per group, the messages that wait for another node to take them.
 */
export const groupBacklogMax = 16_384;
export const groupBacklogBytesMax = 4_194_304;
/** The most queue group members of one connection that leave in one batch. */
export const leavingBatchMax = 500;
/**
 * The number of arbiters, which decide the membership of queue groups for each record. They are the live NATS
 * nodes with the lowest ids.
 */
export const arbitersMax = 3;
/** The time limit of one call to a node that decides queue group membership (an arbiter). */
export const arbiterCallMs = 1_000;
export const arbiterBackoffMs = 50;
/**
 * How much longer than `broker.session.timeout.ms` a node waits for a node that decides queue group membership (an
 * arbiter) to respond or be fenced.
 */
export const arbiterGraceMs = 5_000;
/**
 * The size at which a call to a node that decides queue group membership (an arbiter) is full. With one more
 * group's history, and as JSON, it stays below the 4 MiB limit of calls between nodes.
 */
export const arbiterCallBytes = 524_288;
/**
 * The most bytes of a queue group's membership changes in one partition that a deciding node (arbiter) remembers,
 * for nodes that are behind.
 */
export const groupHistoryBytesMax = 1_048_576;
/**
 * How long a node that decides queue group membership (an arbiter) remembers its decisions for a group without
 * messages. Above `arbiterBytesMax`, `arbiterMemoryMsMin` applies instead.
 */
export const arbiterMemoryMsMax = 3_600_000;
export const arbiterMemoryMsMin = 120_000;
export const arbiterBytesMax = 67_108_864;
/**
 * The longest queue group membership (view) that is sent as text. A longer one is sent as a digest, and a node
 * keeps `longViewsBytesMax` of their texts.
 */
export const inlineViewBytesMax = 512;
export const longViewsBytesMax = 67_108_864;
/**
 * The most queue group messages that one call passes to another node, because no member on this node could take
 * them.
 */
export const offerMessagesMax = 256;
export const offerCallMs = 5_000;
