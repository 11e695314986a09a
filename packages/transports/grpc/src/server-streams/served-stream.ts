// The interface between the listener and its stream handlers.

import type {
  BrokerQueueApi,
  ClusterApi,
  ConnectionApi,
  GroupApi,
  JobApi,
  KeyApi,
  QueueApi,
  ScheduleApi,
  SecurityApi,
  TransactionApi,
} from "@varve/api";
import type { TopicIds } from "@varve/model";
import type { Allowance, Clock, MemoryPool, StreamEvents, StreamStatus } from "@varve/runtime";
import type { ExchangeApiFor, SchemaApiFor, Session } from "@varve/security";
import type { GrpcLimits } from "../limits.ts";
import type { Throttles } from "./throttle.ts";
import type { TransportMetrics } from "./transport-metrics.ts";

export interface ServedStream extends StreamEvents {
  /** Stops accepting requests, completes those in flight, then finishes with `status`, by default `drainingStatus`. */
  drain(status?: StreamStatus): void;
  /**
   * Called periodically to close an idle or stalled stream.
   * @param nowMs monotonic time.
   */
  sweep(nowMs: number): void;
}

/** The APIs that a logged-in gRPC client can call. The methods of a missing one fail with UNIMPLEMENTED. */
export interface GrpcServices {
  readonly api: ClusterApi & KeyApi;
  readonly groups?: GroupApi | undefined;
  readonly transactions?: TransactionApi | undefined;
  readonly queues?: (QueueApi & JobApi & Pick<BrokerQueueApi, "subscribe">) | undefined;
  readonly schedules?: ScheduleApi | undefined;
  readonly security?: SecurityApi | undefined;
  readonly connections?: ConnectionApi | undefined;
  readonly exchanges?: ExchangeApiFor | undefined;
  readonly schemas?: SchemaApiFor | undefined;
}

export type GrpcSession = Session<GrpcServices>;

/** State shared by a listener's streams. */
export interface ServedContext {
  readonly clock: Clock;
  readonly limits: GrpcLimits;
  readonly topicIds: TopicIds;
  readonly producePool: MemoryPool;
  readonly throttles: Throttles;
  readonly metrics: TransportMetrics;
  /** Maximum encoded size of a unary request. */
  readonly callBytesMax: number;
  /** Pending requests and unsent response bytes across all fetch streams and acquire calls. */
  readonly fetches: { count: number; readonly unsentBytes: Allowance; runStreams: number };
  /** Pending heartbeats of all streams, and their encoded size. */
  readonly heartbeats: { count: number; readonly bytes: Allowance };
}

export const startingMessage = "the server is starting";
export const drainingMessage = "the server is shutting down";
export const drainingStatus: StreamStatus = { status: "UNAVAILABLE", message: drainingMessage };
