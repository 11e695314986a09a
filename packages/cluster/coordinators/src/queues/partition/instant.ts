// A reading of both clocks.

/** Due times are wall time, since producers set them. Locks use monotonic time. */
export interface Instant {
  readonly wallMs: number;
  readonly monotonicMs: number;
}
