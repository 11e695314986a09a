// Network fault rates, latencies and buffer sizes, drawn from the seed or set by a test.

import type { Random } from "../random.ts";

/**
 * The faults and latencies of the simulated network. Rates are probabilities per packet unless noted. Times are
 * simulated milliseconds.
 */
export interface NetworkFaults {
  readonly lossRate: number;
  readonly duplicateRate: number;
  /** One-way latency is `delayMsMin` plus an exponential delay with mean `delayMsMean`. */
  readonly delayMsMin: number;
  readonly delayMsMean: number;
  /** The probability that the connection which carries a packet breaks. */
  readonly breakRate: number;
  /** The probability per packet that the link delays all packets, for `clogMs` on average. */
  readonly clogRate: number;
  readonly clogMs: number;
  /** The probability that a connection attempt is refused. */
  readonly refuseRate: number;
  /** Link bandwidth in each direction. */
  readonly bytesPerMs: number;
  readonly packetBytesMax: number;
  /** The limit on a connection's unacknowledged bytes. */
  readonly windowBytes: number;
  /** The receive window of a message stream or TCP socket. */
  readonly streamWindowBytes: number;
  /** The buffered bytes at which a stream's `write` returns false. */
  readonly streamBufferBytes: number;
}

/** A fast network without faults. */
export const healthyNetwork: NetworkFaults = {
  lossRate: 0,
  duplicateRate: 0,
  delayMsMin: 0.05,
  delayMsMean: 0.05,
  breakRate: 0,
  clogRate: 0,
  clogMs: 0,
  refuseRate: 0,
  bytesPerMs: 1_000_000,
  packetBytesMax: 65_536,
  windowBytes: 1_048_576,
  streamWindowBytes: 1_048_576,
  streamBufferBytes: 262_144,
};

/** Chooses at random network conditions that a cluster must tolerate. */
export function drawNetworkFaults(random: Random): NetworkFaults {
  return {
    lossRate: random.pick([0, 0, 0.001, 0.01, 0.1]),
    duplicateRate: random.pick([0, 0.01, 0.3]),
    delayMsMin: random.pick([0.05, 0.5, 5, 30]),
    delayMsMean: random.pick([0.05, 1, 10, 50]),
    breakRate: random.pick([0, 0.0001, 0.001, 0.005]),
    clogRate: random.pick([0, 0.0001, 0.001]),
    clogMs: random.pick([50, 500, 5_000]),
    refuseRate: random.pick([0, 0.05, 0.3]),
    bytesPerMs: random.pick([1_000, 100_000, 1_000_000]),
    packetBytesMax: random.pick([1_460, 16_384, 65_536]),
    windowBytes: random.pick([65_536, 1_048_576]),
    streamWindowBytes: random.pick([16_384, 65_536, 1_048_576]),
    streamBufferBytes: random.pick([1, 16_384, 262_144]),
  };
}
