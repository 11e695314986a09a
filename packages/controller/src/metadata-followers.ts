// Streams metadata to other nodes: a snapshot, then each committed entry. Standby controllers serve
// it too. A follower that lags too far is disconnected.

import type { MetadataUpdate, PeerIdentity, PeerStream, PeerStreamEvents } from "@varve/api";
import { snapshotRecords } from "@varve/metadata";
import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { partsInSteps } from "./encode-in-steps.ts";
import { followerWaitingBytesMax, metadataFollowersMax } from "./limits.ts";
import type { LogEntry } from "./metadata-log.ts";
import type { StateMachine } from "./state-machine.ts";

/** The size of each message of a metadata snapshot, which is small enough to interleave with other traffic. */
const partBytesMin = 65_536;
/** Memory overhead per queued entry. Followers share the payload itself. */
const waitingEntryBytes = 100;

export class MetadataFollowers {
  private readonly state: StateMachine;
  private readonly clock: Clock;
  private readonly followers = new Set<Follower>();
  private isClosed = false;

  constructor(state: StateMachine, clock: Clock) {
    this.state = state;
    this.clock = clock;
  }

  /**
   * Starts streaming metadata to a peer.
   * @throws {ClusterError} NOT_CONTROLLER once closed, INCONSISTENT_CLUSTER_ID, THROTTLING_QUOTA_EXCEEDED.
   */
  accept(from: PeerIdentity, stream: PeerStream<MetadataUpdate>): PeerStreamEvents<never> {
    if (this.isClosed) throw new ClusterError("NOT_CONTROLLER", "this controller is shutting down");
    const { clusterId } = this.state.committed;
    if (clusterId !== undefined && clusterId !== from.clusterId) {
      throw new ClusterError(
        "INCONSISTENT_CLUSTER_ID",
        `node ${from.nodeId} belongs to cluster ${from.clusterId}, this is ${clusterId}`,
      );
    }
    if (this.followers.size >= metadataFollowersMax) {
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `${metadataFollowersMax} nodes follow the metadata here, which is the limit`,
      );
    }
    const follower = new Follower(stream);
    this.followers.add(follower);
    void follower.run(this.state, this.clock);
    return {
      message: () => {},
      drained: () => follower.onWritable(),
      closed: () => {
        follower.end();
        this.followers.delete(follower);
      },
    };
  }

  committed(entry: LogEntry): void {
    for (const follower of this.followers) follower.add(entry);
  }

  /** Makes every follower restart its metadata stream. Call when a snapshot has replaced the state. */
  replaced(): void {
    for (const follower of this.followers) {
      follower.end(
        new ClusterError(
          "FETCH_SESSION_ID_NOT_FOUND",
          "this controller installed a snapshot; reopen the metadata stream",
        ),
      );
    }
  }

  close(): void {
    this.isClosed = true;
    for (const follower of this.followers) follower.end();
  }
}

class Follower {
  private readonly stream: PeerStream<MetadataUpdate>;
  private readonly waiting: LogEntry[] = [];
  private waitingBytes = 0;
  private isWritable = true;
  private isEnded = false;
  private wake: () => void = () => {};

  constructor(stream: PeerStream<MetadataUpdate>) {
    this.stream = stream;
  }

  /** Sends the snapshot, then new entries until the stream closes. */
  async run(state: StateMachine, clock: Clock): Promise<void> {
    const { committed, committedIndex: index } = state;
    for await (const records of partsInSteps(snapshotRecords(committed), partBytesMin, clock)) {
      if (!(await this.send({ kind: "snapshot", index, records, isLast: false }))) return;
    }
    await this.send({ kind: "snapshot", index, records: new Uint8Array(), isLast: true });
    while (!this.isEnded) {
      const next = this.waiting.shift();
      if (next === undefined) {
        await this.nextWakeup();
        continue;
      }
      await this.send({ kind: "entry", index: next.index, records: next.payload });
      this.waitingBytes -= next.payload.length + waitingEntryBytes;
    }
  }

  add(entry: LogEntry): void {
    if (this.isEnded) return;
    this.waiting.push(entry);
    this.waitingBytes += entry.payload.length + waitingEntryBytes;
    if (this.waiting.length > 1 && this.waitingBytes > followerWaitingBytesMax) {
      const what = `the metadata is ${this.waitingBytes} bytes ahead of this node, the limit is ${followerWaitingBytesMax}; reopen the metadata stream`;
      this.end(new ClusterError("THROTTLING_QUOTA_EXCEEDED", what));
    }
    this.wake();
  }

  onWritable(): void {
    this.isWritable = true;
    this.wake();
  }

  end(error?: ClusterError): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.waiting.length = 0;
    this.stream.close(error);
    this.wake();
  }

  /**
   * Sends a metadata update, waiting out any backpressure.
   * @returns false if the stream is closed.
   */
  private async send(update: MetadataUpdate): Promise<boolean> {
    while (!this.isWritable && !this.isEnded) await this.nextWakeup();
    if (!this.isEnded) this.isWritable = this.stream.send(update);
    return !this.isEnded;
  }

  private nextWakeup(): Promise<void> {
    return new Promise((resolve) => {
      this.wake = resolve;
    });
  }
}
