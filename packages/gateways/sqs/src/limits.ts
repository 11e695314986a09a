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

/** JSON may spend six bytes on one character of a message. */
export const sqsRequestBytesMax = 6_553_600;
/** A full batch has about 400. */
export const sqsFormParametersMax = 2_000;
/** Members and items of a JSON request. Parsing the millions that would fit stalls a node for over a second. */
export const sqsJsonValuesMax = 5_000;
/** Of one receive. Each is compared with every header of a record, and other producers can write very many. */
export const sqsAttributePrefixesMax = 100;
/** A message with the headers that the gateway and a dead-letter queue add. */
export const sqsRecordBytesMax = 1_310_720;
export const sqsQueuesMax = 80_000;
/** Deduplication ids within their five minutes, in each shard of the catalog. Receive attempts have as many. */
export const sqsDeduplicationIdsMax = 250_000;
/** A response waits this long for a catalog write that only saves work on a retry. */
export const sqsOptionalWriteMsMax = 1_000;
/** The subscriptions of one topic. */
export const snsSubscriptionsMax: number = catalogEntityLimits.snsSubscriptionsPerTopic;
export const snsClusterSubscriptionsMax = 200_000;
/** The queues that one publish writes to at a time. Each gets a copy of the message. */
export const snsParallelDeliveriesMax = 10;
export const snsMessageAttributesMax = 100;
/** Levels of a filter policy, and of the nested arrays of a message that it is matched against. */
export const snsFilterDepthMax = 32;
/** How long a topic's log keeps what was published. */
export const snsRetentionMs = 3_600_000;
/** The log's retention while copies wait: four days. The odd millisecond tells it from an operator's choice. */
export const snsHeldRetentionMs = 345_600_001;
/** How long a publish to a FIFO topic goes on requesting the locks of its message groups. */
export const snsLockWaitMsMax = 20_000;
/** One node's concurrent publishes to FIFO topics. Each takes two of the 1,000 streams between two nodes. */
export const snsLockCallsMax = 400;
/** How long a publish waits for a subscribed queue, before it leaves the copy to the outbox. */
export const snsDeliveryWaitMsMax = 3_000;
/** The copies that may wait in the whole cluster. They leave space in the outbox, even if all are in one shard. */
export const snsBacklogMax = 300_000;
/** Waiting publishes and recent FIFO groups, in each shard of the catalog. */
export const snsOutboxEntriesMax = 1_000_000;
export const snsOutboxBytesMax = 536_870_912;
/** How long health reports an undelivered copy or an unapplied deny. */
export const sqsFindingMs = 3_600_000;
/** The findings that a node remembers. */
export const sqsFindingsMax = 1_000;
