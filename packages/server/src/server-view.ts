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

/** A read-only view of one partition's replica on a broker. */
export interface PartitionView {
  readonly id: PartitionId;
  /** The replica's role. It is "idle" while it is neither leader nor follower. */
  readonly role: "leader" | "follower" | "idle";
  /** The leader epoch of the replica's role. Meaningless while idle, and undefined before the first role. */
  readonly leaderEpoch: number | undefined;
  /** The locally known high watermark. */
  readonly highWatermark: Offset;
  readonly log: PartitionLog;
}

export interface BrokerView {
  /** The applied metadata that requests are served from. */
  readonly metadata: MetadataView;
  partitions(): Iterable<PartitionView>;
  /**
   * The broker's catalog, the cluster's key-value store. Unlike the rest of the view it is writable: the simulator
   * calls it in place of code inside the node.
   */
  readonly catalog: Catalog;
}

export interface ServerView {
  readonly nodeId: NodeId;
  /** A unique id of this server process, generated at each start. */
  readonly incarnation: string;
  /** The broker's state. Undefined on a node without the broker role. */
  readonly broker: BrokerView | undefined;
  /** The controller's state. Undefined on a node without the controller role. */
  readonly controller: ControllerView | undefined;
}
