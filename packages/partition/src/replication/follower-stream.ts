// The follower's side of a replication stream: one leader's broker, and all partitions that are copied from it. What all of them have secured
// in one round of syncs goes up in one message, with the credit for what was appended. Who opens a stream again: the broker.

import type { FollowerEntry, FollowerMessage, LeaderMessage, PeerStream, PeerStreamEvents } from "@varve/api";
import { ClusterError, type PartitionId, topicConfigTable } from "@varve/model";
import type { Clock, Logger } from "@varve/runtime";
import type { Followership } from "../followership.ts";
import { Copy, type CopyStream } from "./copy.ts";
import { replicationEntriesMax } from "./leader-stream.ts";
import { LinkWindow } from "./link-window.ts";
import { PartitionMap } from "./partition-map.ts";

/** Batches that may be under way to this broker from another one, or wait here for room in their logs; one may exceed it. */
export const replicationWindowBytes = 4_194_304;
/** A leader sends while it has any credit, so its last batch may take that below zero: by the largest that a topic may allow. */
export const replicationOverdraftBytesMax: number = topicConfigTable["max.message.bytes"].max;
/** Credit is given back in pieces of this size, or with whatever there is to say. */
const creditPieceBytes = replicationWindowBytes / 8;

export interface FollowerStreamOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly open: (events: PeerStreamEvents<LeaderMessage>) => PeerStream<FollowerMessage>;
  /** Told once, after an end that the owner has not asked for. */
  readonly closed: (error: ClusterError | undefined) => void;
}

export class FollowerStream implements PeerStreamEvents<LeaderMessage>, CopyStream {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly #stream: PeerStream<FollowerMessage>;
  readonly #closed: (error: ClusterError | undefined) => void;
  readonly #link: LinkWindow;
  readonly #copies = new PartitionMap<Copy>();
  /** Positions and farewells, in order. */
  #said: FollowerEntry[] = [];
  readonly #secured = new Set<Copy>();
  /** Free, and granted as far as the link window allows. */
  #creditBytes = replicationWindowBytes;
  /** Given, and not used by any batch that has come. */
  #unusedBytes = 0;
  /** Of the last position that was said, of whichever partition. */
  #generation = 0;
  /** The transport holds enough. */
  #isFull = false;
  #isDue = false;
  #isClosed = false;

  constructor({ clock, logger, open, closed }: FollowerStreamOptions) {
    this.clock = clock;
    this.logger = logger;
    this.#closed = closed;
    this.#link = new LinkWindow(clock.monotonicMs());
    this.#stream = open(this);
  }

  /** Copies a partition from now on; takes the place of an earlier followership of it. */
  follow(followership: Followership): void {
    const { id } = followership;
    this.#end(id);
    this.#copies.set(id, new Copy(this, followership));
  }

  /** Copies it no longer. */
  leave(id: PartitionId): void {
    const copy = this.#copies.get(id);
    if (copy === undefined) return;
    const { generation, followership } = copy;
    this.#end(id);
    if (generation > 0) this.say({ kind: "leave", id, leaderEpoch: followership.leaderEpoch, generation });
  }

  message({ entries }: LeaderMessage): void {
    if (this.#isClosed) return;
    let bytes = 0;
    for (const entry of entries) if (entry.kind === "batches") bytes += entry.byteLength;
    this.#unusedBytes -= bytes;
    this.#link.received(bytes, this.clock.monotonicMs());
    // While the disk stands still, nothing but the credit keeps batches from filling the memory.
    if (this.#unusedBytes + this.#creditBytes < -replicationOverdraftBytesMax) {
      const message = `the leader has sent ${-this.#unusedBytes} bytes of batches without credit, more than the largest batch`;
      return this.#stream.close(new ClusterError("INVALID_REQUEST", message));
    }
    for (const entry of entries) {
      const copy = this.#copies.get(entry.id);
      if (copy !== undefined) copy.take(entry);
      else if (entry.kind === "batches") this.consumed(entry.byteLength);
    }
    if (this.#isGrantDue) this.#leaveSoon();
  }

  room(): void {
    this.#isFull = false;
    this.#leave();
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

  say(entry: FollowerEntry): void {
    this.#said.push(entry);
    this.#leaveSoon();
  }

  secured(copy: Copy): void {
    this.#secured.add(copy);
    this.#leaveSoon();
  }

  consumed(bytes: number): void {
    this.#creditBytes += bytes;
    if (this.#isGrantDue) this.#leaveSoon();
  }

  get #grantBytes(): number {
    return Math.max(0, Math.min(this.#creditBytes, this.#link.bytes - this.#unusedBytes));
  }

  get #isGrantDue(): boolean {
    return this.#grantBytes >= Math.min(creditPieceBytes, this.#link.bytes / 2);
  }

  #end(id: PartitionId): void {
    const copy = this.#copies.get(id);
    if (copy === undefined) return;
    copy.end();
    this.#copies.delete(id);
    this.#secured.delete(copy);
  }

  #stop(): void {
    this.#isClosed = true;
    for (const copy of this.#copies.values()) copy.end();
  }

  /** When whoever speaks now has ended: all partitions of a sync round are told one after the other, and leave together. */
  #leaveSoon(): void {
    if (this.#isDue || this.#isFull || this.#isClosed) return;
    this.#isDue = true;
    void Promise.resolve().then(() => {
      this.#isDue = false;
      this.#leave();
    });
  }

  #leave(): void {
    while (!this.#isFull && !this.#isClosed) {
      const entries = this.#said.splice(0, replicationEntriesMax);
      for (const copy of this.#secured) {
        if (entries.length === replicationEntriesMax) break;
        this.#secured.delete(copy);
        const progress = copy.takeProgress();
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
