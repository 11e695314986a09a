// Rows of docs/limits.md for the broker's side of queues.

import * as broker from "../../packages/broker/src/queues/limits.ts";
import * as model from "../../packages/model/src/queues.ts";
import * as share from "../../packages/share/src/limits.ts";
import { constant, type Section } from "./limit-table.ts";

export const queueSections: readonly Section[] = [
  {
    title: "Queues",
    intro: ["A shard is one partition of `__share_group_state`. Limits per partition apply to each group separately."],
    limits: [
      constant(share, "queuesPerShardMax", "Groups per shard", "POLICY_VIOLATION"),
      constant(share, "queuePartitionsPerShardMax", "Partitions that a shard's groups read", "POLICY_VIOLATION"),
      constant(share, "queueShardBytesMax", "Stored state per shard", "POLICY_VIOLATION for new partitions; large ones stop reading ahead"),
      constant(share, "guaranteedBlocks", "Blocks of 256 offsets per partition in a full shard", "as in the previous row"),
      constant(share, "queueMemberBytesMax", "Memory for members per shard", "GROUP_MAX_SIZE_REACHED"),
      constant(share, "queueMemberIdLengthMax", "Member id length", "INVALID_REQUEST"),
      constant(share, "queueSessionTimeoutMs", "Time since a member's last heartbeat", "no longer listed"),
      constant(share, "queuesPerPageMax", "Groups per listing", "paginated"),
      constant(share, "trackedJobsMax", "Delayed, blocked, locked and dead jobs per partition", "later records wait"),
      constant(share, "blockedJobsMax", "Jobs per partition that wait for their key", "later records wait, if the next row applies too"),
      constant(share, "hotKeysMax", "Keys with waiting jobs", "later records wait, if the previous row applies too"),
      constant(model, "acquireRecordsMax", "Jobs per acquire response", "capped"),
      constant(broker, "acquireBytesMax", "Bytes per acquire response, after the first job", "capped"),
      constant(broker, "acquireWaitMsMax", "Long poll for jobs", "capped"),
      constant(broker, "jobBytesMax", "Decompressed size of a job", "never delivered; treated as rejected"),
      constant(broker, "jobHeadersMax", "Headers of a job", "never delivered; dead-lettered without its headers"),
      constant(model, "acknowledgementsMax", "Ranges per acknowledge request", "INVALID_REQUEST"),
      constant(broker, "acknowledgedOffsetsMax", "Offsets per acknowledge request", "INVALID_REQUEST"),
      constant(broker, "peekJobsMax", "Jobs per peek", "capped"),
      constant(model, "deadLetterCauseLengthMax", "Length of a failure's cause", "truncated"),
      constant(share, "deadCauseCharactersMax", "Causes of waiting dead letters per partition", "replaced by a fixed text"),
      constant(share, "deadLetterHopsMax", "Dead-letter topics that a record passes through", "it stays in the last one"),
      constant(broker, "recordCacheBytesMax", "Cached records of jobs per broker", "oldest evicted"),
      constant(broker, "queueLoadWaitMsMax", "Wait for a coordinator or a queue to load", "COORDINATOR_NOT_AVAILABLE"),
      constant(broker, "queueIdleMsMax", "Time without requests, locks or dead jobs", "the partition's state is unloaded"),
    ],
  },
];
