// Chooses where a broker gets its metadata. A controller in the same process is the usual source. But it stops
// committing when its disk stalls or the leader cannot reach it, and the broker must still learn that it no
// longer leads. So the broker also follows a remote controller until the local one has caught up.

import type { MetadataImage } from "@varve/metadata";
import { invariant } from "@varve/model";
import { anySignal } from "@varve/runtime";
import type { BrokerCluster, MetadataListener } from "../cluster.ts";
import { followMetadata, type MetadataFollowerOptions } from "./metadata-follower.ts";

/**
 * How long the in-process controller may lag before the broker also follows a remote one. A healthy controller
 * learns of a commit within one Raft heartbeat.
 */
const localStallMsMax = 750;

export interface MetadataFeedOptions extends Omit<MetadataFollowerOptions, "connect"> {
  readonly nodeId: number;
  readonly cluster: Pick<BrokerCluster, "connect" | "metadata">;
  readonly closeSignal: AbortSignal;
}

export class MetadataFeed {
  readonly #options: MetadataFeedOptions;
  #listener: MetadataListener | undefined;
  #localImage: MetadataImage | undefined;
  /**
   * The metadata stream from a remote controller, used while the local one lags, and the highest index that it has
   * delivered.
   */
  #standIn: { readonly stop: AbortController; index: number } | undefined;

  constructor(options: MetadataFeedOptions) {
    this.#options = options;
  }

  /**
   * Starts delivering committed metadata images to `listener`, which must ignore indexes below one that it has
   * seen.
   */
  start(listener: MetadataListener): void {
    const { cluster, closeSignal } = this.#options;
    const { metadata: followLocal, connect } = cluster;
    this.#listener = listener;
    if (followLocal === undefined) {
      invariant(connect !== undefined, "a broker without a local controller needs peer connections");
      return void followMetadata({ ...this.#options, connect }, listener, closeSignal);
    }
    const stop = followLocal((image, index) => {
      this.#localImage = image;
      if (this.#standIn !== undefined && index >= this.#standIn.index) {
        this.#standIn.stop.abort();
        this.#standIn = undefined;
      }
      listener(image, index);
    });
    closeSignal.addEventListener("abort", stop, { once: true });
  }

  /**
   * Starts following a remote controller if the in-process one lags.
   * @param stalledMs how long the broker has lacked committed metadata without receiving any.
   */
  check(stalledMs: number): void {
    if (stalledMs < localStallMsMax || this.#standIn !== undefined) return;
    const { nodeId, cluster, controllers, closeSignal, peerMonitor: _, ...options } = this.#options;
    const quorumId = this.#localImage?.quorumId;
    const endpoints = controllers.endpoints.filter((voter) => voter.nodeId !== nodeId);
    if (quorumId === undefined || cluster.connect === undefined || endpoints.length === 0) return;
    options.logger.warn("the controller in this process lags; following another controller until it has caught up");
    const standIn = { stop: new AbortController(), index: 0 };
    this.#standIn = standIn;
    void followMetadata(
      { ...options, connect: cluster.connect, controllers: { endpoints } },
      (image, index) => {
        if (image.quorumId !== quorumId) return;
        standIn.index = Math.max(standIn.index, index);
        this.#listener?.(image, index);
      },
      anySignal([standIn.stop.signal, closeSignal]),
    );
  }
}
