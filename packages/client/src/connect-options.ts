// The options of `connect`.

import type { ClusterError } from "@varve/model";
import type { ClientPorts } from "./client-context.ts";

/** The ranges of the numeric options are in `connectBounds`. */
export interface ConnectOptions {
  /** Aborts the connection attempt. */
  readonly signal?: AbortSignal | undefined;
  /** Replaces Node's clock, randomness, network and compression, as in a simulation. */
  readonly ports?: ClientPorts | undefined;
  /** Called once per outage of a broker that the client needs, while it keeps retrying. */
  readonly onUnreachable?: ((address: string, error: ClusterError) => void) | undefined;
  /** Total time limit for a lookup or admin call, including retries at other brokers. Default 30,000. */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * Topic metadata older than this is refreshed on its next use, to discover new partitions.
   * Default 300,000.
   */
  readonly metadataMaxAgeMs?: number | undefined;
  /** How long to wait for an unknown topic or partition to appear before failing. Default 3,000. */
  readonly unknownTopicMs?: number | undefined;
  /** Delay before the first retry; it doubles up to retryBackoffMsMax, ± 20 %. Default 20. */
  readonly retryBackoffMs?: number | undefined;
  /** Longest delay between two retries. Default 1,000. */
  readonly retryBackoffMsMax?: number | undefined;
}
