// Rows of docs/limits.md for a broker's storage, coordination and process.

import * as localReplicas from "../../packages/broker/src/appliers/local-replicas.ts";
import * as removalReports from "../../packages/broker/src/appliers/removal-reports.ts";
import * as activeController from "../../packages/broker/src/controller-link/active-controller.ts";
import * as controllerLink from "../../packages/broker/src/controller-link/controller-link.ts";
import * as checksumRecords from "../../packages/broker/src/handlers/checksum-records.ts";
import * as deleteRecords from "../../packages/broker/src/handlers/delete-records.ts";
import * as health from "../../packages/broker/src/handlers/health.ts";
import * as draining from "../../packages/broker/src/membership/draining.ts";
import * as membershipStallDetector from "../../packages/broker/src/membership/stall-detector.ts";
import * as stallMonitor from "../../packages/broker/src/membership/stall-monitor.ts";
import * as metadataFollower from "../../packages/broker/src/metadata/metadata-follower.ts";
import * as metadataReplay from "../../packages/broker/src/metadata/metadata-replay.ts";
import * as readBarrier from "../../packages/broker/src/metadata/read-barrier.ts";
import * as generationHistory from "../../packages/log/src/directory/generation-history.ts";
import * as quarantine from "../../packages/log/src/directory/quarantine.ts";
import * as journalStallDetector from "../../packages/log/src/journal/stall-detector.ts";
import * as journaledLog from "../../packages/log/src/partition-log/journaled-log.ts";
import * as recovery from "../../packages/log/src/recovery/recovery.ts";
import * as corruptRanges from "../../packages/log/src/segments/corrupt-ranges.ts";
import * as epochs from "../../packages/log/src/segments/epochs.ts";
import * as producerEviction from "../../packages/log/src/segments/producer-eviction.ts";
import * as producers from "../../packages/log/src/segments/producers.ts";
import * as readHints from "../../packages/log/src/segments/read-hints.ts";
import * as unreadableEnd from "../../packages/log/src/segments/unreadable-end.ts";
import * as logCreator from "../../packages/log/src/store/log-creator.ts";
import * as maintenance from "../../packages/log/src/store/maintenance.ts";
import * as storeStore from "../../packages/log/src/store/store.ts";
import * as disk from "../../packages/runtime/src/disk.ts";
import * as logOutput from "../../packages/runtime/src/node/log-output.ts";
import * as logger from "../../packages/runtime/src/node/logger.ts";
import * as httpListener from "../../packages/server/src/http/listener.ts";
import * as readiness from "../../packages/server/src/readiness.ts";
import * as waitForDiskSpace from "../../packages/server/src/wait-for-disk-space.ts";
import { constant, type Section, setting } from "./limit-table.ts";

