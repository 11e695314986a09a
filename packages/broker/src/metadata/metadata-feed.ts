// Chooses where a broker gets its metadata. The usual source is the controller in the same process, or else any remote
// one. But a controller stops committing when its disk stalls or the leader cannot reach it, and the broker must still
// learn what it leads. So the broker also follows another controller until its usual source has caught up.

import type { MetadataImage } from "@varve/metadata";
import { invariant } from "@varve/model";
import { anySignal } from "@varve/runtime";
import type { BrokerCluster, MetadataListener } from "../cluster.ts";
import { followMetadata, type MetadataFollowerOptions } from "./metadata-follower.ts";

/**
 * How long the usual source may lag before the broker also follows another controller. A healthy controller
 * learns of a commit within one Raft heartbeat.
 */
const sourceStallMsMax = 750;

export interface MetadataFeedOptions extends Omit<MetadataFollowerOptions, "connect"> {
  readonly nodeId: number;
  readonly cluster: Pick<BrokerCluster, "connect" | "metadata">;
  readonly closeSignal: AbortSignal;
}

export class MetadataFeed {
  readonly #options: MetadataFeedOptions;
  #listener: MetadataListener | undefined;
  /** The node of the controller that is the usual source, and the last image that the source has delivered. */
  #sourceId: number;
  #sourceImage: MetadataImage | undefined;
  /**
   * The metadata stream from another controller, used while the usual source lags, and the highest index that it has
   * delivered.
   */
  #standIn: { readonly stop: AbortController; index: number } | undefined;

  constructor(options: MetadataFeedOptions) {
    this.#options = options;
    this.#sourceId = options.nodeId;
  }

  /**
   * Starts delivering committed metadata images to `listener`, which must ignore indexes below one that it has
   * seen.
   */
  start(listener: MetadataListener): void {
    const { cluster, closeSignal } = this.#options;
    const { metadata: followLocal, connect } = cluster;
    this.#listener = listener;
    const onImage: MetadataListener = (image, index) => {
      this.#sourceImage = image;
      if (this.#standIn !== undefined && index >= this.#standIn.index) {
        this.#standIn.stop.abort();
        this.#standIn = undefined;
      }
      listener(image, index);
    };
    if (followLocal !== undefined) return closeSignal.addEventListener("abort", followLocal(onImage), { once: true });
    invariant(connect !== undefined, "a broker without a local controller needs peer connections");
    const onSource = (nodeId: number) => {
      this.#sourceId = nodeId;
    };
    void followMetadata({ ...this.#options, connect, onSource }, onImage, closeSignal);
  }

  /**
   * Starts following another controller too, if the usual source lags.
   * @param stalledMs how long the broker has lacked committed metadata without receiving any.
   */
  check(stalledMs: number): void {
    if (stalledMs < sourceStallMsMax || this.#standIn !== undefined) return;
    const { cluster, controllers, closeSignal, peerMonitor: _, ...options } = this.#options;
    const quorumId = this.#sourceImage?.quorumId;
    const endpoints = controllers.endpoints.filter((voter) => voter.nodeId !== this.#sourceId);
    if (quorumId === undefined || cluster.connect === undefined || endpoints.length === 0) return;
    const source = cluster.metadata === undefined ? `controller ${this.#sourceId}` : "the controller in this process";
    options.logger.warn(`${source} lags; following another controller until it has caught up`);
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
