// The interface between the listener and its stream handlers.

import type { ClusterApi } from "@varve/api";
import type { Clock, MemoryPool, StreamEvents } from "@varve/runtime";
import type { GrpcLimits } from "./limits.ts";
import type { TopicIds } from "./topic-ids.ts";
import type { TransportMetrics } from "./transport-metrics.ts";

export interface ServedStream extends StreamEvents {
  /** Stops accepting requests, completes those in flight, then finishes with UNAVAILABLE. */
  drain(): void;
  /**
   * Called periodically to close an idle or stalled stream.
   * @param nowMs monotonic time.
   */
  sweep(nowMs: number): void;
}

/** State shared by a listener's streams. */
export interface ServedContext {
  readonly api: ClusterApi;
  readonly clock: Clock;
  readonly limits: GrpcLimits;
  readonly topicIds: TopicIds;
  readonly producePool: MemoryPool;
  readonly metrics: TransportMetrics;
  /** Maximum encoded size of a unary request. */
  readonly callBytesMax: number;
  /** Pending requests and unsent response bytes across all fetch streams. */
  readonly fetches: { count: number; unsentBytes: number };
  /** Pending heartbeats of all streams, and their encoded size. */
  readonly heartbeats: { count: number; bytes: number };
}

export const startingMessage = "the server is starting";
export const drainingMessage = "the server is shutting down";
