// The limits of the SQS gateway. Those without a comment are the ones that AWS publishes.

import { catalogEntityLimits } from "@varve/api";

export const sqsMessageBytesMax = 1_048_576;
export const sqsBatchEntriesMax = 10;
export const sqsMessageAttributesMax = 10;
export const sqsDelaySecondsMax = 900;
export const sqsWaitSecondsMax = 20;
export const sqsVisibilitySecondsMax = 43_200;
export const sqsTagsMax = 50;
export const sqsListedQueuesMax = 1_000;
export const sqsReceiveCountMax = 1_000;
export const sqsDeduplicationMs = 300_000;
export const sqsCooldownMs = 60_000;
export const sqsClockSkewMsMax = 900_000;
export const sqsPresignedSecondsMax = 604_800;
export const sqsMoveRateMax = 500;
export const sqsListedMovesMax = 10;
export const snsMessageBytesMax = 262_144;
export const snsTopicsMax = 100_000;
export const snsPageSize = 100;
export const snsPolicyLengthMax = 30_720;
export const snsFilterKeysMax = 5;
export const snsFilterCombinationsMax = 150;

/** The largest request body. JSON may spend six bytes on one character of a message. */
export const sqsRequestBytesMax = 6_553_600;
/** The most parameters of a form-encoded request. A full batch has about 400. */
export const sqsFormParametersMax = 2_000;
/**
 * The most members and items of a JSON request. Parsing the millions that would fit stalls a node for over a
 * second.
 */
export const sqsJsonValuesMax = 5_000;
/**
 * The most attribute prefixes that one receive may ask for. Each is compared with every header of a record, and
 * other producers can write very many.
 */
export const sqsAttributePrefixesMax = 100;
/** The largest record: a message with the headers that the gateway and a dead-letter queue add. */
export const sqsRecordBytesMax = 1_310_720;
export const sqsQueuesMax = 80_000;
/**
 * The most deduplication ids that are remembered, for five minutes each, in one partition of the cluster's
 * key-value store. Receive attempt ids have the same limit.
 */
export const sqsDeduplicationIdsMax = 250_000;
/**
 * How long a response waits for an optional write to the cluster's key-value store, one that only saves work on a
 * retry.
 */
export const sqsOptionalWriteMsMax = 1_000;
/** The most subscriptions of one SNS topic. */
export const snsSubscriptionsMax: number = catalogEntityLimits.snsSubscriptionsPerTopic;
export const snsClusterSubscriptionsMax = 200_000;
/** The most queues that one SNS publish writes to at a time. Each gets a copy of the message. */
export const snsParallelDeliveriesMax = 10;
export const snsMessageAttributesMax = 100;
/** The deepest nesting of an SNS filter policy, and of the arrays in a message that it is matched against. */
export const snsFilterDepthMax = 32;
/** How long the Varve topic behind an SNS topic keeps published messages. */
export const snsRetentionMs = 3_600_000;
/**
 * The retention of the Varve topic behind an SNS topic while some of its messages await delivery to a queue: four
 * days. The odd millisecond tells it from an operator's choice.
 */
export const snsHeldRetentionMs = 345_600_001;
/** How long a publish to a FIFO topic goes on requesting the locks of its message groups. */
export const snsLockWaitMsMax = 20_000;
/** The most concurrent publishes to FIFO topics on one node. Each takes two of the 1,000 streams between two nodes. */
export const snsLockCallsMax = 400;
/**
 * How long an SNS publish waits for a subscribed queue, before it stores that queue's copy in the outbox for a
 * later retry.
 */
export const snsDeliveryWaitMsMax = 3_000;
/**
 * The most SNS messages, counted once per subscription, that may await delivery to their queues in the whole
 * cluster. They fit into the table that tracks them (the outbox), even if all are in one of its partitions.
 */
export const snsBacklogMax = 300_000;
/**
 * The most entries in each partition of the SNS outbox, the table of publishes that await delivery to a queue and
 * of recently used FIFO groups.
 */
export const snsOutboxEntriesMax = 1_000_000;
export const snsOutboxBytesMax = 536_870_912;
/**
 * How long the cluster's health reports an SNS message that could not be delivered, or a policy's Deny statement
 * that was not applied.
 */
export const sqsFindingMs = 3_600_000;
/** The most SQS and SNS health findings that a node remembers. */
export const sqsFindingsMax = 1_000;
