// Limits the batches in transit from a leader to what the link carries in about half a second. Raft
// messages and heartbeats share the link, and would time out behind a longer queue.

const spanMs = 500;
export const linkWindowBytesMin = 65_536;

export class LinkWindow {
  /** A moving average of the bytes received per `spanMs`. */
  #recentBytes = 0;
  #lastMs: number;

  constructor(nowMs: number) {
    this.#lastMs = nowMs;
  }

  /**
   * How many bytes may be in transit from the leader. The number doubles with each round trip until the link is
   * the limit.
   */
  get bytes(): number {
    return linkWindowBytesMin + Math.floor(this.#recentBytes);
  }

  received(bytes: number, nowMs: number): void {
    const spans = (nowMs - this.#lastMs) / spanMs;
    const weight = -Math.expm1(-spans);
    this.#recentBytes += spans === 0 ? bytes : weight * (bytes / spans - this.#recentBytes);
    this.#lastMs = nowMs;
  }
}
