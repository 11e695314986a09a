// The leader's replication state and flow control for one follower: probe for the last matching
// entry, then pipeline appends; send a snapshot if the needed entries are compacted.

export interface FlowLimits {
  /** The most unacknowledged append messages with entries that may be in flight to one follower. */
  readonly inFlightMessagesMax: number;
  readonly inFlightBytesMax: number;
}

interface Sent {
  readonly lastIndex: number;
  readonly bytes: number;
}

type Mode =
  /** The match point is unknown. Sends one append per append or heartbeat response. */
  | { readonly kind: "probe"; isWaiting: boolean }
  | { readonly kind: "replicate"; readonly inFlight: Sent[]; inFlightBytes: number }
  /** A snapshot is in flight. */
  | { readonly kind: "snapshot"; readonly index: number; waitedTicks: number };

export class Progress {
  readonly #limits: FlowLimits;
  /** Highest index known to be durably replicated on the follower. */
  matchIndex = 0;
  /** Index of the next entry to send. */
  nextIndex: number;
  /** Whether the follower has responded since the last quorum check. */
  isActive = true;
  /** The value of `isActive` at the last quorum check. */
  wasActive = false;
  #mode: Mode = { kind: "probe", isWaiting: false };

  constructor(nextIndex: number, limits: FlowLimits) {
    this.nextIndex = nextIndex;
    this.#limits = limits;
  }

  /** Whether appends must wait for a response. */
  get isPaused(): boolean {
    const mode = this.#mode;
    if (mode.kind === "probe") return mode.isWaiting;
    if (mode.kind === "snapshot") return true;
    return (
      mode.inFlight.length >= this.#limits.inFlightMessagesMax || mode.inFlightBytes >= this.#limits.inFlightBytesMax
    );
  }

  /**
   * Records an append ending at `lastIndex`.
   * @param bytes 0 if it has no entries.
   */
  sent(lastIndex: number, bytes: number): void {
    const mode = this.#mode;
    if (mode.kind === "probe") mode.isWaiting = true;
    if (mode.kind !== "replicate" || bytes === 0) return;
    mode.inFlight.push({ lastIndex, bytes });
    mode.inFlightBytes += bytes;
    this.nextIndex = lastIndex + 1;
  }

  sentSnapshot(index: number): void {
    this.#mode = { kind: "snapshot", index, waitedTicks: 0 };
    this.nextIndex = index + 1;
  }

  /**
   * Records that the follower has accepted entries up to `matchIndex`.
   * @param firstIndex first index of the leader's log.
   * @returns whether `matchIndex` advanced.
   */
  accepted(matchIndex: number, firstIndex: number): boolean {
    const hasAdvanced = matchIndex > this.matchIndex;
    if (hasAdvanced) this.matchIndex = matchIndex;
    const mode = this.#mode;
    if (mode.kind === "replicate") {
      while (mode.inFlight.length > 0 && mode.inFlight[0]!.lastIndex <= matchIndex)
        mode.inFlightBytes -= mode.inFlight.shift()!.bytes;
    } else if (mode.kind === "probe" || this.matchIndex >= mode.index || this.matchIndex + 1 >= firstIndex) {
      // A delayed append can catch the follower up before the snapshot arrives. The next entries
      // may also have been compacted meanwhile.
      this.#mode = { kind: "replicate", inFlight: [], inFlightBytes: 0 };
      this.nextIndex = this.matchIndex + 1;
    }
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    return hasAdvanced;
  }

  /**
   * Backs up to `nextIndex` after a mismatch at `prevIndex`.
   * @returns false for a stale rejection.
   */
  rejected(prevIndex: number, nextIndex: number): boolean {
    if (prevIndex <= this.matchIndex) return false;
    if (this.#mode.kind === "replicate") {
      this.#probe();
      return true;
    }
    if (this.#mode.kind === "snapshot" || prevIndex !== this.nextIndex - 1) return false;
    this.nextIndex = Math.max(this.matchIndex + 1, Math.min(nextIndex, prevIndex));
    this.#mode = { kind: "probe", isWaiting: false };
    return true;
  }

  /** Allows one more append, since the unacknowledged ones may have been lost. */
  onHeartbeatResponse(): void {
    this.isActive = true;
    const mode = this.#mode;
    if (mode.kind === "probe") mode.isWaiting = false;
    else if (mode.kind === "replicate" && this.isPaused) mode.inFlightBytes -= mode.inFlight.shift()!.bytes;
  }

  /** Starts a new quorum check interval. */
  resetActivity(): void {
    this.wasActive = this.isActive;
    this.isActive = false;
  }

  /**
   * Stops pipelining appends after messages to the follower were dropped, and searches for its last matching entry
   * again.
   */
  onUnreachable(): void {
    if (this.#mode.kind === "replicate") this.#probe();
  }

  snapshotFailed(): void {
    if (this.#mode.kind === "snapshot") this.#probe();
  }

  /** Abandons a snapshot after `ticksMax`: the follower may have received it and then crashed. */
  tickSnapshot(ticksMax: number): void {
    if (this.#mode.kind !== "snapshot") return;
    this.#mode.waitedTicks += 1;
    if (this.#mode.waitedTicks >= ticksMax) this.#probe();
  }

  #probe(): void {
    this.#mode = { kind: "probe", isWaiting: false };
    this.nextIndex = this.matchIndex + 1;
  }
}
