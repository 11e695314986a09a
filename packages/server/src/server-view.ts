// A read-only view of a running server's live state; nothing is copied. The simulator checks
// cluster invariants against it after every event.

import type { Catalog } from "@varve/api";
import type { PartitionLog } from "@varve/log";
import type { MetadataImage } from "@varve/metadata";
import type { NodeId, Offset, PartitionId } from "@varve/model";

export interface MetadataView {
  readonly image: MetadataImage;
  /** The metadata log index of the image's last entry. */
  readonly index: number;
}

/** A controller's committed state. */
export interface ControllerView extends MetadataView {
  readonly term: number;
  /** Whether this controller leads the quorum. */
  readonly isActive: boolean;
}

/** One replica. */
export interface PartitionView {
  readonly id: PartitionId;
  /** "idle": the replica is neither leader nor follower. */
  readonly role: "leader" | "follower" | "idle";
  /** Meaningless while idle, and undefined before the first role. */
  readonly leaderEpoch: number | undefined;
  /** The locally known high watermark. */
  readonly highWatermark: Offset;
  readonly log: PartitionLog;
}

export interface BrokerView {
  /** The applied metadata that requests are served from. */
  readonly metadata: MetadataView;
  partitions(): Iterable<PartitionView>;
  /** Not read-only: the simulator calls it in place of code inside the node. */
  readonly catalog: Catalog;
}

export interface ServerView {
  readonly nodeId: NodeId;
  /** Generated at each process start. */
  readonly incarnation: string;
  /** Undefined without the broker role. */
  readonly broker: BrokerView | undefined;
  /** Undefined without the controller role. */
  readonly controller: ControllerView | undefined;
}
