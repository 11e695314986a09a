// The follower end of a replication stream, shared by all partitions with the same leader. Progress
// from one group commit is sent in one message, with new credit. The broker handles reconnects.

import type { FollowerEntry, FollowerMessage, LeaderMessage, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError, type PartitionId, topicConfigTable } from "@varve/model";
import type { Allowance, Clock, Logger } from "@varve/runtime";
import type { Followership } from "../followership.ts";
import { replicationEntriesMax } from "./leader-stream.ts";
import { LinkWindow } from "./link-window.ts";
import { PartitionMap } from "./partition-map.ts";
import { type FetcherStream, ReplicaFetcher } from "./replica-fetcher.ts";

/** The most batch bytes that may be in flight or buffered per replication stream. A single batch may exceed it. */
export const replicationWindowBytes = 4_194_304;
/**
 * By how many bytes a leader may exceed the flow-control credit (bytes that it may send) which a follower has
 * granted. It sends while it has any credit, so it can overdraw by one batch of the maximum size.
 */
export const replicationOverdraftBytesMax: number = topicConfigTable["max.message.bytes"].max;
/** The bytes that may be in flight per replication stream while the node is short of memory. */
export const replicationWindowBytesMin = 262_144;
/**
 * The fraction of the flow-control window that must be free before a follower sends a message just to let the
 * leader send more. Other messages grant any free amount.
 */
const creditPieceShare = 1 / 8;

export interface FollowerStreamOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The memory for the received batches that wait for the disk. The streams from all leaders share it. */
  readonly memory: Allowance;
  readonly open: (events: PeerStreamEvents<LeaderMessage>) => PeerStream<FollowerMessage>;
  /** Called once if the stream ends other than by `close`. */
  readonly closed: (error: ClusterError | undefined) => void;
}

export class FollowerStream implements PeerStreamEvents<LeaderMessage>, FetcherStream {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly #stream: PeerStream<FollowerMessage>;
  readonly #closed: (error: ClusterError | undefined) => void;
  readonly #link: LinkWindow;
  readonly #memory: Allowance;
  /**
   * The most batch bytes that may be in flight or buffered on this stream, which is its share of the node's memory
   * for replication as of the last message sent.
   */
  #windowBytes = replicationWindowBytes;
  /** The bytes that were received and not yet appended or dropped. They count in the memory until the stream closes. */
  #heldBytes = 0;
  readonly #fetchers = new PartitionMap<ReplicaFetcher>();
  /**
   * The entries that wait to be sent to the leader, in order. A "position" starts replicating a partition from
   * this follower's log end, and a "leave" stops it.
   */
  #outbox: FollowerEntry[] = [];
  readonly #secured = new Set<ReplicaFetcher>();
  /**
   * The bytes that this follower has space for, but has not yet allowed the leader to send (flow-control credit).
   * The link's measured throughput limits each grant.
   */
  #creditBytes = replicationWindowBytes;
  /** The bytes that this follower has allowed the leader to send (flow-control credit), and has not received yet. */
  #unusedBytes = 0;
  /**
   * The last sequence number given to a "position" entry, with which this follower tells the leader where a
   * partition's log ends.
   */
  #generation = 0;
  /** Whether the transport's buffer is full. */
  #isFull = false;
  #isFlushScheduled = false;
  #isClosed = false;

  constructor({ clock, logger, memory, open, closed }: FollowerStreamOptions) {
    this.clock = clock;
    this.logger = logger;
    this.#closed = closed;
    this.#link = new LinkWindow(clock.monotonicMs());
    this.#memory = memory;
    this.#stream = open(this);
    memory.sharers += 1;
  }

  /** Starts replicating a partition, replacing any earlier fetcher. */
  follow(followership: Followership): void {
    const { id } = followership;
    this.#end(id);
    this.#fetchers.set(id, new ReplicaFetcher(this, followership));
  }

