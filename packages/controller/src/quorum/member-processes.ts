// Fences a peer's old incarnation once a newer one connects, perhaps with another disk.
// Incarnations are ordered by first contact, which racing streams can invert, so an older one is
// accepted again after the newer has been disconnected for a while.

import type { PeerIdentity } from "@varve/api";
import type { NodeId } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** Incarnations remembered per peer. */
const processesMax = 100;
/** How long the newest incarnation must be disconnected before an older one is accepted. */
const replacedMsMin = 10_000;

interface Known {
  /** In order of first contact. */
  readonly incarnations: string[];
  /** When the newest incarnation disconnected; undefined while it is connected. */
  leftMs: number | undefined;
}

export class MemberProcesses {
  private readonly clock: Clock;
  private readonly known = new Map<NodeId, Known>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  isReplaced({ nodeId, incarnation }: PeerIdentity): boolean {
    const known = this.known.get(nodeId);
    if (known === undefined || !known.incarnations.includes(incarnation) || known.incarnations.at(-1) === incarnation) return false;
    return known.leftMs === undefined || this.clock.monotonicMs() - known.leftMs < replacedMsMin;
  }

  came({ nodeId, incarnation }: PeerIdentity): void {
    const known = this.known.get(nodeId) ?? { incarnations: [], leftMs: undefined };
    this.known.set(nodeId, known);
    if (!known.incarnations.includes(incarnation)) known.incarnations.push(incarnation);
    if (known.incarnations.length > processesMax) known.incarnations.shift();
    if (known.incarnations.at(-1) === incarnation) known.leftMs = undefined;
  }

  /** Call when the peer's last stream closes. */
  left({ nodeId, incarnation }: PeerIdentity): void {
    const known = this.known.get(nodeId);
    if (known?.incarnations.at(-1) === incarnation) known.leftMs = this.clock.monotonicMs();
  }
}