export const brokerSections: readonly Section[] = [
  {
    title: "Logs and disk",
    limits: [
      constant(
        producerEviction,
        "brokerProducersMax",
        "Producer state entries per broker",
        "idle ones [evicted](formats/segment.md#producer-eviction)",
      ),
      constant(producers, "producersMax", "Producers per partition", "longest idle evicted"),
      constant(producers, "producerBatchesMax", "Batches tracked per producer for deduplication", "OUT_OF_ORDER_SEQUENCE_NUMBER"),
      setting("producer.id.expiration.ms", "Producer idle time", "state expires"),
      setting("journal.waiting.bytes", "Bytes awaiting fsync", "writes wait"),
      setting("journal.files", "Files in the journal ring", "oldest reused"),
      setting("journal.file.bytes", "Journal file size, growing from 1 MiB under load", "next file used"),
      setting("tail.bytes", "Cache of recent batches, for all partitions", "oldest evicted"),
      setting("open.files", "Files open for reading; also at most (`ulimit -n` − 64) / 8", "least recently used closed"),
      constant(journaledLog, "sealedFilesMax", "Rolled segments awaiting fsync per log", "next roll fsyncs them"),
      setting("disk.free.bytes", "Minimum free space", "KAFKA_STORAGE_ERROR on writes until 1.5 times this is free"),
      constant(waitForDiskSpace, "startFreeBytesMin", "Minimum free space at startup, or `disk.free.bytes` if lower", "startup waits"),
      setting("segment.index.bytes", "Index size", "segment rolls"),
      constant(epochs, "epochsMax", "Leader epoch cache entries per partition", "oldest evicted"),
      constant(
        unreadableEnd,
        "unreadableMsMax",
        "Failing reads of a log's tail, at most a minute apart",
        "treated as corrupt; re-replicated if possible",
      ),
      constant(corruptRanges, "corruptRangesMax", "Corrupt ranges tracked per log", "oldest evicted until read again"),
      constant(readHints, "readHintsMax", "Cached read positions per log", "index lookup"),
      constant(generationHistory, "generationsMax", "Starts remembered, to recognize a restored data directory", "oldest forgotten"),
      constant(quarantine, "quarantinedMax", "Quarantine events whose files are kept", "oldest deleted"),
      constant(recovery, "recoveriesAtOnceMax", "Concurrent log recoveries", "queued"),
      constant(logCreator, "creationSyncsAtOnceMax", "Concurrent syncs of new logs at feature level 1", "queued"),
      constant(storeStore, "closesAtOnceMax", "Concurrent log closes", "queued"),
      constant(journalStallDetector, "commitMsMax", "Group commit duration", "broker gives up leadership"),
      constant(journalStallDetector, "healthyMsMin", "Healthy time required after that", "broker may lead again"),
      constant(maintenance, "stepMsMax", "Retention or scrub step on one log", "next log proceeds in parallel"),
      constant(disk, "syncWriteBytesMax", "A write that blocks the event loop", "rejected; must be asynchronous"),
      constant(localReplicas, "retryIntervalMs", "Backoff after a disk error while applying metadata", "retried"),
    ],
    notes: [
      "A rolled segment stays open until its background fsync, after 5 s or once 64 MiB is pending. Writable segments",
      "share (`ulimit -n` − 64) / 2 descriptors; beyond that, idle ones are fsynced and closed.",
    ],
  },
  {
    title: "Broker coordination",
    limits: [
      constant(activeController, "searchMsMax", "Finding the active controller, per request", "NOT_CONTROLLER"),
      constant(activeController, "idempotentTimeoutMs", "Idempotent request to a remote controller", "next controller tried"),
      constant(activeController, "requestTimeoutMs", "Any other controller request", "REQUEST_TIMED_OUT"),
      constant(readBarrier, "leadershipDoubtMsMax", "Confirming leadership before returning an end offset", "OFFSET_NOT_AVAILABLE"),
      constant(deleteRecords, "deletionMsMax", "DeleteRecords waiting for the ISR", "REQUEST_TIMED_OUT; may still take effect"),
      constant(controllerLink, "applyTimeoutMs", "Waiting for a committed change to apply locally", "success returned anyway"),
      constant(draining, "releaseMsMax", "Waiting to be fenced at shutdown", "shutdown proceeds"),
      constant(draining, "silenceMsMax", "Unresponsive controller at shutdown", "stops without transferring leadership"),
      constant(
        membershipStallDetector,
        "blockedChecksMax",
        "A leader's log cannot be created or appended to, in checks 1 s apart",
        "broker gives up leadership",
      ),
      constant(stallMonitor, "healthyChecksMin", "Healthy time required after that, in checks 1 s apart", "broker may lead again"),
      constant(
        stallMonitor,
        "healthyChecksMax",
        "Healthy time required after repeated stalls, in checks 1 s apart",
        "broker may lead again",
      ),
      constant(localReplicas, "concurrentCreationsMax", "Concurrent log creations", "queued"),
      constant(localReplicas, "concurrentRemovalsMax", "Concurrent log deletions", "queued"),
      constant(metadataFollower, "stallMsMax", "Metadata stream stalled behind the committed offset", "next controller tried"),
      constant(metadataReplay, "waitingMetadataBytesMax", "Metadata received but not applied", "restarts from a snapshot"),
      constant(removalReports, "reportIntervalMs", "Backoff for reporting a deleted topic's cleanup", "retried"),
      constant(removalReports, "reportedTopicsMax", "Deleted topics per report", "split"),
      constant(health, "namedPartitionsMax", "Partitions listed per health category", "the rest are counted"),
      constant(checksumRecords, "checksumBytesMax", "Bytes per replica checksum", "paginated"),
    ],
  },
  {
    title: "The process",
    limits: [
      constant(httpListener, "connectionsMax", "Health and metrics connections", "the oldest closes"),
      constant(readiness, "loopDelayMsMax", "Longest event loop stall in the last 5 s", "not ready"),
      constant(logOutput, "waitingBytesMax", "Log output buffered for a slow reader", "lines dropped"),
      constant(logger, "waitingLinesMax", "Log lines buffered before the logger loads", "logger loads immediately"),
    ],
  },
];
