// Runs the invariant checks (see table.ts): the cheap ones after every server event, and the log
// comparisons periodically.

import type { MetadataImage } from "@varve/metadata";
import { emptyImage } from "@varve/metadata";
import { offsetsTopicName, type PartitionId, partitionKey } from "@varve/model";
import type { PartitionView, ServerView } from "@varve/server";
import { getOrInsertComputed } from "../../support/get-or-insert.ts";
import { partitionsThatChanged } from "../changed-partitions.ts";
import type { ClusterObserver } from "../cluster-observer.ts";
import type { LossTracker } from "../loss-tracker.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import type { BucketHolds } from "./bucket-contents.ts";
import { CompactedHistory, readRange } from "./compaction.ts";
import { LeadershipInvariants } from "./leadership.ts";
import { LogMatchingInvariants } from "./log-matching.ts";
import { MetadataInvariants } from "./metadata.ts";
import { ReplicaBoundsInvariants } from "./replica-bounds.ts";
import { isSame, partitionContextOf, type ReplicaState, stateOf } from "./replicas.ts";
import { StoredBatches } from "./stored-batches.ts";
import { failInvariant } from "./table.ts";

/** Server events between two log comparisons. */
const eventsPerReading = 1_000;

/** The last observed state of a replica in one incarnation of its node. */
interface TrackedReplica {
  state: ReplicaState;
  readonly stored: StoredBatches;
  /** The offset up to which its batches have been compared. */
  readTo: number;
  /** Undefined unless the topic is compacted. */
  readonly history: CompactedHistory | undefined;
  /** The replica's cleaned offset when it was last compared with `history`; -1 if that is due. */
  checkedAt: number;
  /** The last read for `history`. It falls short while appends are deferred, and a repeat would find nothing more. */
  lastRead?: { readonly end: number; readonly version: number };
}

export class Invariants {
  readonly #observer: ClusterObserver;
  readonly #losses: LossTracker;
  readonly #isCorrupt: (id: PartitionId) => boolean;
  readonly #metadata = new MetadataInvariants();
  readonly #leadership = new LeadershipInvariants();
  readonly #bounds: ReplicaBoundsInvariants;
  readonly #logs = new LogMatchingInvariants();
  /** Keyed by the log object, so a restarted process gets new entries. */
  readonly #replicas = new WeakMap<object, TrackedReplica>();
  readonly #histories = new Map<string, CompactedHistory>();
  #image: MetadataImage = emptyImage;
  #events = 0;

  /** @param isCorrupt true for deliberately corrupted partitions, whose files are not compared. */
  constructor(
    observer: ClusterObserver,
    losses: LossTracker,
    isCorrupt: (id: PartitionId) => boolean,
    bucketHolds: BucketHolds = () => false,
  ) {
    this.#observer = observer;
    this.#losses = losses;
    this.#isCorrupt = isCorrupt;
    this.#bounds = new ReplicaBoundsInvariants(losses, bucketHolds);
  }

