// A reading of the wall clock and the monotonic clock.

/** One moment on both clocks. Due times use wall time, since producers set them. Locks use monotonic time. */
export interface Instant {
  readonly wallMs: number;
  readonly monotonicMs: number;
}
