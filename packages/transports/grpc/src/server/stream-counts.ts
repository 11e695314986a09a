// Counts the open streams of authenticated clients against the connection and stream limits.

import type { Allowance, MemoryGate } from "@varve/runtime";
import type { Gate } from "@varve/security";
import { fetchBytesUnderPressureMax, type GrpcLimits, unsentBytesMax } from "../limits.ts";

/**
 * When a node is short of memory, it still admits this many produce and fetch streams per connection for as long
 * as it can, unless the user has a large share of the connections.
 */
const essentialStreamCount = 8;

export class StreamCounts {
  readonly #memory: MemoryGate | undefined;
  readonly #limits: GrpcLimits;
  readonly #unsentBytes: Allowance;
  readonly #byPeer = new Map<string, { all: number; data: number }>();
  #streams = 0;
  #dataStreams = 0;

  constructor(limits: GrpcLimits, unsentBytes: Allowance, memory?: MemoryGate) {
    this.#memory = memory;
    this.#limits = limits;
    this.#unsentBytes = unsentBytes;
  }

  /** The number of connections with an open stream. */
  get connections(): number {
    return this.#byPeer.size;
  }

  /** The number of open produce and fetch streams. */
  get dataStreams(): number {
    return this.#dataStreams;
  }

  /** What a new produce or fetch stream may buffer for its client. It shrinks as the node gets more of them. */
  get unsentBytesShare(): number {
    const shareBytes = Math.floor(this.#unsentBytes.max / (this.#dataStreams + 1));
    return Math.min(unsentBytesMax, Math.max(fetchBytesUnderPressureMax, shareBytes));
  }

  /** Describes the limit that another stream from `peer` would exceed, if any. */
  exceededLimit(peer: string, isData: boolean, gate: Pick<Gate<unknown>, "hasLargeShare">): string | undefined {
    const { connectionsMax, dataStreamsPerConnectionMax, streamsMax, streamsPerConnectionMax } = this.#limits;
    const counts = this.#byPeer.get(peer);
    if (this.#streams >= streamsMax) return `the server has ${streamsMax} open streams, which is the limit`;
    if (counts === undefined) {
      const isFull = this.#byPeer.size >= connectionsMax;
      return isFull ? `the server has ${connectionsMax} connections with open streams, which is the limit` : undefined;
    }
    if (counts.all >= streamsPerConnectionMax)
      return `the connection has ${streamsPerConnectionMax} open streams, which is the limit`;
    if (isData && counts.data >= dataStreamsPerConnectionMax) {
      return `the connection has ${dataStreamsPerConnectionMax} produce and fetch streams, which is the limit`;
    }
    // Other calls include acks and deletions, which a full budget must not stop.
    if (!isData || this.#memory === undefined) return undefined;
    const isEssential = counts.data < essentialStreamCount && !gate.hasLargeShare;
    const what = "another stream";
    return (isEssential ? this.#memory.rejectionOfGrowth(what) : this.#memory.rejectionOfNew(what))?.message;
  }

  add(peer: string, isData: boolean, change: 1 | -1): void {
    const counts = this.#byPeer.get(peer) ?? { all: 0, data: 0 };
    this.#streams += change;
    counts.all += change;
    if (isData) this.#dataStreams += change;
    if (isData) counts.data += change;
    if (counts.all === 0) this.#byPeer.delete(peer);
    else this.#byPeer.set(peer, counts);
  }
}