  /** Stops replicating a partition. */
  leave(id: PartitionId): void {
    const fetcher = this.#fetchers.get(id);
    if (fetcher === undefined) return;
    const { generation, followership } = fetcher;
    this.#end(id);
    if (generation > 0) this.send({ kind: "leave", id, leaderEpoch: followership.leaderEpoch, generation });
  }

  message({ entries }: LeaderMessage): void {
    if (this.#isClosed) return;
    let bytes = 0;
    for (const entry of entries) if (entry.kind === "batches") bytes += entry.byteLength;
    this.#unusedBytes -= bytes;
    this.#hold(bytes);
    this.#link.received(bytes, this.clock.monotonicMs());
    // Enforce the credit: it is the only bound on memory while the disk stalls.
    if (this.#unusedBytes + this.#creditBytes < -replicationOverdraftBytesMax) {
      const message = `the leader has sent ${-this.#unusedBytes} bytes of batches without credit, more than the largest batch`;
      return this.#stream.close(new ClusterError("INVALID_REQUEST", message));
    }
    for (const entry of entries) {
      const fetcher = this.#fetchers.get(entry.id);
      if (fetcher !== undefined) fetcher.handleEntry(entry);
      else if (entry.kind === "batches") this.consumed(entry.byteLength);
    }
    if (this.#isGrantDue) this.#scheduleFlush();
  }

  drained(): void {
    this.#isFull = false;
    this.#flush();
  }

  closed(error: ClusterError | undefined): void {
    if (this.#isClosed) return;
    this.#stop();
    this.#closed(error);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#stop();
    this.#stream.close();
  }

  nextGeneration(): number {
    this.#generation += 1;
    return this.#generation;
  }

  send(entry: FollowerEntry): void {
    this.#outbox.push(entry);
    this.#scheduleFlush();
  }

  secured(fetcher: ReplicaFetcher): void {
    this.#secured.add(fetcher);
    this.#scheduleFlush();
  }

  consumed(bytes: number): void {
    this.#creditBytes += bytes;
    if (!this.#isClosed) this.#hold(-bytes);
    if (this.#isGrantDue) this.#scheduleFlush();
  }

  get #grantBytes(): number {
    const withheldBytes = replicationWindowBytes - this.#windowBytes;
    return Math.max(0, Math.min(this.#creditBytes - withheldBytes, this.#link.bytes - this.#unusedBytes));
  }

  get #isGrantDue(): boolean {
    return this.#grantBytes >= Math.min(creditPieceShare * this.#windowBytes, this.#link.bytes / 2);
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes;
    this.#memory.held += bytes;
  }

  #end(id: PartitionId): void {
    const fetcher = this.#fetchers.get(id);
    if (fetcher === undefined) return;
    fetcher.end();
    this.#fetchers.delete(id);
    this.#secured.delete(fetcher);
  }

  #stop(): void {
    this.#isClosed = true;
    this.#hold(-this.#heldBytes);
    this.#memory.sharers -= 1;
    for (const fetcher of this.#fetchers.values()) fetcher.end();
  }

  /**
   * Sends the pending entries to the leader in a microtask, so that all partitions of a group commit share one
   * message.
   */
  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#isFull || this.#isClosed) return;
    this.#isFlushScheduled = true;
    void Promise.resolve().then(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    this.#windowBytes = Math.min(replicationWindowBytes, Math.max(replicationWindowBytesMin, this.#memory.share));
    while (!this.#isFull && !this.#isClosed && (this.#outbox.length + this.#secured.size > 0 || this.#isGrantDue)) {
      const entries = this.#outbox.splice(0, replicationEntriesMax);
      for (const fetcher of this.#secured) {
        if (entries.length === replicationEntriesMax) break;
        this.#secured.delete(fetcher);
        const progress = fetcher.takeProgress();
        if (progress !== undefined) entries.push(progress);
      }
      if (entries.length === 0 && !this.#isGrantDue) return;
      const creditBytes = this.#grantBytes;
      this.#creditBytes -= creditBytes;
      this.#unusedBytes += creditBytes;
      this.#isFull = !this.#stream.send({ entries, creditBytes });
    }
  }
}
