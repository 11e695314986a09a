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
import type { Outcome } from "./outcome.ts";

export interface OffsetLookup extends Omit<ListOffsetsEntry, "position"> {
  /** "max-timestamp" finds the first record with the highest timestamp. "earliest-local" skips the remote tier. */
  readonly position: OffsetPosition | { readonly kind: "max-timestamp" | "earliest-local" };
}

export interface ClusterLayout extends ClusterDescription {
  /** `rack` is empty if not set. */
  readonly brokers: readonly (BrokerDescription & { readonly rack: string })[];
}

export interface BrokerApi extends ClusterApi, InspectionApi {
  describeCluster(signal: AbortSignal): Promise<ClusterLayout>;
  listOffsets(entries: readonly OffsetLookup[], signal: AbortSignal): Promise<readonly Outcome<ListedOffset>[]>;
  /** Reads this broker's metadata. Cheap enough for the data path. */
  findTopic(topic: TopicReference): TopicSummary | undefined;
  /** Served by the leader. The value is undefined for a negative or future epoch. */
  endOfEpoch(lookup: EpochLookup): Outcome<EpochEndOffset | undefined>;
}
