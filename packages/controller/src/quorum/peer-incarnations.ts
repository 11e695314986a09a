// Fences a peer's old incarnation once a newer one connects, perhaps with another disk.
// Incarnations are ordered by first contact, which racing streams can invert, so an older one is
// accepted again after the newer has been disconnected for a while.

import type { PeerIdentity } from "@varve/api";
import { getOrInsert, type NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** The most incarnations that are remembered per peer. */
const incarnationsMax = 100;
/**
 * How long a peer controller's newest process must have been disconnected before an older one with its id is
 * accepted again.
 */
const replacedMsMin = 10_000;

interface PeerHistory {
  /** The peer's incarnations, in order of first contact. */
  readonly incarnations: string[];
  /** When the newest incarnation disconnected; undefined while it is connected. */
  disconnectedMs: number | undefined;
}

export class PeerIncarnations {
  private readonly clock: Clock;
  private readonly known = new Map<NodeId, PeerHistory>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  isReplaced({ nodeId, incarnation }: PeerIdentity): boolean {
    const known = this.known.get(nodeId);
    if (known === undefined || !known.incarnations.includes(incarnation) || known.incarnations.at(-1) === incarnation)
      return false;
    return known.disconnectedMs === undefined || this.clock.monotonicMs() - known.disconnectedMs < replacedMsMin;
  }

  connected({ nodeId, incarnation }: PeerIdentity): void {
    const known = getOrInsert(this.known, nodeId, () => ({ incarnations: [], disconnectedMs: undefined }));
    if (!known.incarnations.includes(incarnation)) known.incarnations.push(incarnation);
    if (known.incarnations.length > incarnationsMax) known.incarnations.shift();
    if (known.incarnations.at(-1) === incarnation) known.disconnectedMs = undefined;
  }

  /** Notes when a peer's incarnation disconnected. Call when its last stream closes. */
  disconnected({ nodeId, incarnation }: PeerIdentity): void {
    const known = this.known.get(nodeId);
    if (known?.incarnations.at(-1) === incarnation) known.disconnectedMs = this.clock.monotonicMs();
  }
}