  /**
   * Call after every event that ran the server's code.
   * @throws {Error} on the first violation.
   */
  observe(server: SupervisedServer): void {
    const { view } = server;
    if (view === undefined) return;
    if (this.#observer.observe(view)) this.#commit();
    const isCommittedSeen = !this.#observer.servers.some(({ isStarting, isController }) => isStarting && isController);
    this.#metadata.observe(view, isCommittedSeen ? (this.#observer.committed?.index ?? 0) : Number.POSITIVE_INFINITY);
    for (const replica of view.broker?.partitions() ?? []) this.#checkReplica(server, view, replica);
    if (++this.#events % eventsPerReading === 0) this.readLogs();
  }

  /** Call when a client receives an acks=all ack. */
  acknowledged(id: PartitionId, offset: number): void {
    this.#bounds.acknowledged(id, offset, this.#contextOf(id));
  }

  /** The highest high watermark that the partition has had. */
  committedEnd(id: PartitionId): number {
    return this.#bounds.committedEnd(id);
  }

  /** Whether a leader has lacked committed records after the faults had exceeded the partition's durability. */
  hasPermittedLoss(id: PartitionId): boolean {
    return this.#bounds.hasPermittedLoss(id);
  }

  /** Replicas may differ in their bytes below this offset. 0 unless the topic is compacted. */
  compactedEnd(id: PartitionId): number {
    return this.#histories.get(partitionKey(id))?.compactedEnd ?? 0;
  }

  /** Checks P3, P4 and C1 to C3 on new log data. The final call rereads all compacted logs. */
  readLogs({ isFinal = false } = {}): void {
    for (const { view } of this.#observer.servers) {
      for (const { id, highWatermark, log } of view?.broker?.partitions() ?? []) {
        const { topic, partition } = this.#contextOf(id);
        const known = this.#replicas.get(log);
        if (known === undefined || topic === undefined || partition === undefined) continue;
        if (!this.#losses.isGuaranteed(topic, partition) || this.#isCorrupt(id)) continue;
        const { nodeId } = view as ServerView;
        const isInSync = partition.inSyncReplicas.includes(nodeId);
        const end = isInSync ? this.#bounds.committedEnd(id) : Math.min(highWatermark, log.logEnd);
        if (known.history !== undefined) {
          const { cleanedOffset } = log.cleaning;
          if (isFinal || known.checkedAt !== cleanedOffset) {
            const range = readRange(known.stored, log.logStart, Math.min(end, known.history.end));
            const name = `${topic.name}-${id.partition} on node ${nodeId}`;
            if (isFinal && (range.start > 0 || range.end < end))
              failInvariant("C1", `${name} holds only ${range.start} to ${range.end} of ${end}`);
            if (known.history.check(name, range)) this.#observer.count("compaction.tombstone-dropped");
            if (range.records.length < range.end - range.start)
              this.#observer.count(topic.name === offsetsTopicName ? "compaction.offsets" : "compaction.table");
            known.checkedAt = cleanedOffset;
          }
          known.stored.seek(Math.max(known.readTo, known.history.compactedEnd));
        }
        if (end <= known.readTo) continue;
        // The files may still lack deferred appends, which a later call then reads.
        const readTo = this.#logs.read({ nodeId, id, stored: known.stored, end, rule: isInSync ? "P3" : "P4" });
        known.readTo = Math.max(known.readTo, readTo);
      }
    }
  }

  #commit(): void {
    const before = this.#image;
    this.#image = this.#observer.committed?.image ?? before;
    this.#leadership.committed(before, this.#image);
    for (const change of this.#image.topics.changesSince(before.topics))
      if (change.kind !== "removed") this.#losses.recordTopic(change.after);
    for (const { id } of partitionsThatChanged(before, this.#image)) this.#bounds.committed(id, this.#contextOf(id));
  }

  #checkReplica(server: SupervisedServer, { nodeId, incarnation, broker }: ServerView, replica: PartitionView): void {
    const { id, log } = replica;
    const known = this.#replicas.get(log);
    if (known?.history !== undefined) this.#trackCompaction(replica, known, known.history);
    if (known !== undefined && isSame(known.state, replica)) return;
    const change = { nodeId, incarnation, id, before: known?.state, after: stateOf(replica) };
    if (known === undefined) {
      const isCompacted = broker?.metadata.image.topics.get(id.topicId)?.config["cleanup.policy"].includes("compact");
      const history = isCompacted
        ? getOrInsertComputed(this.#histories, partitionKey(id), () => new CompactedHistory())
        : undefined;
      const stored = new StoredBatches(server.node.disk, partitionKey(id));
      this.#replicas.set(log, { state: change.after, stored, readTo: 0, history, checkedAt: -1 });
    } else {
      // A reset past the log end discards the old segments before it has deleted their files.
      if (log.logStart > known.state.logEnd) known.stored.seek(log.logStart);
      known.state = change.after;
    }
    this.#leadership.changed(change);
    this.#bounds.changed(change, this.#contextOf(id));
  }

  #trackCompaction({ highWatermark, log }: PartitionView, known: TrackedReplica, history: CompactedHistory): void {
    const end = Math.min(highWatermark, log.logEnd);
    const { stored, lastRead } = known;
    if (end > history.end && (lastRead?.end !== end || lastRead.version !== stored.version)) {
      history.append(readRange(stored, history.end, end));
      known.lastRead = { end, version: stored.version };
    }
    history.compactedEnd = Math.max(history.compactedEnd, log.cleaning.targetOffset);
    if (known.state.logEnd < Math.min(log.logEnd, history.compactedEnd)) {
      this.#observer.count("compaction.copied");
      known.checkedAt = -1;
    }
  }

  #contextOf(id: PartitionId): ReturnType<typeof partitionContextOf> {
    return partitionContextOf(this.#image, id, (nodeId) => this.#observer.viewOf(nodeId));
  }
}
