// The limits of the NATS gateway.
// docs/reference/limits.md lists those that a user can reach.

/** An operation's line, as in nats-server. */
export const controlLineBytesMax = 4_096;
/** The line of CONNECT, which may hold a JWT. */
export const connectLineBytesMax = 32_768;

/** The least `max_payload`. It is larger if the topic `nats` takes larger messages. */
export const payloadBytesMin = 1_048_576;
/** What a record may need besides its payload. */
export const recordOverheadBytes = 262_144;

/** The node sends PING to each connection this often. */
export const pingIntervalMs = 120_000;
/** A connection is stale when a PING is due and this many have had no response, nor any other input. */
export const pingsOutstandingMax = 2;
/** At shutdown, clients have this long after the lame duck notice to drain or to move to another node. */
export const lameDuckMs = 500;

/** Messages that wait on a node for their queue group's view, and per group, for another node to take them. */
export const groupBacklogMax = 16_384;
export const groupBacklogBytesMax = 4_194_304;
/** The members of one connection that leave their groups together. */
export const leavingBatchMax = 500;
/** The live NATS nodes with the lowest ids are the arbiters. */
export const arbitersMax = 3;
/** The time for one call to an arbiter, and the backoff after a failed one. */
export const arbiterCallMs = 1_000;
export const arbiterBackoffMs = 50;
/** A node waits this much longer than `broker.session.timeout.ms` for an arbiter to respond or be fenced. */
export const arbiterGraceMs = 5_000;
/** A call is full at this size. With one more history, and as JSON, it stays below the links' 4 MiB. */
export const arbiterCallBytes = 524_288;
/** What an arbiter remembers of a group's changes in one partition, for nodes that are behind. */
export const groupHistoryBytesMax = 1_048_576;
/** An arbiter forgets a group after this long without a message; the shorter time applies above `arbiterBytesMax`. */
export const arbiterMemoryMsMax = 3_600_000;
export const arbiterMemoryMsMin = 120_000;
export const arbiterBytesMax = 67_108_864;
/** A longer view goes by its digest. A node keeps `longViewsBytesMax` of their texts. */
export const inlineViewBytesMax = 512;
export const longViewsBytesMax = 67_108_864;
/** Messages that one call offers to another node, and the time that it may take. */
export const offerMessagesMax = 256;
export const offerCallMs = 5_000;
