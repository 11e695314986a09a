// A follower's connection and replication stream to one leader broker, reopened whenever it closes.

import type { ConnectPeer, PeerConnection } from "@varve/api";
import { type ClusterError, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import { FollowerStream, type Followership } from "@varve/partition";
import { type Allowance, type Clock, forEachInSlices, type Logger, type Timer } from "@varve/runtime";
import { observed } from "../calls/observed-stream.ts";

/** Bounds of the reconnect backoff, which doubles after each short-lived stream. */
export const reopenMsMin = 10;
export const reopenMsMax = 1_000;

export interface LeaderLinkOptions {
  readonly leader: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly connect: ConnectPeer;
  readonly memory: Allowance;
  /** Called for each message from the leader. */
  readonly heard?: ((leader: NodeId) => void) | undefined;
}

export class LeaderLink {
  readonly #options: LeaderLinkOptions;
  readonly #followed = new Map<string, Followership>();
  #endpoint: { readonly address: string; readonly incarnation: string } | undefined;
  #connection: PeerConnection | undefined;
  #stream: FollowerStream | undefined;
  #openedMs = 0;
  /** How many replication streams in a row have closed soon after opening. The count sets the reconnect backoff. */
  #failures = 0;
  #reopening: Timer | undefined;

  constructor(options: LeaderLinkOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#followed.size === 0;
  }

  /** Reconnects if the leader's address or incarnation changed. */
  setEndpoint(address: string, incarnation: string): void {
    if (this.#endpoint?.address === address && this.#endpoint.incarnation === incarnation) return;
    this.close();
    this.#endpoint = { address, incarnation };
    this.#failures = 0;
    if (!this.isIdle) this.#open();
  }

  /** Starts replicating a partition. Idempotent. */
  follow(followership: Followership): void {
    const key = partitionKey(followership.id);
    if (this.#followed.get(key) === followership) return;
    this.#followed.set(key, followership);
    if (this.#stream !== undefined) this.#stream.follow(followership);
    else if (this.#reopening === undefined) this.#open();
  }

  leave(id: PartitionId): void {
    if (this.#followed.delete(partitionKey(id))) this.#stream?.leave(id);
  }

  /** Closes the stream and connection, but remembers the followed partitions. */
  close(): void {
    this.#reopening?.cancel();
    this.#reopening = undefined;
    this.#stream?.close();
    this.#stream = undefined;
    void this.#connection?.close();
    this.#connection = undefined;
    this.#endpoint = undefined;
  }

  #open(): void {
    this.#reopening = undefined;
    if (this.#endpoint === undefined) return;
    const { leader, clock, logger, connect, memory, heard } = this.#options;
    this.#connection ??= connect(this.#endpoint.address, leader);
    const connection = this.#connection;
    this.#openedMs = clock.monotonicMs();
    const stream: FollowerStream = new FollowerStream({
      clock,
      logger,
      memory,
      open: (events) => connection.openReplication(observed(events, () => heard?.(leader))),
      closed: (error) => {
        if (this.#stream === stream) this.#ended(error);
      },
    });
    this.#stream = stream;
    const resume = ([key, followership]: readonly [string, Followership]) => {
      if (this.#followed.get(key) === followership && !followership.isEnded) stream.follow(followership);
    };
    // A copy, since `follow` passes later partitions to the stream itself.
    void forEachInSlices(clock, [...this.#followed], resume, () => this.#stream !== stream);
  }

  #ended(error: ClusterError | undefined): void {
    const { leader, clock, logger } = this.#options;
    this.#stream = undefined;
    const hasLasted = clock.monotonicMs() - this.#openedMs > reopenMsMax;
    this.#failures = hasLasted ? 0 : this.#failures + 1;
    const delayMs = Math.min(reopenMsMax, reopenMsMin * 2 ** Math.min(this.#failures, 10));
    if (this.#failures <= 1)
      logger.info("replication stream closed", { leader, code: error?.code, reason: error?.message });
    this.#reopening = clock.setTimer(delayMs, () => this.#open());
  }
}
