// Runs the invariant checks (see table.ts): the cheap ones after every server event, and the log
// comparisons periodically.

import type { MetadataImage } from "@varve/metadata";
import { emptyImage } from "@varve/metadata";
import { offsetsTopicName, type PartitionId, partitionKey } from "@varve/model";
import type { PartitionView, ServerView } from "@varve/server";
import { partitionsThatChanged } from "../changed-partitions.ts";
import type { Losses } from "../losses.ts";
import type { SupervisedServer } from "../server.ts";
import type { Sight } from "../sight.ts";
import { CompactedHistory, readRange } from "./compaction.ts";
import { LeadershipInvariants } from "./leadership.ts";
import { LogMatchingInvariants } from "./log-matching.ts";
import { MetadataInvariants } from "./metadata.ts";
import { ReplicaBoundsInvariants } from "./replica-bounds.ts";
import { isSame, type ReplicaState, stateOf, surroundingsOf } from "./replicas.ts";
import { StoredBatches } from "./stored-batches.ts";
import { broken } from "./table.ts";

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
}

export class Invariants {
  readonly #sight: Sight;
  readonly #losses: Losses;
  readonly #isDamaged: (id: PartitionId) => boolean;
  readonly #metadata = new MetadataInvariants();
  readonly #leadership = new LeadershipInvariants();
  readonly #bounds: ReplicaBoundsInvariants;
  readonly #logs = new LogMatchingInvariants();
  /** Keyed by the log object, so a restarted process gets new entries. */
  readonly #replicas = new WeakMap<object, TrackedReplica>();
  readonly #histories = new Map<string, CompactedHistory>();
  #image: MetadataImage = emptyImage;
  #events = 0;

  /** @param isDamaged true for deliberately corrupted partitions, whose files are not compared. */
  constructor(sight: Sight, losses: Losses, isDamaged: (id: PartitionId) => boolean) {
    this.#sight = sight;
    this.#losses = losses;
    this.#isDamaged = isDamaged;
    this.#bounds = new ReplicaBoundsInvariants(losses);
  }

  /**
   * Call after every event that ran the server's code.
   * @throws {Error} on the first violation.
   */
  look(server: SupervisedServer): void {
    const { view } = server;
    if (view === undefined) return;
    if (this.#sight.look(view)) this.#commit();
    const isCommittedSeen = !this.#sight.servers.some(({ isHidden, isController }) => isHidden && isController);
    this.#metadata.look(view, isCommittedSeen ? (this.#sight.committed?.index ?? 0) : Number.POSITIVE_INFINITY);
    for (const replica of view.broker?.partitions() ?? []) this.#lookAt(server, view, replica);
    if (++this.#events % eventsPerReading === 0) this.readLogs();
  }

  /** Call when a client receives an acks=all ack. */
  acknowledged(id: PartitionId, offset: number): void {
    this.#bounds.acknowledged(id, offset, this.#surroundings(id));
  }

  /** The highest high watermark that the partition has had. */
  committedEnd(id: PartitionId): number {
    return this.#bounds.committedEnd(id);
  }

  /** Replicas may differ in their bytes below this offset. 0 unless the topic is compacted. */
  compactedEnd(id: PartitionId): number {
    return this.#histories.get(partitionKey(id))?.compactedEnd ?? 0;
  }

  /** Checks P3, P4 and C1 to C3 on new log data. The final call rereads all compacted logs. */
  readLogs({ isFinal = false } = {}): void {
    for (const { view } of this.#sight.servers) {
      for (const { id, highWatermark, log } of view?.broker?.partitions() ?? []) {
        const { topic, partition } = this.#surroundings(id);
        const known = this.#replicas.get(log);
        if (known === undefined || topic === undefined || partition === undefined) continue;
        if (!this.#losses.isPromised(topic, partition) || this.#isDamaged(id)) continue;
        const { nodeId } = view as ServerView;
        const isInSync = partition.inSyncReplicas.includes(nodeId);
        const end = isInSync ? this.#bounds.committedEnd(id) : Math.min(highWatermark, log.logEnd);
        if (known.history !== undefined) {
          const { cleanedOffset } = log.cleaning;
          if (isFinal || known.checkedAt !== cleanedOffset) {
            const range = readRange(known.stored, log.logStart, Math.min(end, known.history.end));
            const name = `${topic.name}-${id.partition} on node ${nodeId}`;
            if (isFinal && (range.start > 0 || range.end < end))
              broken("C1", `${name} holds only ${range.start} to ${range.end} of ${end}`);
            if (known.history.check(name, range)) this.#sight.count("compaction.tombstone-dropped");
            if (range.records.length < range.end - range.start)
              this.#sight.count(topic.name === offsetsTopicName ? "compaction.offsets" : "compaction.table");
            known.checkedAt = cleanedOffset;
          }
          known.stored.seek(Math.max(known.readTo, known.history.compactedEnd));
        }
        if (end <= known.readTo) continue;
        known.readTo = end;
        this.#logs.read({ nodeId, id, stored: known.stored, end, rule: isInSync ? "P3" : "P4" });
      }
    }
  }

  #commit(): void {
    const before = this.#image;
    this.#image = this.#sight.committed?.image ?? before;
    this.#leadership.committed(before, this.#image);
    for (const change of this.#image.topics.changesSince(before.topics))
      if (change.kind !== "removed") this.#losses.noteTopic(change.after);
    for (const { id } of partitionsThatChanged(before, this.#image)) this.#bounds.committed(id, this.#surroundings(id));
  }

  #lookAt(server: SupervisedServer, { nodeId, incarnation, broker }: ServerView, replica: PartitionView): void {
    const { id, log } = replica;
    const known = this.#replicas.get(log);
    if (known?.history !== undefined) this.#trackCompaction(replica, known, known.history);
    if (known !== undefined && isSame(known.state, replica)) return;
    const change = { nodeId, incarnation, id, before: known?.state, after: stateOf(replica) };
    if (known === undefined) {
      const isCompacted = broker?.metadata.image.topics.get(id.topicId)?.config["cleanup.policy"].includes("compact");
      const history = isCompacted ? this.#histories.getOrInsertComputed(partitionKey(id), () => new CompactedHistory()) : undefined;
      const stored = new StoredBatches(server.node.disk, partitionKey(id));
      this.#replicas.set(log, { state: change.after, stored, readTo: 0, history, checkedAt: -1 });
    } else known.state = change.after;
    this.#leadership.changed(change);
    this.#bounds.changed(change, this.#surroundings(id));
  }

  #trackCompaction({ highWatermark, log }: PartitionView, known: TrackedReplica, history: CompactedHistory): void {
    const end = Math.min(highWatermark, log.logEnd);
    if (end > history.end) history.append(readRange(known.stored, history.end, end));
    history.compactedEnd = Math.max(history.compactedEnd, log.cleaning.targetOffset);
    if (known.state.logEnd < Math.min(log.logEnd, history.compactedEnd)) {
      this.#sight.count("compaction.copied");
      known.checkedAt = -1;
    }
  }

  #surroundings(id: PartitionId): ReturnType<typeof surroundingsOf> {
    return surroundingsOf(this.#image, id, (nodeId) => this.#sight.viewOf(nodeId));
  }
}
