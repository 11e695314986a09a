// What a broker offers to the transports in its own process, beyond the calls that gRPC carries.

import type {
  BrokerDescription,
  ClusterDescription,
  ListedOffset,
  ListOffsetsEntry,
  OffsetPosition,
  TopicReference,
  TopicSummary,
} from "./admin.ts";
import type { ClusterApi } from "./cluster-api.ts";
import type { EpochEndOffset, EpochLookup } from "./data.ts";
import type { InspectionApi } from "./inspection-api.ts";
import type { KeyApi } from "./keys.ts";
import type { Outcome } from "./outcome.ts";

export interface OffsetLookup extends Omit<ListOffsetsEntry, "position"> {
  /**
   * Which offset to look up. "max-timestamp" finds the first record with the highest timestamp, and
   * "earliest-local" skips the remote tier.
   */
  readonly position: OffsetPosition | { readonly kind: "max-timestamp" | "earliest-local" };
}

export interface ClusterLayout extends ClusterDescription {
  /** The cluster's brokers, each with its `rack`, which is empty if not set. */
  readonly brokers: readonly (BrokerDescription & { readonly rack: string })[];
}

export interface BrokerApi extends ClusterApi, InspectionApi, KeyApi {
  describeCluster(signal: AbortSignal): Promise<ClusterLayout>;
  listOffsets(entries: readonly OffsetLookup[], signal: AbortSignal): Promise<readonly Outcome<ListedOffset>[]>;
  /** Looks up a topic in this broker's metadata. It is cheap enough for the data path. */
  findTopic(topic: TopicReference): TopicSummary | undefined;
  /**
   * Finds where a leader epoch ends in a partition that this broker leads. The value is undefined for a negative
   * or future epoch.
   */
  endOfEpoch(lookup: EpochLookup): Outcome<EpochEndOffset | undefined>;
}
