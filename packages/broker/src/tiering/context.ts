// What the tiered partitions of one broker share.

import type { CatalogApi } from "@varve/api";
import type { ExpiryGate } from "@varve/log";
import type { MetadataImage } from "@varve/metadata";
import type { NodeId, PartitionId, ServerConfig } from "@varve/model";
import type { Clock, Entropy, Logger, Semaphore, StateMemory } from "@varve/runtime";
import type { Archive } from "@varve/tiered";
import type { PeerLinks } from "../calls/peer-links.ts";
import type { HealthSources } from "../health-sources.ts";
import type { Repairs } from "../repair/repairs.ts";

export interface TieringContext {
  readonly broker: {
    readonly nodeId: NodeId;
    readonly settings: ServerConfig;
    readonly metadata: { readonly image: MetadataImage };
    readonly peers: PeerLinks;
    readonly health: HealthSources;
    readonly memory: Pick<StateMemory, "allowance">;
    /** Tells whether a corrupt record is lost on all replicas. Undefined on a node that has no peers. */
    readonly repairs: Pick<Repairs, "isLost"> | undefined;
  };
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly logger: Logger;
  readonly catalog: CatalogApi;
  readonly archive: Archive;
  readonly uploads: Semaphore;
  /**
   * Limits the concurrent listings, deletions and manifest copies in the object store. They have their own
   * semaphore, so that they never wait for an upload.
   */
  readonly cleanups: Semaphore;
  /** Returns the check that keeps retention from deleting records that queues still need. See `LogStore.gateExpiry`. */
  readonly expiryGateOf: (id: PartitionId) => ExpiryGate | undefined;
  /**
   * Makes the broker decide again whether it leads or follows the partition, as when a new leader has taken over
   * its remote segments.
   */
  readonly refreshRole: (id: PartitionId) => void;
}
